package cli

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestOwnTypeKeepsItsNameAndMayPanic(t *testing.T) {
	own := engine.Define(engine.Spec[struct{}, int, struct{}]{
		Name: "debug", Doc: "Is older than the shipped type.", Effect: engine.Read, Where: engine.Controller,
		Check:   func(struct{}) error { panic("boom") },
		Observe: func(context.Context, engine.Look, struct{}) (int, error) { return 0, nil },
		Report:  func(struct{}, int) struct{} { return struct{}{} },
	})
	path := filepath.Join(t.TempDir(), "p.hcl")
	if err := os.WriteFile(path, []byte("playbook \"p\" { language = 1 }\ntask \"debug\" \"mine\" {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, types := range map[string][]*engine.Type{"task.mine: boom": {own}, "two task types called debug": {own, own}} {
		var out bytes.Buffer
		code := run(Options{Types: types}, []string{"validate", path}, nil, &out, &out, nil)
		if code != runs.ExitInput || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("got exit code %d, want %q in: %s", code, want, &out)
		}
	}
}
