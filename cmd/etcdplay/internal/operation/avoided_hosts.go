package operation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

// onlyBacksUp reports whether the playbook stores a backup, and cannot change the cluster.
func (b *Binding) onlyBacksUp() bool {
	return !runs.ChangesCluster(b.Program) && b.playbook.Runs(tasks.BackupStore().Name)
}

// reportAvoided adds a warning to the plan for each host that a backup leaves out because of its host key. If the plan has
// failed and no member is left, it returns the first refusal, which is the cause.
func (b *Binding) reportAvoided(plan *runs.Plan) error {
	refusals := b.Hosts.ListAvoided()
	hasUsableMember := slices.ContainsFunc(b.Program.Cluster.Members, func(name string) bool { return refusals[name] == nil })
	for _, name := range slices.Sorted(maps.Keys(refusals)) {
		if len(plan.Failed) > 0 && !hasUsableMember {
			return refusals[name]
		}
		plan.Notes = append(plan.Notes, engine.Diagnostic{
			Severity: engine.Warning,
			Summary:  fmt.Sprintf("Host %s is not used, because its host key was refused", name),
			Detail: exit.Sentence(refusals[name]) + " " + advice.Inline("check") + " shows how to verify and accept the key. " +
				"A timer has its own copy of known_hosts, so schedule the backup again afterwards.",
		})
	}
	return nil
}
