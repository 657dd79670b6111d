package rehearsal_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestMain(m *testing.M) { os.Exit(programtest.Run(m)) }

const twoFiles = `
playbook "two-files" {
  version  = "1.0.0"
  language = 1
}

phase "write" {
  task "file" "first" {
    on      = host["demo-etcd-1"]
    path    = "/etc/first"
    content = "1"
  }

  task "file" "second" {
    on      = host["demo-etcd-1"]
    path    = "/etc/second"
    content = "2"
  }
}
`

const endless = `playbook "endless" {
  language = 1
}

task "exec" "first" {
  on    = host["demo-etcd-1"]
  shell = "sleep 30"
}
`

// TestRunUntil kills a run before a task and while it changes something, and continues it.
func TestRunUntil(t *testing.T) {
	t.Parallel()
	conntest.SkipSlow(t, "starts etcd")
	exe := programtest.Program(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	playbook := filepath.Join(dir, "two-files.hcl")
	if err := os.WriteFile(playbook, []byte(twoFiles), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := sandbox.Up(ctx, sandbox.Options{Dir: filepath.Join(dir, "box"), Members: 1, Exe: exe})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	o := rehearsal.Operator{State: filepath.Join(dir, "state"), Program: exe}
	run := []string{"run", playbook, "-i", s.Inventory(), "--yes"}

	ending, r, err := o.RunUntil(ctx, rehearsal.Moment{Task: "task.second"}, nil, run...)
	if err != nil || !ending.Killed() {
		t.Fatalf("error %v, %+v", err, ending)
	}
	if len(r.Tasks) == 0 || r.Tasks[0].Address != "task.first" || r.State != runs.RunUnknown && r.State != runs.RunStopped {
		t.Fatalf("the run is %s, with tasks %+v", r.State, r.Tasks)
	}
	ending, err = o.Do(ctx, nil, "resume", "--yes")
	if err != nil || ending.Code != 0 || ending.Run != r.Identity.ID {
		t.Fatalf("resume: error %v, %+v", err, ending)
	}

	// Now there is nothing to change, so the moment never comes.
	ending, r, err = o.RunUntil(ctx, rehearsal.Moment{Task: "task.second"}, nil, run...)
	if err != nil || ending.Code != 0 || r.State != runs.RunOK {
		t.Fatalf("error %v, %+v", err, ending)
	}

	// A task with nothing to change could end before the signal arrives.
	if err := os.WriteFile(playbook, []byte(endless), 0o600); err != nil {
		t.Fatal(err)
	}
	ending, r, err = o.RunUntil(ctx, rehearsal.Moment{Task: "task.first", Before: true}, nil, run...)
	if err != nil || !ending.Killed() || len(r.Tasks) != 0 {
		t.Fatalf("error %v, %+v", err, ending)
	}
}
