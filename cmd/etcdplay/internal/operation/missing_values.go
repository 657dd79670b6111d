package operation

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/tasks"
)

// Missing is the required variables of a playbook that have no value.
type Missing struct {
	Variables []hcl.Variable
	// Members and Spares are the names of the inventory's hosts.
	Members, Spares []string
	// Public are the values of the command line that have no secret.
	Public []string

	binding *Binding
	cluster engine.Cluster
}

// findMissing returns nil if no value is missing, or if something else is wrong with the values.
func (b *Binding) findMissing() *Missing {
	inputs, found := b.playbook.Inputs(b.Bound, b.values)
	cluster, err := b.Bound.Choose(b.values.Cluster)
	m := &Missing{binding: b, cluster: cluster, Members: cluster.Members}
	m.Variables = slices.DeleteFunc(b.playbook.Variables(), func(v hcl.Variable) bool {
		return slices.ContainsFunc(inputs, func(in engine.Input) bool { return in.Name == v.Name })
	})
	if len(m.Variables) == 0 || found.HasErrors() || err != nil {
		return nil
	}
	for _, h := range b.Bound.Hosts(cluster) {
		if !slices.Contains(m.Members, h.Name) {
			m.Spares = append(m.Spares, h.Name)
		}
	}
	m.Public = slices.DeleteFunc(slices.Clone(b.values.Vars), func(v string) bool {
		return slices.ContainsFunc(inputs, func(in engine.Input) bool { return in.Sensitive && in.Name == nameOfValue(v) })
	})
	return m
}

// Check says what is wrong with a value, given as NAME=VALUE.
func (m *Missing) Check(value string) engine.Diagnostics {
	vars, found := m.binding.resolveMemberIDs([]string{value})
	if found.HasErrors() {
		return found
	}
	_, found = m.binding.playbook.Inputs(m.binding.Bound, hcl.Values{Vars: vars, Cluster: m.cluster.Name})
	return found
}

// FindDown asks the cluster for the hosts of the members that do not serve. It returns none if no member answers.
func (m *Missing) FindDown(ctx context.Context) (hosts []string) {
	for _, member := range m.binding.surveyUnbound(ctx, m.cluster).Members {
		mayServe := member.Health == world.Healthy || member.Refused || member.Hidden
		if !mayServe && member.Host != "" {
			hosts = append(hosts, member.Host)
		}
	}
	return hosts
}

// surveyUnbound surveys a cluster of the inventory before the playbook has its values, with connections of its own.
func (b Binding) surveyUnbound(ctx context.Context, cluster engine.Cluster) world.Cluster {
	b.Hosts = b.site.NewPool(cluster, b.Bound.Hosts(cluster), b.Scrub)
	defer b.Hosts.Close()
	inv, c, _ := site.CompleteCluster(ctx, b.Hosts, b.Bound, cluster) // the inventory has that cluster
	look := runs.ReadOnlyLook(&engine.Program{Cluster: c, Hosts: inv.Hosts(c)}, b.Env())
	return tasks.Survey(ctx, look, c.Endpoints)
}
