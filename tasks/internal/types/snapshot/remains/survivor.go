package remains

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Survivor chooses the member whose data to continue with.
func Survivor() *engine.Type {
	return engine.Define(engine.Spec[survivorArgs, survivorState, survivorResults]{
		Name: "etcd_survivor", Purpose: engine.RecoversCluster,
		Doc: "Chooses the member whose data to continue with if the quorum is lost and there is no snapshot. Of the intact databases " +
			"it takes the one with the highest revision, and in a tie the one that most others agree with. With copies, a host is better still if its WAL leads to that database and further. It fails if they belong to different " +
			"clusters, differ without a majority, or have diverged according to their WALs. Without databases it takes the undamaged data directory with the longest WAL " +
			"(highest term, then highest index). Another host is refused unless even_if_behind is set. Data of another " +
			"cluster than the inventory's id, or than that of the given host, is ignored.",
		Effect: engine.Read, Where: engine.Controller, Usual: engine.Usual{Seconds: 0.05},
		Check: checkSurvivor, Observe: observeSurvivor, Report: reportSurvivor, Plan: planSurvivor,
	})
}

type survivorArgs struct {
	Remains      []hostData              `play:"remains,required" doc:"The data of each host, from the results of etcd_data_dir."`
	Databases    map[string]hostDatabase `play:"databases" doc:"The database of each host, by its name, from the results of etcd_data_dir." default:"only the WALs are compared"`
	Copies       []sources.Copy          `play:"copies,nosecret" doc:"The result copy of etcd_data_dir on each host." default:"no WAL will be applied to a database"`
	Host         *string                 `play:"host" doc:"The name of the host to use." default:"the one with the most data"`
	EvenIfBehind bool                    `play:"even_if_behind" doc:"Use that host even if another one has more data." default:"false"`
}

type hostData struct {
	Host     string `play:"host"`
	Readable bool   `play:"readable"`
	Problem  string `play:"problem"`
	Term     uint64 `play:"term"`
	Index    uint64 `play:"index"`
	Removed  bool   `play:"removed"`
	Learner  bool   `play:"learner"`
}

type hostDatabase struct {
	Whole     bool   `play:"whole"`
	Revision  int64  `play:"revision"`
	Applied   uint64 `play:"applied"`
	KeysHash  string `play:"keys_hash"`
	ClusterID string `play:"cluster_id"`
}

type survivorResults struct {
	Host  string `play:"host" doc:"The name of the chosen host."`
	Term  uint64 `play:"term" doc:"The term of the last entry of its WAL."`
	Index uint64 `play:"index" doc:"The index of that entry."`
	Why   string `play:"why" doc:"The reason for the choice."`
}

type survivorState struct {
	Chosen  world.Remains
	Verdict world.Verdict
}

func (a survivorArgs) candidates() []world.Remains {
	var all []world.Remains
	superseded := sources.ListSuperseded(a.Copies)
	for _, r := range a.Remains {
		c := world.Remains{
			Host: r.Host, Readable: r.Readable && r.Problem == "", Why: r.Problem,
			Term: r.Term, Index: r.Index, Removed: r.Removed || slices.Contains(superseded, r.Host), Learner: r.Learner,
		}
		if db, ok := a.Databases[r.Host]; ok {
			c.Readable, c.Revision, c.Applied, c.KeysHash, c.Cluster = db.Whole, db.Revision, db.Applied, db.KeysHash, db.ClusterID
			if !r.Readable {
				c.Term, c.Index = 0, 0
			}
		}
		all = append(all, c)
	}
	return all
}

// dropOthers marks data as unusable that is of another cluster than the inventory's id or, without one, than
// the data of the chosen host.
func dropOthers(all []world.Remains, id, chosen string) {
	if i := slices.IndexFunc(all, func(r world.Remains) bool { return r.Host == chosen }); id == "" && i >= 0 {
		id = all[i].Cluster
	}
	for i, r := range all {
		if world.IsOtherCluster(r.Cluster, id) {
			all[i].Readable, all[i].Why = false, fmt.Sprintf("it belongs to cluster %s, not to %s", r.Cluster, id)
		}
	}
}

func checkSurvivor(a survivorArgs) error {
	if len(a.Remains) == 0 {
		return &engine.ArgError{Arg: "remains", Text: "remains is empty, so there is no host to choose."}
	}
	return nil
}

func observeSurvivor(ctx context.Context, l engine.Look, a survivorArgs) (s survivorState, err error) {
	all := a.candidates()
	chosen := plans.ValueOr(a.Host, "")
	dropOthers(all, l.Cluster.ID, chosen)
	var wals map[string]*sources.WAL
	if len(a.Databases) > 0 { // the confirmation of the restore names the WALs that cannot be compared
		withWAL := lists.Filter(all, func(r world.Remains) bool { return r.Readable && !r.Removed && r.Index > 0 })
		wals, _ = lineage.ReadWALs(ctx, l, lists.Map(withWAL, func(r world.Remains) string { return r.Host }))
	}
	if chosen == "" {
		best := world.BestRemains(all)
		if best < 0 {
			var text strings.Builder
			text.WriteString("no host has undamaged data")
			for _, r := range all {
				if r.Why != "" {
					text.WriteString(fmt.Sprintf("; %s: %s", r.Host, r.Why))
				}
			}
			return s, fmt.Errorf("%s; restore a backup instead: %s", text.String(), advice.Run("restore-v3", "snapshot=latest"))
		}
		chosen = all[best].Host
		rival, why := all[best].Rival(all)
		if why == "" && len(a.Databases) > 0 {
			chosen, rival, why = a.pickDatabase(all[best], all, wals)
		}
		if why != "" {
			return s, fmt.Errorf("%s. Find out which is right, and name it: --var survivor=%s or --var survivor=%s, with --var even_if_behind=true", why, chosen, rival)
		}
	}
	s.Verdict = world.MaySurvive(chosen, all, a.EvenIfBehind)
	database := chosen
	if best := world.BestRemains(all); a.Host != nil && best >= 0 {
		database = all[best].Host
	}
	own := lists.Filter(a.Copies, func(c sources.Copy) bool {
		return slices.ContainsFunc(all, func(r world.Remains) bool { return r.Host == c.Host && r.Readable && !r.Removed })
	})
	longest := sources.Replacement{Copies: own, WALs: wals}.FindSurvivor(database)
	if longest != database && (a.Host == nil || longest == chosen) {
		chosen, s.Verdict = longest, world.MaySurvive(database, all, true)
		s.Verdict.Checks[0].Text = fmt.Sprintf("the WAL of %s is the most recent one, and has all writes of the database of %s", longest, database)
	}
	for _, r := range all {
		if r.Host == chosen {
			s.Chosen = r
		}
	}
	return s, s.Verdict.Err()
}

// pickDatabase returns the host whose database contains the others, or that of usual if the evidence does not decide. If
// databases have diverged, it also returns a rival, and what only each of the two has.
func (a survivorArgs) pickDatabase(usual world.Remains, all []world.Remains, wals map[string]*sources.WAL) (host, rival, why string) {
	others := lists.Filter(all, func(r world.Remains) bool { return r.Readable && !r.Removed && r.Host != usual.Host })
	usable := append([]world.Remains{usual}, others...)
	candidates := lists.Map(usable, func(r world.Remains) sources.Source {
		s := sources.OfDatabase(r, wals[r.Host])
		s.KeepsWAL = slices.ContainsFunc(a.Copies, func(c sources.Copy) bool { return c.Host == r.Host && c.CanReplay() })
		return s
	})
	i, conflicts := sources.List{}.Pick(candidates)
	best, c := candidates[i], lists.Find(conflicts, sources.Conflict.IsDiverged)
	if c == nil {
		return best.Name, "", ""
	}
	other := candidates[c.Index]
	return best.Name, other.Name, fmt.Sprintf("%[1]s and %[2]s have diverged: only %[1]s has %[3]s, and only %[2]s has %[4]s",
		best.Name, other.Name, c.OnlyFirst.Describe(best), c.OnlySecond.Describe(other))
}

func reportSurvivor(_ survivorArgs, s survivorState) survivorResults {
	r := survivorResults{Host: s.Chosen.Host, Term: s.Chosen.Term, Index: s.Chosen.Index}
	if len(s.Verdict.Checks) > 0 {
		r.Why = s.Verdict.Checks[0].Text
	}
	return r
}

func planSurvivor(p engine.Planning, a survivorArgs, s survivorState) (engine.Planned, survivorResults) {
	if !p.Observed {
		return engine.Planned{Summary: "the host whose data to continue with"}, survivorResults{}
	}
	return engine.Planned{Summary: s.Chosen.Host + ": " + s.Verdict.Checks[0].Text, Evidence: true}, reportSurvivor(a, s)
}
