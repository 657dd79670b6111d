package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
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
		{acc, "without an inventory, give --etcd-user"},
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

// TestAwaitLogin holds that requests wait for the login of the first one, that a member which hangs
// keeps no other from being asked, and that a slow member gets one login.
func TestAwaitLogin(t *testing.T) {
	for name, c := range map[string]struct {
		a, b time.Duration // how long a login takes at these members
		want string
	}{
		"fast":    {100 * time.Millisecond, 100 * time.Millisecond, "logins at a, 6 waited until 100ms"},
		"a hangs": {time.Hour, 100 * time.Millisecond, "logins at ab, 5 waited until 600ms"},
		"slow":    {2 * time.Second, 2 * time.Second, "logins at ab, 5 waited until 2s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			login, begun := &sharedToken{}, time.Now()
			hasToken := func() bool { _, known := login.read(); return known }
			var all sync.WaitGroup
			var mu sync.Mutex
			var asked string
			var waits []time.Duration
			for _, target := range strings.Split("aaaabbb", "") {
				all.Go(func() {
					defer login.awaitLogin(t.Context(), target, hasToken)()
					mu.Lock()
					if hasToken() {
						waits = append(waits, time.Since(begun))
						mu.Unlock()
						return
					}
					asked += target
					mu.Unlock()
					time.Sleep(map[string]time.Duration{"a": c.a, "b": c.b}[target])
					login.write(target, "token")
				})
				synctest.Wait()
			}
			all.Wait()
			if got := fmt.Sprintf("logins at %s, %d waited until %s", asked, len(waits), slices.Max(append(waits, 0))); got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}
