package runs

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/maxage"
)

// No change follows an intent that the mirror has refused, or has taken too long for.
func TestMirroredIntent(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "a")}})
	untouched, intents := b.effects("a"), 0
	b.env.Fleet = Fleet{ID: "f", Mirror: func(payload []byte) error {
		if !bytes.Contains(payload, []byte(`"t":"intent"`)) {
			return nil
		}
		switch intents++; intents {
		case 1:
			time.Sleep(maxage.BeforeMirror)
		case 2:
			return errors.New("another worker has the run")
		}
		return nil
	}}
	wantCode(t, b.run(p), ExitState)

	alone := b.env
	alone.Fleet = Fleet{}
	wantCode(t, Resume(t.Context(), p, alone, b.record(), ResumeOptions{StateDir: b.state}), ExitRefused)
	wantCode(t, Abort(t.Context(), p, alone, b.record(), ResumeOptions{StateDir: b.state}), ExitRefused)
	if got := b.effects("a"); got != untouched {
		t.Errorf("got the effects %q, want none", got)
	}
	if wantCode(t, b.resume(p), ExitOK); b.effects("a") == untouched {
		t.Error("the run was not continued with its mirror")
	}
}
