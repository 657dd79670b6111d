package gather

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// ReadUnapplied reads only which of the inventory's settings these hosts lack.
func ReadUnapplied(ctx context.Context, l engine.Look, hosts []engine.HostSpec) []*facts.Host {
	ctx, cancel := context.WithTimeout(ctx, 2*hostTimeout)
	defer cancel()
	return lists.MapParallel(hosts, func(spec engine.HostSpec) *facts.Host {
		_, seen, err := inspectHost(ctx, ctx, l, spec.Name, l.Cluster.On(spec.Name), 0)
		if err != nil {
			return &facts.Host{Name: spec.Name, Why: describeUnread(spec.Name, err)}
		}
		return &facts.Host{Name: spec.Name, Unapplied: listUnapplied(spec, seen.BootSettings())}
	})
}

func listUnapplied(spec engine.HostSpec, start etcdunit.Start) []facts.Unapplied {
	if len(start.Argv) == 0 {
		return nil
	}
	return lists.Map(nextstart.ListUnapplied(spec.Settings, start), func(flag string) facts.Unapplied {
		return facts.Unapplied{Flag: flag, Wanted: maskValue(flag, spec.Settings[flag]), Actual: maskValue(flag, start.Value(flag))}
	})
}

// noteIneffective follows the survey, because the version of a member decides which settings it knows.
func (g *Reading) noteIneffective() {
	for _, h := range g.hosts {
		if !h.WasRead() || !h.Start.Known || h.Manager != "" {
			continue
		}
		version := ""
		if m := g.Facts.Cluster.OnHost(h.Name); m != nil {
			version = m.Version
		}
		for _, found := range h.seen.BootSettings().ListIneffective(version) {
			set := etcdunit.Setting{Name: found.Name, Value: maskValue(found.Flag, found.Value), At: found.At}
			h.Ineffective = append(h.Ineffective, facts.Ineffective{Setting: set.String(), Why: found.Why})
		}
	}
}

func maskValue(flag, value string) string {
	if value != "" && secret.IsName(flag) {
		return secret.Masked
	}
	return secret.Mask(value)
}

// readSuccessions reads the restores that a host records, if its data has another cluster ID than the inventory.
func (h *hostReader) readSuccessions(ctx context.Context, r conn.Reader, f *facts.Facts) {
	id := f.Cluster.ID
	if h.Data != nil {
		id = h.Data.Cluster
	}
	isOther := id != "" && f.PinnedID() != "" && id != f.PinnedID()
	if isOther && h.DataDir != "" {
		h.Successions, _ = provenance.ReadSuccessions(ctx, r, h.DataDir) // without them, the ID stays unexplained
	}
}
