// Package auth has the task types that declare users, roles and keys, and that turn authentication on and off.
// It knows which change would lock this program out. It must not change members. Begin reading at defineDeclared.
package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{RoleType(), UserType(), SwitchType(), KeyType()} }

// Roles, users and keys are declared: a task reads what is there, and sends the requests that are missing.
// A request that arrives late does what is wanted anyway, so every doubt is settled by reading again.

// declaration is the arguments of such a task. S is what is there; it goes to the journal.
type declaration[S any] interface {
	ReachArgs() etcdclient.Reach
	isAbsent() bool
	// subject is what is declared: "role", "app".
	subject() (kind, name string)
	read(c *etcdclient.Client) (S, error)
	// edits returns the requests that are missing, in their order.
	edits(S) []edit
	// checkLogin returns a refusal if this program could not log in afterwards.
	checkLogin(context.Context, engine.Look) error
}

// edit is one request, and how a plan names it.
type edit struct {
	text string
	send func(ctx context.Context, c *clientv3.Client) error
}

// Presence is the argument that the declaring types share.
type Presence struct {
	State *string `play:"state" enum:"present absent" default:"present" doc:"Whether it exists."`
}

func (p Presence) isAbsent() bool { return plans.ValueOr(p.State, "") == "absent" }

type declaredResults struct {
	Changed bool `play:"changed" doc:"Whether anything had to be done."`
}

// defineDeclared completes the Spec of a declaring type, whose Plan builds on planDeclared.
func defineDeclared[A declaration[S], S any](spec engine.Spec[A, S, declaredResults]) *engine.Type {
	spec.Effect, spec.Where, spec.KeepsMembers, spec.Retryable = engine.Change, engine.Controller, true, true
	spec.Usual, spec.Timeout = engine.Usual{Seconds: 0.1}, etcdclient.ChangeTimeout
	spec.EffectOf = func(a A) engine.Effect {
		if a.isAbsent() {
			return engine.Destroy
		}
		return engine.Change
	}
	spec.Report = func(A, S) declaredResults { return declaredResults{} } // it is never a read
	spec.Observe, spec.Apply = connect.Observe(etcdclient.For, observeDeclared[A, S]), connect.Apply(etcdclient.For, applyDeclared[A, S])
	if spec.Settle == nil {
		spec.Settle = func(ctx context.Context, l engine.Look, a A, _ S) (engine.Settlement, declaredResults, error) {
			s, err := spec.Observe(ctx, l, a)
			return plans.Settlement(len(a.edits(s)) == 0, true), declaredResults{true}, err
		}
	}
	spec.Verify = func(ctx context.Context, l engine.Look, a A, _ declaredResults) error {
		return engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
			s, err := spec.Observe(ctx, l, a)
			if state, ok := any(&s).(interface{ trustSent() }); ok {
				state.trustSent()
			}
			if edits := a.edits(s); err == nil && len(edits) > 0 {
				kind, name := a.subject()
				err = etcdclient.StopPolling("%s %q is not as declared; still to do: %s", kind, name, describeEdits(edits))
			}
			return err == nil, err
		})
	}
	return engine.Define(spec)
}

func observeDeclared[A declaration[S], S any](ctx context.Context, acc *etcdclient.Cluster, a A) (s S, err error) {
	list, err := acc.ReadAgreedList(ctx)
	if err != nil {
		return s, err
	}
	ctx, cancel := acc.Elections.Within(ctx, etcdclient.ChangeRequestTimeout, acc.Look, acc.Endpoints) // etcd reads users and roles through its log
	defer cancel()
	err = acc.ReadFrom(ctx, list.Endpoint, func(c *etcdclient.Client) (err error) {
		s, err = a.read(c)
		return err
	})
	if logins, ok := any(&s).(interface{ noteToken(string) }); ok {
		token, _ := acc.SharedToken.Read()
		logins.noteToken(token)
	}
	return s, err
}

func planDeclared[A declaration[S], S any](p engine.Planning, a A, s S) (engine.Planned, declaredResults) {
	kind, name := a.subject()
	name = cmp.Or(name, plans.KnownLater)
	planned := engine.Planned{Needed: true, Action: engine.Action{Do: "set etcd's " + kind, Whom: name}}
	if a.isAbsent() {
		planned.Action.Do = "delete etcd's " + kind
	}
	switch edits := a.edits(s); {
	case !p.Observed:
		planned.Summary, planned.Unknown = fmt.Sprintf("%s %s: the changes are known during the run", kind, name), []string{"changed"}
		if len(p.Unknown) == 0 && len(edits) > 0 { // those for one that does not exist
			planned.Summary = fmt.Sprintf("%s %s, where needed: %s", kind, name, describeEdits(edits))
		}
	case len(edits) == 0:
		planned = engine.Planned{Summary: fmt.Sprintf("%s %s: as declared", kind, name)}
	default:
		planned.Summary = fmt.Sprintf("%s %s: %s", kind, name, describeEdits(edits))
	}
	if logins, ok := any(s).(interface{ describeLogouts() []engine.Detail }); ok && planned.Needed {
		planned.Details = logins.describeLogouts()
	}
	return planned, declaredResults{planned.Needed}
}

func describeEdits(edits []edit) string {
	return strings.Join(lists.Map(edits, func(e edit) string { return e.text }), ", ")
}

func applyDeclared[A declaration[S], S any](ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a A, s S) (declaredResults, error) {
	edits := a.edits(s)
	if len(edits) == 0 {
		return declaredResults{}, nil
	}
	if err := a.checkLogin(ctx, h.Look); err != nil {
		return declaredResults{}, engine.Definite(err)
	}
	err := sendEdits(ctx, acc, edits)
	return declaredResults{err == nil}, err
}

func sendEdits(ctx context.Context, a *etcdclient.Cluster, edits []edit) error {
	for i, e := range edits {
		err := a.SendRepeatable(ctx, "the request to "+e.text, func(ctx context.Context, c *clientv3.Client) error {
			return ignoreDone(e.send(ctx, c))
		})
		if err != nil && i > 0 { // no longer definite
			return fmt.Errorf("after %s: %s", describeEdits(edits[:i]), err.Error())
		} else if err != nil {
			return err
		}
	}
	return nil
}

// ignoreDone drops the errors with which etcd answers a request that it got before.
func ignoreDone(err error) error {
	for _, done := range []error{rpctypes.ErrUserAlreadyExist, rpctypes.ErrRoleAlreadyExist, rpctypes.ErrRoleNotGranted, rpctypes.ErrPermissionNotGranted} {
		if errors.Is(err, done) {
			return nil
		}
	}
	return err
}

// ignoreMissing is for reads and deletions.
func ignoreMissing(err error) error {
	if errors.Is(err, rpctypes.ErrUserNotFound) || errors.Is(err, rpctypes.ErrRoleNotFound) {
		return nil
	}
	return err
}

// errorOf drops the answer to a request.
func errorOf[R any](_ R, err error) error { return err }

// jwtLogins is part of the state of a role or a user. Any change of these makes all JWTs invalid.
type jwtLogins struct {
	hasJWT bool // this program has got one for its password
}

func (j *jwtLogins) noteToken(token string) { j.hasJWT = etcdclient.IsJWT(token) }

func (j jwtLogins) describeLogouts() []engine.Detail {
	if !j.hasJWT {
		return nil
	}
	return []engine.Detail{{Name: "clients", Value: "all have to authenticate again, because this change invalidates their JWTs; Patroni before 3.2 needs a restart"}}
}
