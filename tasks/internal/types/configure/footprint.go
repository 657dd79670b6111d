package configure

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// footprint is for a new member, whose edits are known only once it is added: they are in the files
// that have settings of etcd. A host without such files gets those of its model.
func footprint(ctx context.Context, l engine.Look, a args, s state) engine.Footprint {
	if s.needed() {
		return plans.OwnerFootprint() // the diffs have the files
	}
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, a.unit(l.Cluster), l.Cluster.Dropin)
	if err != nil {
		return engine.Footprint{} // etcd_settings, or the run, reports it
	}
	if !c.Start().HasMember() {
		if m, err := a.findModel(ctx, l); err == nil {
			c = m.conf
		}
	}
	files, _ := c.Files(ctx) // as above
	pathsOf := func(files []etcdunit.File) []string {
		return lists.Map(files, func(f etcdunit.File) string { return f.Path })
	}
	files = slices.DeleteFunc(files, func(f etcdunit.File) bool { return f.Packaged })
	rewrites := append(pathsOf(files), "/etc/systemd/system/"+a.unit(l.Cluster)+".d/"+dropinOf(l.Cluster))
	found := plans.OwnerFootprint(pathsOf(slices.DeleteFunc(files, func(f etcdunit.File) bool { return !f.HasSettings }))...)
	found.Rewrites = rewrites
	return found
}
