package scripttest

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// sabotaged are the scripts that themselves keep a member that serves from starting again.
var sabotaged = map[string]bool{
	"compare-damaged-row":    true, // damages a row of a database
	"configure-version":      true, // names an image that does not exist
	"rehearse-hosts-upgrade": true, // masks a unit, and issues a certificate that the others refuse
}

// rebootCommand reboots all hosts. Those without a member are back first, so that an etcd that starts
// there by mistake meets the cluster.
func rebootCommand(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 0 {
		ts.Fatalf("usage: reboot")
	}
	box := script.Sandbox(ts)
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(time.Minute))
	defer cancel()
	hosts, err := box.List(ctx)
	ts.Check(err)
	for _, h := range hosts {
		if h.Unit.ActiveState != "active" {
			ts.Check(errors.Join(box.StopHost(ctx, h.Name), box.StartHost(ctx, h.Name)))
		}
	}
	ts.Check(programtest.Reboot(box))
}

// rebootAtEnd reboots the healthy clusters that the script in dir has left, if it is in the sample.
func rebootAtEnd(t testscript.T, dir string) {
	if test, ok := t.(interface{ Failed() bool }); ok && test.Failed() {
		return
	}
	if name := strings.TrimPrefix(filepath.Base(dir), "script-"); sabotaged[name] || !programtest.Reboots(name) {
		return
	}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.Name() != "sandbox.json" {
			return nil // what cannot be read is no sandbox
		}
		box, err := sandbox.Open(filepath.Dir(path))
		if err != nil {
			return err
		}
		switch err = programtest.Reboot(box); {
		case errors.Is(err, programtest.ErrNotHealthy):
			t.Log("no reboot of sandbox ", box.Name(), ": ", err)
			return nil
		case err == nil:
			t.Log("all members of sandbox ", box.Name(), " have returned after a reboot")
		}
		return err
	})
	if err != nil {
		t.Log(err)
		t.FailNow()
	}
}
