package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func SwitchType() *engine.Type {
	return engine.Define(engine.Spec[authArgs, authState, authResults]{
		Name: "etcd_auth", Purpose: engine.SwitchesAuth,
		DeedOf: func(a authArgs, _ map[string]bool) engine.Deed {
			return engine.Deed{Enables: plans.ValueOr(a.Enabled, false)}
		},
		Doc: "Turns authentication on or off, or reads whether it is on. " +
			"Before turning it on, the task grants the role root to the user root and to the user that etcdplay authenticates as: the user in the inventory's auth block, or else the name in etcdplay's client certificate. " +
			"The user in the auth block is recreated with that block's password, because etcd cannot check a password while authentication is off. " +
			"If one of the other users is missing, it is created with a random password that is not saved. " +
			"If a member then refuses etcdplay's credentials, authentication is turned off again. " +
			"Turning authentication off keeps all users and roles.",
		Example: `task "etcd_auth" "on" {
  enabled = true
}`,
		Effect: engine.Change, Where: engine.Controller, KeepsMembers: true, Retryable: true,
		Declares: []string{"api"}, // all tasks of this type declare the same thing
		Usual:    engine.Usual{Seconds: 0.4}, Timeout: etcdclient.ChangeTimeout,
		EffectOf: func(a authArgs) engine.Effect {
			if a.Enabled == nil {
				return engine.Read
			}
			return engine.Change
		},
		Check:   func(a authArgs) error { return a.CheckAPI() },
		Observe: observeAuth, Report: func(_ authArgs, s authState) authResults { return s.Results },
		Plan: plans.Saying("turn authentication on or off", planAuth), Precheck: precheckAuth, Apply: connect.Apply(etcdclient.For, applyAuth), Settle: settleAuth, Verify: connect.Verify(etcdclient.For, verifyAuth),
		Advance: func(_, _ string, _ authArgs, r authResults, w *world.World) {
			w.Authenticates, w.EndsAuthentication = r.Enabled, !r.Enabled
		},
	})
}

type authArgs struct {
	Enabled *bool `play:"enabled" default:"left as it is; the task only reads" doc:"Whether clients have to authenticate."`
	etcdclient.Reach
}

type authResults struct {
	Enabled      bool     `play:"enabled" doc:"Whether authentication is on."`
	Changed      bool     `play:"changed" doc:"Whether anything had to be done."`
	Users        []string `play:"users" doc:"The users that etcdplay authenticates as; several if the hosts have client certificates with different names."`
	PasswordEnv  string   `play:"password_env" doc:"The environment variable that contains etcdplay's password; empty if there is none."`
	PasswordFile string   `play:"password_file" doc:"The file that contains etcdplay's password; empty if there is none."`
	API2         []string `play:"api2" doc:"The members that serve the v2 API, which this authentication does not protect."`
}

type authState struct {
	Results authResults `json:"results"`
	// The rest is read only while authentication is off.
	HasRole bool        `json:"has_role"` // root
	Admins  []adminUser `json:"admins"`
	Others  []string    `json:"others"` // the users that exist besides those of etcdplay
}

// adminUser is a user that needs the role root.
type adminUser struct {
	Name    string `json:"name"`
	Exists  bool   `json:"exists"`
	HasRole bool   `json:"has_role"`
}

func observeAuth(ctx context.Context, l engine.Look, a authArgs) (s authState, err error) {
	etcdclient.ForgetLogin(l) // it may be from before a change whose answer was lost
	acc, err := etcdclient.New(l, a.Reach)
	if err != nil {
		return s, err
	}
	list, err := acc.ReadAgreedList(ctx)
	if err != nil {
		return s, err
	}
	r := &s.Results
	r.PasswordEnv, r.PasswordFile = l.Cluster.Auth.PasswordEnv, l.Cluster.Auth.PasswordFile
	names, err := listLoginNames(ctx, l)
	if err != nil {
		return s, err
	}
	r.Users = lists.Union(names)
	r.API2 = listServingAPI2(ctx, acc, etcdclient.Survey(ctx, l, acc.Endpoints))
	ctx, cancel := acc.Elections.Within(ctx, etcdclient.ChangeRequestTimeout, l, acc.Endpoints) // etcd reads users and roles through its log
	defer cancel()
	err = acc.ReadFrom(ctx, list.Endpoint, func(c *etcdclient.Client) (err error) {
		if r.Enabled, err = asksForLogin(c); err != nil || r.Enabled {
			return err
		}
		return s.readAdmins(c)
	})
	return s, err
}

// asksForLogin reports whether authentication is on. etcd 3.4 has no request for that, but refuses a login in another way.
func asksForLogin(c *etcdclient.Client) (bool, error) {
	_, err := pb.NewAuthClient(c.ActiveConnection()).Authenticate(c.RequestCtx, &pb.AuthenticateRequest{})
	switch rpctypes.Error(err) {
	case rpctypes.ErrAuthNotEnabled:
		return false, nil
	case rpctypes.ErrAuthFailed:
		return true, nil
	}
	return false, err
}

func (s *authState) readAdmins(c *etcdclient.Client) error {
	_, err := c.RoleGet(c.RequestCtx, root)
	s.HasRole, s.Admins = err == nil, nil
	if ignoreMissing(err) != nil {
		return err
	}
	for _, name := range lists.AppendNew([]string{root}, s.Results.Users...) {
		if name == "" { // see judgeLogin
			continue
		}
		user, err := c.UserGet(c.RequestCtx, name)
		if ignoreMissing(err) != nil {
			return err
		}
		s.Admins = append(s.Admins, adminUser{name, err == nil, err == nil && slices.Contains(user.Roles, root)})
	}
	all, err := c.UserList(c.RequestCtx)
	if err == nil {
		s.Others = lists.Without(all.Users, s.Results.Users...)
	}
	return err
}

// prepare returns the requests that come before authentication is turned on. own is the user of the auth block, and
// password gives that of each user.
func (s authState) prepare(own string, password func(user string) string) (edits []edit) {
	add := func(text string, send func(context.Context, *clientv3.Client) error) {
		edits = append(edits, edit{text, send})
	}
	if !s.HasRole {
		add("create role root", func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.RoleAdd(ctx, root)) })
	}
	for _, u := range s.Admins {
		// A change of the password would not do: a user that was created without one never accepts any.
		if u.Exists && u.Name == own {
			add("delete user "+u.Name+" with its current password", func(ctx context.Context, c *clientv3.Client) error {
				return ignoreMissing(errorOf(c.UserDelete(ctx, u.Name)))
			})
			u.Exists, u.HasRole = false, false
		}
		if !u.Exists {
			text := "create user " + u.Name + map[bool]string{true: " with etcdplay's password", false: " with a random password"}[u.Name == own]
			add(text, func(ctx context.Context, c *clientv3.Client) error {
				return errorOf(c.UserAdd(ctx, u.Name, password(u.Name)))
			})
		}
		if !u.HasRole {
			add("grant role root to "+u.Name, func(ctx context.Context, c *clientv3.Client) error {
				return errorOf(c.UserGrantRole(ctx, u.Name, root))
			})
		}
	}
	return edits
}

func planAuth(p engine.Planning, a authArgs, s authState) (engine.Planned, authResults) {
	word, r := map[bool]string{true: "on", false: "off"}, s.Results
	planned := engine.Planned{Needed: true, Summary: "whether authentication is on"}
	if !p.Observed {
		planned.Unknown = []string{"changed", "users", "password_env", "password_file", "api2"}
	}
	switch {
	case p.Unknown["enabled"]:
		planned.Unknown = append(planned.Unknown, "enabled")
	case p.Observed && (a.Enabled == nil || *a.Enabled == r.Enabled):
		planned = engine.Planned{Summary: "authentication is " + word[r.Enabled]}
	case a.Enabled != nil:
		r.Enabled, r.Changed = *a.Enabled, true
		planned.Summary, planned.Action = "authentication: "+word[!r.Enabled]+" -> "+word[r.Enabled], engine.Action{Do: "turn " + word[r.Enabled], Whom: "authentication"}
		if !p.Observed {
			planned.Summary = "turn authentication " + word[r.Enabled] + ", if needed"
		} else if edits := s.prepare(p.Cluster.Auth.Username, nil); r.Enabled && len(edits) > 0 {
			planned.Details = []engine.Detail{{Name: "first", Value: describeEdits(edits)}}
		}
		if len(s.Others) > 0 { // anybody could create them
			planned.Details = append(planned.Details, engine.Detail{Name: "other users who can then authenticate", Value: strings.Join(s.Others, ", ")})
		}
	}
	return planned, r
}

func precheckAuth(ctx context.Context, l engine.Look, a authArgs, w *world.World) error {
	if _, err := credential.Password(l.Cluster.Auth); err != nil { // the plan of a new cluster sends no request that would report it
		return err
	}
	if err := etcdclient.PrecheckRoot(ctx, l, a, w); err != nil || a.Enabled == nil || !*a.Enabled {
		return err
	}
	return judgeLogin(ctx, l, w.Cluster).Err()
}

func applyAuth(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a authArgs, s authState) (authResults, error) {
	r := s.Results
	if a.Enabled == nil || *a.Enabled == r.Enabled {
		return r, nil
	}
	r.Enabled, r.Changed = *a.Enabled, true
	defer etcdclient.ForgetLogin(h.Look)
	if !r.Enabled {
		return r, sendEdits(ctx, acc, []edit{{"turn authentication off", func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.AuthDisable(ctx)) }}})
	}
	c := etcdclient.Survey(ctx, h.Look, acc.Endpoints)
	if err := judgeLogin(ctx, h.Look, c).Err(); err != nil {
		return r, engine.Definite(err)
	}
	passwords := map[string]string{h.Cluster.Auth.Username: acc.Password}
	edits := s.prepare(h.Cluster.Auth.Username, func(user string) string {
		if passwords[user] == "" {
			passwords[user] = rand.Text()
		}
		return passwords[user]
	})
	edits = append(edits, edit{"turn authentication on", func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.AuthEnable(ctx)) }})
	if err := sendEdits(ctx, acc, edits); err != nil {
		return r, err
	}
	etcdclient.ForgetLogin(h.Look)
	refusal := proveLogin(ctx, acc, c)
	if refusal == nil {
		return r, nil
	}
	for user, password := range passwords {
		if user != "" && disableAs(ctx, acc, c, user, password) {
			return r, engine.Definite(fmt.Errorf("authentication was turned off again, because etcdplay could not authenticate: %s", refusal.Error()))
		}
	}
	return r, refusal
}

// settleAuth does not wait for a late request to turn authentication on or off: Apply sends the same one.
func settleAuth(ctx context.Context, l engine.Look, a authArgs, _ authState) (engine.Settlement, authResults, error) {
	s, err := observeAuth(ctx, l, a)
	s.Results.Changed = true
	return plans.Settlement(a.Enabled == nil || *a.Enabled == s.Results.Enabled, true), s.Results, err
}

// verifyAuth asks each voter that serves.
func verifyAuth(ctx context.Context, acc *etcdclient.Cluster, _ authArgs, r authResults) (bool, error) {
	c := etcdclient.Survey(ctx, acc.Look, acc.Endpoints)
	if c.Refused {
		return false, etcdclient.StopPolling("%s", c.Why)
	}
	voters := etcdclient.ListLiveVoters(c)
	if len(voters) == 0 {
		return false, errors.New("no member serves")
	}
	for _, m := range voters {
		limited, cancel := context.WithTimeout(ctx, acc.ReadTimeout)
		err := acc.ReadFrom(limited, m.Endpoint, func(c *etcdclient.Client) error {
			enabled, err := asksForLogin(c)
			if err == nil && enabled != r.Enabled {
				err = errors.New("it has not applied the change")
			}
			return err
		})
		cancel()
		if err != nil {
			return false, fmt.Errorf("member %s: %w", m.Name, err)
		}
	}
	if err := proveLogin(ctx, acc, c); err != nil {
		return false, etcdclient.StopPolling("%w", err)
	}
	return true, nil
}
