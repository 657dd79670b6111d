package certs

import (
	"context"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// withoutTools is a machine on which no command works.
type withoutTools struct{ conn.Host }

func (h withoutTools) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	return h.Run(ctx, c)
}

func (withoutTools) Run(_ context.Context, c conn.Command) (conn.Result, error) {
	return conn.Result{}, fmt.Errorf("a command was run on the operator's machine: %q", c.Argv)
}

func newLocalSite(t *testing.T) *site {
	s := newSite(t)
	s.host = withoutTools{must(local.Dial(localhost))}
	return s
}

func TestLocalRenewalKeepsAttributes(t *testing.T) {
	t.Parallel()
	s := newLocalSite(t)
	s.useAuthority()
	key := s.args.Wanted[0].KeyFile
	must(0, os.Chmod(key, 0o640))
	if err := unix.Setxattr(key, "user.team", []byte("db"), 0); err != nil {
		conntest.Skip(t, "the file system has no extended attributes: "+err.Error())
	}
	before := must(os.Stat(key))
	s.renew()
	after := must(os.Stat(key))
	if os.SameFile(before, after) || after.Mode() != 0o640 {
		t.Errorf("the key was not replaced, or has the mode %v instead of 0640", after.Mode())
	}
	value := make([]byte, 2)
	if _, err := unix.Getxattr(key, "user.team", value); err != nil || string(value) != "db" {
		t.Errorf("got the attribute %q, %v, want db", value, err)
	}
}
