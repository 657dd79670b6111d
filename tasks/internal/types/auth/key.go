package auth

import (
	"context"
	"fmt"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func KeyType() *engine.Type {
	return defineDeclared(engine.Spec[keyArgs, keyState, declaredResults]{
		Name: "etcd_key",
		Doc: "Declares one key with its value. The value that it had before is neither shown nor recorded. A key with a lease " +
			"belongs to a client, and is not overwritten.",
		Example: `task "etcd_key" "site" {
  key   = "/site/name"
  value = "fra1"
}

task "etcd_key" "old" {
  key   = "/site/maintenance"
  state = "absent"
}`,
		Declares: []string{"key"},
		Check:    checkKey, Plan: planKey, Guard: guardKey,
	})
}

type keyArgs struct {
	Key   string  `play:"key,required,nosecret" doc:"The key."`
	Value *string `play:"value" doc:"Its value, unless it is absent. If it is sensitive, it is neither shown nor recorded."`
	Presence
	etcdclient.Reach
}

type keyState struct {
	Exists bool `json:"exists"`
	Equal  bool `json:"equal"`
	Leased bool `json:"leased"`
}

func (a keyArgs) subject() (kind, name string) { return "key", a.Key }

func (a keyArgs) checkLogin(context.Context, engine.Look) error { return nil }

func checkKey(a keyArgs) error {
	switch {
	case a.Key == "":
		return &engine.ArgError{Arg: "key", Text: "A key cannot be empty."}
	case a.isAbsent() == (a.Value != nil):
		return &engine.ArgError{Arg: "value", Text: `Set either value or state = "absent".`}
	}
	return a.CheckAPI()
}

func (a keyArgs) read(c *etcdclient.Client) (keyState, error) {
	found, err := c.Get(c.RequestCtx, a.Key)
	if err != nil || len(found.Kvs) == 0 {
		return keyState{}, err
	}
	return keyState{Exists: true, Equal: string(found.Kvs[0].Value) == plans.ValueOr(a.Value, ""), Leased: found.Kvs[0].Lease != 0}, nil
}

func (a keyArgs) edits(s keyState) []edit {
	put := func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.Put(ctx, a.Key, *a.Value)) }
	switch {
	case a.isAbsent() && s.Exists:
		return []edit{{"delete", func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.Delete(ctx, a.Key)) }}}
	case a.isAbsent(), s.Equal:
		return nil
	case s.Exists:
		return []edit{{"replace the value", put}}
	}
	return []edit{{"create", put}}
}

// longestValue is how many bytes of a value a plan shows.
const longestValue = 200

func planKey(p engine.Planning, a keyArgs, s keyState) (engine.Planned, declaredResults) {
	planned, r := planDeclared(p, a, s)
	if !planned.Needed || a.Value == nil {
		return planned, r
	}
	value := strconv.Quote(secret.MaskFile(*a.Value))
	if p.Sensitive["value"] {
		value = secret.Masked
	} else if len(*a.Value) > longestValue {
		value = fmt.Sprintf("%d bytes", len(*a.Value))
	}
	planned.Details = []engine.Detail{{Name: "value", Value: value}}
	return planned, r
}

func guardKey(_ string, a keyArgs, s keyState, _ *world.World) world.Verdict {
	if !s.Leased || s.Equal || a.isAbsent() {
		return world.Verdict{}
	}
	return world.Verdict{Checks: []world.Check{{
		ID: "no-lease", Text: fmt.Sprintf("the key %q has a lease, so a client is using it; if overwritten, it would no longer expire", a.Key),
		Help: "check the name of the key, or stop that client first",
	}}}
}
