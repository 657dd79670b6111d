package ssh_test

import (
	"fmt"
	"path/filepath"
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
	runFourAtOnce(t, h)
	if got := traffic.Shells.Load(); got != 4 {
		t.Errorf("got %d shells for four requests", got)
	}
}

// A lost connection ends all idle shells. A request must not use up its second try on another of them.
func TestIdleShellsOfLostConnection(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]func(*testing.T, *ssh.Host) error{
		"script": func(t *testing.T, h *ssh.Host) error {
			_, err := ssh.Script(t.Context(), h, "true")
			return err
		},
		"turn": func(t *testing.T, h *ssh.Host) error {
			release, err := ssh.Turn(t.Context(), h)
			if err == nil {
				release()
			}
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t)
			p, c := startProxy(t, s.addr), s.config()
			c.Port, c.HostKeyPolicy, c.AcceptedKeys = p.port, "accept-new", filepath.Join(t.TempDir(), "accepted")
			h := open(t, c)
			runFourAtOnce(t, h)
			p.cut()
			if err := request(t, h); err != nil {
				t.Error(err)
			}
		})
	}
}

// runFourAtOnce runs four scripts, of which each waits for all others.
func runFourAtOnce(t *testing.T, h *ssh.Host) {
	dir := t.TempDir()
	var all sync.WaitGroup
	for i := range 4 {
		all.Go(func() {
			script := fmt.Sprintf("cd %s && : >%d && until [ -e 0 ] && [ -e 1 ] && [ -e 2 ] && [ -e 3 ]; do sleep 0.02; done", ssh.Quote(dir), i)
			if _, err := ssh.Script(t.Context(), h, script); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}
