package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

func TestNormal(t *testing.T) {
	got := normalizeFlags([]string{"fmt", "-check", "--diff", "-diff", "-i", "x", "--", "-check"})
	want := []string{"fmt", "--check", "--diff", "--diff", "-i", "x", "--", "-check"}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func TestRunWritesWhereItIsTold(t *testing.T) {
	var out, err bytes.Buffer
	if code := run(Options{}, []string{"version"}, strings.NewReader(""), &out, &err, nil); code != runs.ExitOK {
		t.Errorf("got exit code %d", code)
	}
	if !strings.HasPrefix(out.String(), "etcdplay ") || err.Len() != 0 {
		t.Errorf("got stdout %q, stderr %q", out.String(), err.String())
	}
}

func TestTakenTypeName(t *testing.T) {
	var out bytes.Buffer
	code := run(Options{Types: tasks.Types()[:1]}, []string{"version"}, nil, &out, &out, nil)
	if code != runs.ExitInput || !strings.Contains(out.String(), "two task types called") {
		t.Errorf("got exit code %d, %s", code, out.String())
	}
}
