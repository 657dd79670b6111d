package schedulecmd

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// newOrigin returns the origin of a job, without its user and its notices. live is the cluster that the members
// have answered with. ref is the playbook as it was typed, and isFile says that it is a path.
func newOrigin(op *operation.Binding, job schedule.Job, f scheduleFlags, ref string, isFile, keepsBackups bool, live world.Cluster) *timers.Origin {
	if isFile {
		ref = site.Locate(op.Invocation.Dir, ref)
	}
	s := operation.SubjectOf(op.Bound, op.Invocation.Inventory, op.Program.Cluster)
	o := &timers.Origin{
		Playbook: job.Playbook, Cluster: job.Cluster, On: f.on, Arguments: []string{ref, "--on", f.on},
		ClusterID: live.ID, Endpoints: s.Cluster.Endpoints, Spares: listSpares(op), Digests: s.Digests(keepsBackups),
	}
	o.Machine, o.Inventory = s.Locate()
	for _, m := range live.Members {
		o.Members = append(o.Members, m.Name)
	}
	slices.Sort(o.Members)
	add := func(flag, value string) {
		if value != "" {
			o.Arguments = append(o.Arguments, flag, value)
		}
	}
	if f.continuous {
		o.Arguments = append(o.Arguments, timers.ContinuousFlag)
	}
	add("--at", f.at)
	add("--textfile", f.textfile)
	for _, file := range f.VarsFiles {
		add("--vars-file", site.Locate(op.Invocation.Dir, file))
	}
	for _, v := range f.Vars {
		add("--var", v)
	}
	return o
}

// listSpares returns the client URLs of the hosts that belong to no cluster.
func listSpares(op *operation.Binding) (urls []string) {
	for _, h := range op.Program.Hosts {
		if !slices.ContainsFunc(op.Bound.Clusters, func(c engine.Cluster) bool { return slices.Contains(c.Members, h.Name) }) {
			urls = append(urls, h.Member.ClientURLs...)
		}
	}
	return urls
}

// readIfThere returns nil for a file that does not exist.
func readIfThere(ctx context.Context, host conn.Reader, file string) ([]byte, error) {
	text, err := host.ReadFile(ctx, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// findOrigin returns the origin of the timer that the job replaces; nil if there is none. It refuses to replace
// the timer of another cluster that has the same name.
func (t installedTimer) findOrigin(host conn.Reader, job schedule.Job, s timers.Subject) (*timers.Origin, error) {
	earlier := t.origin
	if earlier == nil { // the timer has only its inventory
		c := t.cluster
		if c == nil {
			return nil, nil // there is none, or it is damaged and will be replaced
		}
		earlier = &timers.Origin{Cluster: c.Name, ClusterID: c.ID, Endpoints: c.Endpoints}
	}
	if earlier.IsFor(s) {
		return earlier, nil
	}
	return nil, exit.Usagef("Rename one of the clusters in its inventory; their backups need different names too. "+
		"If it is the same cluster with other members, first use --remove.",
		"%s already has a timer %s, for another cluster: %s with %s.", host.Name(), job.Name(), earlier.Cluster, strings.Join(earlier.Endpoints, ", "))
}
