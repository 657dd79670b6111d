package gather

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// TrySalvages salvages the data of these hosts, in their order, and adds the complete results to the sources. Only
// that shows how far damaged data reaches. The snapshots are not kept, since a plan has to make its own.
func (g *Reading) TrySalvages(ctx context.Context, hosts []string) {
	limit := g.options.TrialTime
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)-2*trialCleanup)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer g.watchReaders(ctx)()
	f := &g.Facts
	var best, others []sources.Source // with an intact base, and with a damaged one
	var exhausted []sources.Source    // the WALs of which a salvage in best has all entries
	for _, name := range hosts {
		h := f.Host(name)
		h.Salvage = &facts.Salvage{}
		foreseen := h.ForeseeSalvage()
		covers := func(s sources.Source) bool { return sources.Compare(s, foreseen, sources.Evidence{}).Covers() }
		if slices.ContainsFunc(exhausted, covers) {
			continue
		}
		r, err := g.salvage(ctx, h)
		switch {
		case err != nil:
			h.NotRead = append(h.NotRead, newNotRead(ctx, facts.SalvagedData, name, err))
		case !r.Complete:
			h.Salvage.IsPartial = true
		case r.BaseKind == "database" && len(f.Sources.Sources) > 0: // another host's WAL may reach back to a backup
			others = append(others, describeSalvage(h, r, f.Now))
		default:
			best = append(best, describeSalvage(h, r, f.Now))
			if r.Revision == r.HighestRevision {
				exhausted = append(exhausted, foreseen)
			}
		}
	}
	f.Sources.Sources = slices.Concat(f.Sources.Sources, best, others)
}

func (g *Reading) salvage(ctx context.Context, h *facts.Host) (r salvage.Report, err error) {
	dir, err := fetchdir.NewScratch(g.look.StateDir)
	if err != nil {
		return r, err
	}
	defer dir.Close() // or a later command removes it
	return salvage.Run(ctx, g.look, salvage.Options{Host: h.Name, Dir: h.DataDir, To: filepath.Join(dir.Path, "salvaged.db")})
}

func describeSalvage(h *facts.Host, r salvage.Report, now time.Time) sources.Source {
	host := h.Name
	s := sources.Source{
		Kind: sources.Salvage, Name: host, Title: "the salvaged data of " + host, ClusterID: r.ClusterID, MemberID: r.MemberID,
		Begin: now, End: now, Revision: r.Revision, Playbook: "restore-v3", Vars: []string{"salvage=" + host},
		Uncommitted: r.Revision - r.CompleteUpTo, Files: sources.Progress{Revision: r.HighestRevision, Applied: r.Index},
	}
	if r.Revision == r.HighestRevision { // else the snapshot ends before r.Index
		s.Applied, s.WAL = r.Index, h.WAL()
	}
	return s
}
