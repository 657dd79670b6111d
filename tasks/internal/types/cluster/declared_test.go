package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/types/auth"
)

type values = map[string]cty.Value

// TestDeclared declares roles, users and keys on each release, with authentication off and on. The first
// task of each type goes through the suite.
func TestDeclared(t *testing.T) {
	t.Setenv("ROOT_PASSWORD", "of-root")
	inSuite := map[string]bool{}
	for _, release := range []string{"3.4", "3.5", "3.6", "3.7"} {
		t.Run(release, func(t *testing.T) {
			t.Setenv("ETCD_BCRYPT_COST", "4")
			c := bootReleases(t, release)
			ctx, l := within(t, 3*time.Minute), c.look()
			l.Cluster.Auth = engine.Auth{Username: "root", PasswordEnv: "ROOT_PASSWORD"}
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
			contents := func(testing.TB) string { return describeContents(admin) }
			declare := func(typ *engine.Type, args values, want string) {
				t.Helper()
				for _, already := range []bool{false, true} {
					if !inSuite[typ.Name] { // which reads all contents around each call
						enginetest.Run(t, typ, enginetest.Case{Cluster: l.Cluster, Dial: l.Dial, Args: args, Already: already, Fingerprint: contents})
					} else if changed, err := carryOut(ctx, l, typ, args); err != nil || changed == already {
						t.Errorf("%s %#v, done already: %t: got %t, %v", typ.Name, args, already, changed, err)
					}
				}
				inSuite[typ.Name] = true
				if got := contents(t); !strings.Contains(got, want) {
					t.Errorf("after %s %#v:\n%s\nwant %s", typ.Name, args, got, want)
				}
			}
			refuses := func(typ *engine.Type, given values, want string) {
				t.Helper()
				before := contents(t)
				if _, err := carryOut(ctx, l, typ, given); err == nil || !strings.Contains(err.Error(), want) || contents(t) != before {
					t.Errorf("%s %#v: got %v, want %s", typ.Name, given, err, want)
				}
			}
			on := func(key, kind string) cty.Value { return cty.MapVal(values{key: str(kind)}) }
			app, absent := str("app"), str("absent")

			declare(auth.UserType(), values{"name": str("root"), "password": str("of-root"), "roles": strs("root")}, "user root [root]")
			for _, authentication := range []bool{false, true} {
				if authentication {
					if _, err := admin.AuthEnable(ctx); err != nil {
						t.Fatal(err)
					}
				}
				refuses(auth.UserType(), values{"name": app, "roles": strs("app")}, "role-exists")
				declare(auth.RoleType(), values{"name": app, "prefixes": on("", "read")}, "role app [read on all keys]")
				declare(auth.RoleType(), values{"name": app, "prefixes": on("/a", "read"), "keys": on("/a", "read")}, `read on key "/a"`)
				declare(auth.RoleType(), values{"name": app, "prefixes": on("/a", "write"), "keys": on("/a", "write")}, `write on key "/a"`)
				declare(auth.RoleType(), values{"name": app, "prefixes": on("/a", "readwrite")}, `role app [readwrite on prefix "/a"]`)
				declare(auth.UserType(), values{"name": app, "password": str("first"), "roles": strs("app", "root", "app")}, "user app [app root]")
				declare(auth.UserType(), values{"name": app, "password": str("first"), "roles": strs("app")}, "user app [app]")
				declare(auth.UserType(), values{"name": str("cert")}, "user cert []")
				if authentication {
					declare(auth.UserType(), values{"name": app, "password": str("second")}, "app logs in with second")
					refuses(auth.UserType(), values{"name": str("root"), "password": str("other")}, "keeps-login")
					refuses(auth.UserType(), values{"name": str("cert"), "password": str("other")}, "has-password")
				}
				declare(auth.UserType(), values{"name": str("cert"), "state": absent}, "users [app root]")
				declare(auth.UserType(), values{"name": app, "state": absent}, "users [root]")
				declare(auth.RoleType(), values{"name": app, "state": absent}, "roles []")
				declare(auth.KeyType(), values{"key": str("k"), "value": str("")}, `k=""`)
				declare(auth.KeyType(), values{"key": str("k"), "value": str("v")}, `k="v"`)
				lease, err := admin.Grant(ctx, 600)
				if err == nil {
					_, err = admin.Put(ctx, "k", "held", clientv3.WithLease(lease.ID))
				}
				if err != nil {
					t.Fatal(err)
				}
				refuses(auth.KeyType(), values{"key": str("k"), "value": str("v")}, "no-lease")
				declare(auth.KeyType(), values{"key": str("k"), "state": absent}, "no key")
			}
		})
	}
}

// carryOut does what a run does with a task, and reports whether its plan had a change.
func carryOut(ctx context.Context, l engine.Look, typ *engine.Type, given values) (changed bool, err error) {
	a, w := args(typ, given), &world.World{}
	s, err := typ.Observe(ctx, l, a)
	if planned, _ := typ.Plan(engine.Planning{World: w}, a, s); err != nil || !planned.Needed {
		return false, err
	}
	if err := typ.Guard("", a, s, w).Err(); err != nil {
		return false, err
	}
	_, err = typ.Apply(ctx, engine.Hands{Look: l}, a, s)
	return true, err
}

// describeContents returns the users, the roles and the key k; or errors, which no test expects.
func describeContents(c *etcdclient.Client) string {
	ctx := c.RequestCtx
	users, err1 := c.UserList(ctx)
	roles, err2 := c.RoleList(ctx)
	key, err3 := c.Get(ctx, "k")
	if err1 != nil || err2 != nil || err3 != nil {
		return fmt.Sprint(time.Now(), err1, err2, err3)
	}
	text := fmt.Sprintln("users", users.Users, "roles", roles.Roles, "revision", key.Header.Revision)
	for _, name := range users.Users {
		s, err := c.UserGet(ctx, name)
		if err != nil {
			return err.Error()
		}
		text += fmt.Sprintln("user", name, s.Roles)
	}
	if _, err := c.Authenticate(ctx, "app", "second"); err == nil {
		text += "app logs in with second\n"
	}
	for _, name := range roles.Roles {
		s, err := c.RoleGet(ctx, name)
		if err != nil {
			return err.Error()
		}
		var permissions []string
		for _, p := range s.Perm {
			key := string(p.Key)
			on := map[string]string{"": fmt.Sprintf("key %q", key), clientv3.GetPrefixRangeEnd(key): fmt.Sprintf("prefix %q", key), "\x00": "all keys"}
			permissions = append(permissions, strings.ToLower(p.PermType.String())+" on "+on[string(p.RangeEnd)])
		}
		text += fmt.Sprintln("role", name, permissions)
	}
	if len(key.Kvs) == 0 {
		return text + "no key"
	}
	return text + fmt.Sprintf("k=%q", key.Kvs[0].Value)
}

func TestRootIsNotDeleted(t *testing.T) {
	for _, typ := range []*engine.Type{auth.UserType(), auth.RoleType()} {
		if typ.Check(args(typ, values{"name": str("root"), "state": str("absent")})) == nil {
			t.Errorf("%s may delete root", typ.Name)
		}
	}
}
