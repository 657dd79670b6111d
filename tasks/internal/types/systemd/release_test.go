package systemd

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// oldHost prints its text for each query.
type oldHost struct {
	conn.Reader
	text string
}

func (oldHost) Name() string { return "a" }

func (h oldHost) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{Stdout: []byte(h.text)}, nil
}

func TestLeastRelease(t *testing.T) {
	l := engine.Look{Host: oldHost{text: "systemd 219\n+PAM"}}
	stop := enginetest.Args(Unit(), map[string]cty.Value{"unit": cty.StringVal(engine.StaticPod), "state": cty.StringVal("stopped")})
	_, pod := Unit().Observe(t.Context(), l, stop)
	_, timer := observeTimer(t.Context(), l, timerArgs{Name: "etcdplay-backup"})
	if got := fmt.Sprint(pod, timer); strings.Count(got, "a has systemd 219") != 2 {
		t.Errorf("got %s, want two refusals", got)
	}
	for _, text := range []string{"systemd 236 (236-1)", "systemd 257~rc1", ""} {
		if err := inspect.CheckSystemdRelease(t.Context(), oldHost{text: text}, "it"); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}
