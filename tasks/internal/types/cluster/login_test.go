package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// TestLogin reads and changes a cluster while authentication comes and goes: one
// login serves all members, a token that no longer counts is replaced, and who
// has no right is told so as a refusal that had no effect.
func TestLogin(t *testing.T) {
	t.Parallel()
	c := boot(t, 2)
	ctx, l := within(t, 2*time.Minute), c.look()
	kept := &engine.Kept{}
	t.Cleanup(kept.Close)
	l.Kept = kept

	acc, err := etcdclient.New(l, etcdclient.Reach{})
	if err != nil {
		t.Fatal(err)
	}
	ctx = acc.Binding.Attach(ctx)
	admin, err := acc.OpenClient(ctx, c.nodes[0].client)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Release()
	for _, user := range []string{"root", "reader"} {
		if _, err := admin.UserAdd(ctx, user, "of-"+user); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := admin.UserGrantRole(ctx, "root", "root"); err != nil {
		t.Fatal(err)
	}
	as := func(user string) *etcdclient.Cluster {
		t.Helper()
		look := l
		look.Kept = &engine.Kept{}
		look.Cluster.Auth = engine.Auth{Username: user, PasswordFile: filepath.Join(t.TempDir(), "password")}
		if err := os.WriteFile(look.Cluster.Auth.PasswordFile, []byte("of-"+user), 0o600); err != nil {
			t.Fatal(err)
		}
		a, err := etcdclient.New(look, etcdclient.Reach{})
		if err != nil {
			t.Fatal(err)
		}
		return a
	}

	// A user is named, and authentication is off: nobody is asked.
	root := as("root")
	list, err := root.ReadAgreedList(ctx)
	if token, _ := root.SharedToken.Read(); err != nil || len(list.Members) != 2 || token != "" {
		t.Fatalf("before authentication: %+v, %v, token %q", list, err, token)
	}
	// It is turned on while the run is going: who has a user logs in, who has none
	// is refused for certain.
	if _, err := admin.AuthEnable(ctx); err != nil {
		t.Fatal(err)
	}
	list, err = root.ReadAgreedList(ctx)
	before, _ := root.SharedToken.Read()
	if err != nil || len(list.Members) != 2 || before == "" {
		t.Fatalf("with authentication: %+v, %v", list, err)
	}
	nobody := func(a *etcdclient.Cluster) error {
		return a.SendChange(ctx, "", func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.MemberAdd(ctx, []string{"http://127.0.4.9:1"})
			return err
		})
	}
	for _, refusal := range []struct {
		a    *etcdclient.Cluster
		want string
	}{
		{acc, "the inventory has none"},
		{acc, "without an inventory, pass --etcd-user"},
		{as("reader"), "etcd's user reader lacks the permission"},
	} {
		err := nobody(refusal.a)
		if o := etcdclient.ClassifyError(err); o != etcdclient.OutcomeRefused || !strings.Contains(err.Error(), refusal.want) || !errors.Is(err, conn.ErrRefused) {
			t.Errorf("got outcome %d of %v, want a refusal with %q", o, err, refusal.want)
		}
	}

	// A token that the servers have forgotten, or that expired, is replaced; also
	// that of a change, which was refused with the old one.
	err = root.SendChange(ctx, "", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.UserChangePassword(ctx, "root", "of-root") // which ends the user's tokens
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if list, err := root.ReadAgreedList(ctx); err != nil || len(list.Members) != 2 {
		t.Errorf("with a token that no longer counts: %+v, %v", list, err)
	}
	if token, _ := root.SharedToken.Read(); token == before {
		t.Errorf("the token is %q still", token)
	}
}
