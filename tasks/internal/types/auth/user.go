package auth

import (
	"context"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func UserType() *engine.Type {
	return defineDeclared(engine.Spec[userArgs, userState, declaredResults]{
		Name: "etcd_user",
		Doc: "Declares an etcd user with its password and its roles. The task checks the password by authenticating with it. " +
			"etcd does not allow that while authentication is off, so an existing user is then created again, with the password and its roles. " +
			"The user that etcdplay authenticates as cannot be deleted, lose the role root, or get a password that differs from the inventory's.",
		Example: `variable "password" {
  type      = string
  sensitive = true
}

task "etcd_user" "patroni" {
  name     = "patroni"
  password = var.password
  roles    = ["patroni"]
}`,
		Declares: []string{"name"}, Surveyed: true,
		Check: checkUser, Plan: planUser, Guard: guardUser, Settle: settleUser,
		Precheck: func(ctx context.Context, l engine.Look, a userArgs, w *world.World) error {
			if err := a.checkLogin(ctx, l); err != nil {
				return err
			}
			return etcdclient.PrecheckRoot(ctx, l, a, w)
		},
	})
}

// maxPassword is how many bytes bcrypt takes.
const maxPassword = 72

type userArgs struct {
	Name     string   `play:"name,required,nosecret" doc:"The name of the user."`
	Password *string  `play:"password,secret" default:"none for a new user, which then authenticates with a certificate; else left as it is" doc:"Its password. It must be sensitive."`
	Roles    []string `play:"roles,nosecret" default:"left as they are" doc:"Its roles. All others are revoked."`
	Presence
	etcdclient.Reach
}

type userState struct {
	jwtLogins
	Exists  bool     `json:"exists"`
	Roles   []string `json:"roles"`
	Missing []string `json:"missing"` // the declared roles that do not exist
	Login   login    `json:"login"`
}

// login is what came of a login with the declared password; "" if there was none.
type login string

const (
	loginAccepted login = "accepted"
	loginRefused  login = "refused"
	loginOff      login = "off"         // authentication is off
	loginNever    login = "certificate" // the user was created without a password
)

func (a userArgs) subject() (kind, name string) { return "user", a.Name }

// losesRoot reports whether the user is declared not to have the role root.
func (a userArgs) losesRoot() bool {
	return a.isAbsent() || (a.Roles != nil && !slices.Contains(a.Roles, root))
}

func checkUser(a userArgs) error {
	switch {
	case a.Name == "":
		return &engine.ArgError{Arg: "name", Text: "The name of a user cannot be empty."}
	case a.Name == root && a.losesRoot():
		return &engine.ArgError{Arg: "name", Text: `Authentication needs the user root with the role root. Keep the user, with roles = ["root"].`}
	case a.isAbsent() && (a.Password != nil || a.Roles != nil):
		return &engine.ArgError{Arg: "state", Text: "A user that is absent has no password and no roles. Remove password and roles, or remove state."}
	case slices.Contains(a.Roles, ""):
		return &engine.ArgError{Arg: "roles", Text: "The name of a role cannot be empty."}
	case a.Password != nil && (*a.Password == "" || len(*a.Password) > maxPassword):
		return &engine.ArgError{Arg: "password", Text: "A password must be 1 to 72 bytes long. For a user that authenticates with a certificate, remove password."}
	}
	return a.CheckAPI()
}

func (a userArgs) read(c *etcdclient.Client) (s userState, err error) {
	user, err := c.UserGet(c.RequestCtx, a.Name)
	if s.Exists = err == nil; s.Exists {
		s.Roles = user.Roles
	} else if ignoreMissing(err) != nil {
		return s, err
	}
	for _, role := range a.Roles {
		if role == root || slices.Contains(s.Roles, role) { // root is granted also if nobody has created it
			continue
		}
		if _, err := c.RoleGet(c.RequestCtx, role); ignoreMissing(err) != nil {
			return s, err
		} else if err != nil {
			s.Missing = append(s.Missing, role)
		}
	}
	if !s.Exists || a.Password == nil {
		return s, nil
	}
	_, err = pb.NewAuthClient(c.ActiveConnection()).Authenticate(c.RequestCtx, &pb.AuthenticateRequest{Name: a.Name, Password: *a.Password})
	switch known := rpctypes.Error(err); {
	case err == nil:
		s.Login = loginAccepted
	case known == rpctypes.ErrAuthFailed:
		s.Login = loginRefused
	case known == rpctypes.ErrAuthNotEnabled:
		s.Login = loginOff
	case strings.Contains(rpctypes.ErrorDesc(err), "no password user"): // it has no code of its own
		s.Login = loginNever
	default:
		return s, err
	}
	return s, nil
}

func (a userArgs) edits(s userState) (edits []edit) {
	add := func(text string, send func(context.Context, *clientv3.Client) error) {
		edits = append(edits, edit{text, send})
	}
	if s.Login == loginOff {
		// A change of the password would not do: etcd reports success for a user that was created without one, and stores none.
		add("change the password, which cannot be compared while authentication is off: delete", func(ctx context.Context, c *clientv3.Client) error {
			return ignoreMissing(errorOf(c.UserDelete(ctx, a.Name)))
		})
		if a.Roles == nil {
			a.Roles = s.Roles
		}
		s = userState{}
	}
	switch {
	case a.isAbsent() && s.Exists:
		add("delete", func(ctx context.Context, c *clientv3.Client) error {
			return ignoreMissing(errorOf(c.UserDelete(ctx, a.Name)))
		})
	case !a.isAbsent() && !s.Exists:
		text := map[bool]string{true: "create without a password", false: "create"}[a.Password == nil]
		add(text, func(ctx context.Context, c *clientv3.Client) error {
			return errorOf(c.UserAddWithOptions(ctx, a.Name, plans.ValueOr(a.Password, ""), &clientv3.UserAddOptions{NoPassword: a.Password == nil}))
		})
	case s.Login == loginRefused, s.Login == loginNever:
		add("change the password", func(ctx context.Context, c *clientv3.Client) error {
			return errorOf(c.UserChangePassword(ctx, a.Name, *a.Password))
		})
	}
	for i, role := range a.Roles {
		if !slices.Contains(s.Roles, role) && !slices.Contains(a.Roles[:i], role) {
			add("grant role "+role, func(ctx context.Context, c *clientv3.Client) error {
				return errorOf(c.UserGrantRole(ctx, a.Name, role))
			})
		}
	}
	for _, role := range s.Roles {
		if a.Roles != nil && !slices.Contains(a.Roles, role) {
			add("revoke role "+role, func(ctx context.Context, c *clientv3.Client) error {
				return errorOf(c.UserRevokeRole(ctx, a.Name, role))
			})
		}
	}
	return edits
}

func planUser(p engine.Planning, a userArgs, s userState) (engine.Planned, declaredResults) {
	s.Roles = slices.DeleteFunc(slices.Clone(s.Roles), func(role string) bool { // a role that is deleted is also revoked
		exists, declared := p.World.Roles[role]
		return declared && !exists
	})
	comparedLater := p.World.Authenticates && a.Password != nil
	isUncompared := s.Login == loginOff || !p.Observed
	switch {
	case comparedLater && s.Login == loginOff:
		s.Login = ""
	case p.World.EndsAuthentication && s.Login != "":
		s.Login = loginOff
	}
	planned, r := planDeclared(p, a, s)
	if comparedLater && isUncompared && (a.Roles == nil || !planned.Needed) {
		planned = engine.Planned{
			Needed: true, Summary: "user " + a.Name + ": set the password, unless etcd already accepts it",
			Action: engine.Action{Do: "set etcd's user", Whom: a.Name}, Unknown: []string{"changed"},
		}
	}
	return planned, r
}

func guardUser(_ string, a userArgs, s userState, w *world.World) (v world.Verdict) {
	refuse := func(id, text, help string) { v.Checks = append(v.Checks, world.Check{ID: id, Text: text, Help: help}) }
	for _, role := range a.Roles {
		exists, declared := w.Roles[role]
		planMayAddIt := w.Roles[""] || w.Cluster.Vague
		staysMissing := slices.Contains(s.Missing, role) && !planMayAddIt
		if !exists && (declared || staysMissing) {
			refuse("role-exists", fmt.Sprintf("user %s would get the role %s, which does not exist", a.Name, role), "declare the role with a task of type etcd_role before this one")
		}
	}
	if s.Login == loginNever && !w.EndsAuthentication {
		refuse("has-password", fmt.Sprintf("user %s was created without a password, and etcd cannot give it one", a.Name), `delete the user first, with state = "absent"`)
	}
	setsPassword := a.Password != nil && (!s.Exists || s.Login == loginRefused || s.Login == loginOff)
	if setsPassword && mixesPasswordFormats(w.Cluster) {
		v.Checks = append(v.Checks, sameRelease)
	}
	return v
}

// sameRelease refuses to store a password if mixesPasswordFormats.
var sameRelease = world.Check{
	ID: "same-release", Text: "some members run etcd 3.4 and some a later version, so the 3.4 members would store an empty password", Help: "finish the upgrade first",
}

func mixesPasswordFormats(c world.Cluster) bool {
	isNewer := func(m world.Member) bool { return m.Version != "" && world.Release(m.Version) != "3.4.0" }
	return c.LowestRelease() == "3.4.0" && slices.ContainsFunc(c.Members, isNewer)
}

// trustSent is for the check after the requests: a password that etcd has just stored cannot be compared either.
func (s *userState) trustSent() {
	if s.Login == loginOff {
		s.Login = ""
	}
}

func settleUser(ctx context.Context, l engine.Look, a userArgs, before userState) (engine.Settlement, declaredResults, error) {
	now, err := connect.Observe(etcdclient.For, observeDeclared[userArgs, userState])(ctx, l, a)
	if err != nil {
		return "", declaredResults{}, err
	}
	found, err := a.settle(before, now)
	return found, declaredResults{true}, err
}

// settle has the task repeated if the password cannot be compared. That would not bring back the roles of a user
// that was being created again, unless the task lists them.
func (a userArgs) settle(before, now userState) (engine.Settlement, error) {
	if lost := lists.Without(before.Roles, now.Roles...); before.Login == loginOff && a.Roles == nil && len(lost) > 0 {
		return "", fmt.Errorf("user %s was being created again, and has not got these roles back: %s. Create the user with etcdctl if it is missing, grant it the roles, and resume",
			a.Name, prose.List(lost))
	}
	return plans.Settlement(len(a.edits(now)) == 0, true), nil
}

func (a userArgs) checkLogin(ctx context.Context, l engine.Look) error {
	names, err := listLoginNames(ctx, l)
	if err != nil || !slices.Contains(names, a.Name) {
		return err
	}
	own := a.Name
	password, err := credential.Password(l.Cluster.Auth)
	check := world.Check{ID: "keeps-login", Help: "to change this user, first set another user that has the role root in the inventory"}
	switch {
	case err != nil:
		return err
	case a.losesRoot():
		check.Text = "etcdplay authenticates as " + own + ", and would be locked out without this user and its role root"
	case password != "" && a.Password != nil && *a.Password != password:
		check.Text = "etcdplay authenticates as " + own + ", and would be locked out by a password that differs from the inventory's"
	default:
		return nil
	}
	return world.Verdict{Checks: []world.Check{check}}.Err()
}

// listLoginNames returns the users that etcd takes this program for: each host may have a certificate with
// another name.
func listLoginNames(ctx context.Context, l engine.Look) (names []string, err error) {
	c := l.Cluster
	switch {
	case c.Auth.Username != "":
		return []string{c.Auth.Username}, nil
	case c.TLS.OnHosts:
		for _, found := range clientcert.Of(l).ReadAll(ctx) {
			if found.Chain != nil {
				names = append(names, found.Chain[0].Subject.CommonName)
			}
		}
		return names, ctx.Err()
	case c.TLS.CertFile == "":
		return nil, nil
	}
	pair, err := etcdclient.ReadPair(c.TLS.CertFile, c.TLS.KeyFile)
	if err != nil {
		return nil, err
	}
	return []string{pair.Leaf.Subject.CommonName}, nil
}
