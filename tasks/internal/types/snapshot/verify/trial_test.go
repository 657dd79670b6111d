package verify

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestInstalledEtcd finds an etcd in the search path that is older than some snapshots.
func TestInstalledEtcd(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	if got := installedEtcd(t.Context(), "3.7.0"); got != "" {
		t.Errorf("without any: got %q", got)
	}
	program := filepath.Join(dir, "etcd")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n: >$0.started\necho etcd Version: 3.6.16\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	got := installedEtcd(t.Context(), "") + installedEtcd(t.Context(), "3.6.0")
	if _, err := os.Stat(program + ".started"); got != "" || err == nil {
		t.Errorf("a script: got %q, or it was run", got)
	}
	if err := checkTrialBinary(t.Context(), engine.Hands{}, &program); err == nil {
		t.Error("a script is accepted as the etcd of a task")
	}
	if err := errors.Join(os.Remove(program), os.Symlink(filepath.Join(snaptest.Genuine(t, "3.6"), "etcd"), program)); err != nil {
		t.Fatal(err)
	}
	for snapshot, want := range map[string]string{"": program, "3.6.0": program, "3.7.0": ""} {
		if got := installedEtcd(t.Context(), snapshot); got != want {
			t.Errorf("for a snapshot of %q: got %q, want %q", snapshot, got, want)
		}
	}
}
