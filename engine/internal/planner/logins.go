package planner

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// warnOfLogouts adds a warning to a plan that restarts a member of a cluster with simple tokens. A restore
// has other consequences for logins, which its playbook names.
func (m *planner) warnOfLogouts(ctx context.Context) {
	if m.env.SimpleTokens == nil || len(m.plan.Failed) > 0 || m.world.Cluster.Replaced {
		return
	}
	restarts := false
	for e := range m.plan.usualEntries() {
		if slices.ContainsFunc(e.Diffs, setsJWT) || (e.Diff != nil && setsJWT(*e.Diff)) {
			return // the plan is the cure
		}
		restarts = restarts || (e.Verdict.Stops && m.world.Cluster.OnHost(e.hooks.interrupts) != nil)
	}
	if restarts && m.env.SimpleTokens(ctx, m.env.NewLook(m.plan.Program, nil), m.plan.Cluster) {
		m.plan.Notes = append(m.plan.Notes, engine.Diagnostic{
			Severity: engine.Warning, Summary: "Each restart invalidates the auth tokens of clients",
			Detail: "etcd authentication uses simple tokens, which a member forgets when it restarts. Not all clients authenticate again in time: " +
				"Patroni can demote PostgreSQL. JWTs stay valid. To switch to JWTs, see " + advice.Inline("explain", "enable-jwt") + ".",
		})
	}
}

// jwtSetting matches the setting auth-token=jwt as a flag, a variable or a key of YAML, outside a comment.
var jwtSetting = lazyregexp.New(`(?im)^[^#\n]*auth[-_]token["']?[=: ]+["']?jwt`)

func setsJWT(d engine.Diff) bool { return jwtSetting.MatchString(d.After) }
