package etcd

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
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

	acc, err := newAccess(l, Reach{})
	if err != nil {
		t.Fatal(err)
	}
	admin, err := acc.openClient(ctx, c.nodes[0].client)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.close()
	for _, user := range []string{"root", "reader"} {
		if _, err := admin.UserAdd(ctx, user, "of-"+user); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := admin.UserGrantRole(ctx, "root", "root"); err != nil {
		t.Fatal(err)
	}
	as := func(user string) *access {
		t.Helper()
		look := l
		look.Kept = &engine.Kept{}
		look.Cluster.Auth = engine.Auth{Username: user, PasswordFile: "unused"}
		a := *acc
		a.look, a.password, a.pool, a.sharedToken = look, "of-"+user, keptClientPool(look), keptToken(look)
		return &a
	}

	// A user is named, and authentication is off: nobody is asked.
	root := as("root")
	list, err := root.readAgreedList(ctx)
	if token, _ := root.sharedToken.read(); err != nil || len(list.Members) != 2 || token != "" {
		t.Fatalf("before authentication: %+v, %v, token %q", list, err, token)
	}
	// It is turned on while the run is going: who has a user logs in, who has none
	// is refused for certain.
	if _, err := admin.AuthEnable(ctx); err != nil {
		t.Fatal(err)
	}
	list, err = root.readAgreedList(ctx)
	before, _ := root.sharedToken.read()
	if err != nil || len(list.Members) != 2 || before == "" {
		t.Fatalf("with authentication: %+v, %v", list, err)
	}
	nobody := func(a *access) error {
		return a.sendChange(ctx, "", func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.MemberAdd(ctx, []string{"http://127.0.4.9:1"})
			return err
		})
	}
	for _, refusal := range []struct {
		a    *access
		want string
	}{
		{acc, "the inventory has none"},
		{as("reader"), "etcd's user reader lacks the permission"},
	} {
		err := nobody(refusal.a)
		if o := classifyError(err); o != outcomeRefused || !strings.Contains(err.Error(), refusal.want) || !errors.Is(err, conn.ErrRefused) {
			t.Errorf("got outcome %d of %v, want a refusal with %q", o, err, refusal.want)
		}
	}

	// A token that the servers have forgotten, or that expired, is replaced; also
	// that of a change, which was refused with the old one.
	root.sharedToken.token, root.sharedToken.own = before+".worn", nil
	if list, err := root.readAgreedList(ctx); err != nil || len(list.Members) != 2 {
		t.Errorf("with a token that no longer counts: %+v, %v", list, err)
	}
	if token, _ := root.sharedToken.read(); token == before || strings.HasSuffix(token, ".worn") {
		t.Errorf("the token is %q still", token)
	}
}

// TestAwaitLogin holds that requests wait for the login of the first one, and not for ever.
func TestAwaitLogin(t *testing.T) {
	login := &sharedToken{}
	end := login.awaitLogin(t.Context())
	var waiting, after atomic.Int32
	var all sync.WaitGroup
	for range 3 {
		all.Go(func() {
			waiting.Add(1)
			defer login.awaitLogin(t.Context())()
			if token, _ := login.read(); token == "shared" {
				after.Add(1)
			}
		})
	}
	for waiting.Load() < 3 {
		time.Sleep(time.Millisecond)
	}
	login.write("a", "shared")
	end()
	all.Wait()
	if after.Load() != 3 {
		t.Errorf("%d of 3 requests had the token", after.Load())
	}
	defer login.awaitLogin(t.Context())()
	login.awaitLogin(t.Context())() // of a member that hangs: this returns all the same
}
