package ssh_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// Spare shells are started once, and requests that run at the same time take them instead of new ones.
func TestSpareShells(t *testing.T) {
	t.Parallel()
	h := open(t, startServer(t).config())
	traffic := ssh.Watch(h)
	if err := h.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	ssh.StartSpareShells(h)
	ssh.StartSpareShells(h)
	dir := t.TempDir()
	var all sync.WaitGroup
	for i := range 4 {
		all.Go(func() { // each waits for all others
			script := fmt.Sprintf("cd %s && : >%d && until [ -e 0 ] && [ -e 1 ] && [ -e 2 ] && [ -e 3 ]; do sleep 0.02; done", ssh.Quote(dir), i)
			if _, err := ssh.Script(t.Context(), h, script); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if got := traffic.Shells.Load(); got != 4 {
		t.Errorf("got %d shells for four requests", got)
	}
}
