package hosts

import (
	"errors"
	"net"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

func TestAvoidsRefused(t *testing.T) {
	changed, other := startServer(t, "changed", "127.0.0.1"), startServer(t, "other", "127.0.0.2")
	changed.signer = other.signer // which known_hosts gets
	p := newPool(t, changed, other)
	p.AvoidsRefused = true
	p.OnKeyRefused = func() { t.Error("the command was ended") }
	if _, err := p.Host(t.Context(), other.spec); err != nil {
		t.Fatal(err)
	}

	// A detour has won before the host presents its key.
	member := startMember(t, "127.0.0.1")
	if _, _, err := p.openedConnection(t.Context(), changed.spec); err != nil {
		t.Fatal(err)
	}
	early, err := DialDirectly(t.Context(), member)
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	if _, err := p.admitDetour("changed", early); err != nil {
		t.Fatal(err)
	}
	pipe, _ := net.Pipe()
	brief, err := p.admitDetour("changed", pipe)
	if err != nil {
		t.Fatal(err)
	}
	brief.Close()
	if got := len(p.connections["changed"].detours); got != 1 {
		t.Errorf("got %d detours, want only the open one", got)
	}

	var refused *ssh.HostKeyError
	if _, err := p.Host(t.Context(), changed.spec); !errors.As(err, &refused) {
		t.Fatalf("got %v, want the host key refused", err)
	}
	if _, err := early.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the earlier detour: got %v, want it closed", err)
	}
	if _, err := p.Dial(t.Context(), member); !errors.As(err, &refused) {
		t.Errorf("the member of that host: got %v, want the host key refused", err)
	}
	dialMember(t, p, startMember(t, "127.0.0.2"))
	if got := p.ListAvoided(); len(got) != 1 || got["changed"] == nil {
		t.Errorf("got %v, want only the changed host to be avoided", got)
	}
}
