// Package check says whether a cluster is healthy, and what to do if it is not. It changes nothing of a member, and
// does not know how a report is shown.
//
// Three internal packages do the work, and Run calls them in turn: gather reads the facts, diagnose decides on
// findings and remedies, and wording writes their sentences.
package check

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/gather"
	"github.com/etcdplay/etcdplay/tasks/check/internal/wording"
)

type (
	// Options says what else to observe.
	Options = gather.Options
	// Naming is what the commands of a report need, so that they concern this cluster.
	Naming = facts.Naming
	// Backups caches the contents of the backup destinations between the checks of one cluster.
	Backups = gather.Backups
	// Speed is what was measured to say why a cluster is slow.
	Speed = wording.Speed
	// RecentRuns is the runs of this machine that are at work or were interrupted, of all clusters.
	RecentRuns = gather.RecentRuns
)

// ReadRecentRuns reads them from a state directory, which may be "".
func ReadRecentRuns(stateDir string) *RecentRuns { return gather.ReadRecentRuns(stateDir) }

// Run reads the state of the cluster at these endpoints and judges it. The error is only
// for credentials of this machine that cannot be read; a cluster that does not answer has
// a report, whose Cluster is not Known.
func Run(ctx context.Context, l engine.Look, endpoints []string, o Options) (Report, error) {
	reading, err := gather.Begin(ctx, l, endpoints, o)
	if err != nil {
		return Report{}, err
	}
	if err := reading.Finish(ctx, diagnose.ChooseFocus(reading.Facts)); err != nil {
		return Report{}, err
	}
	reading.TryPeers(ctx, diagnose.ChoosePeerURLs(reading.Facts))
	reading.Watch(ctx, diagnose.Judge(reading.Facts).MayTestWrites())
	if o.TrialTime > 0 {
		reading.TrySalvages(ctx, diagnose.Judge(reading.Facts).Salvageable)
	}
	record(reading.Facts)
	r := judge(reading.Facts)
	r.Took = time.Since(r.At)
	return r, ctx.Err()
}

// FindEphemeralData returns only the findings with the code data-ephemeral, without asking any member. Hosts that
// cannot be read are left out.
func FindEphemeralData(ctx context.Context, l engine.Look, hosts []string) []Finding {
	return listFindings(diagnose.JudgeEphemeralData(facts.Facts{Hosts: gather.ReadEphemeral(ctx, l, hosts)}))
}

// FindSettingDifferences returns only the finding with the code settings-differ, without asking any member. Hosts that
// cannot be read are left out.
func FindSettingDifferences(ctx context.Context, l engine.Look, hosts []engine.HostSpec) []Finding {
	return listFindings(diagnose.JudgeSettings(facts.Facts{Hosts: gather.ReadUnapplied(ctx, l, hosts)}))
}

// FindV2Keys returns only the finding with the code v2-keys, if the cluster at these endpoints has it.
func FindV2Keys(ctx context.Context, l engine.Look, endpoints []string) []Finding {
	return listFindings(diagnose.JudgeV2Keys(facts.Facts{LiveV2Keys: gather.ReadV2Keys(ctx, l, endpoints)}))
}

func judge(f facts.Facts) Report {
	d := diagnose.Judge(f)
	slices.SortStableFunc(d.Findings, compareFindings)
	w := wording.New(d)
	keysTimedOut := slices.ContainsFunc(f.KeyComparisons, func(c facts.KeyComparison) bool { return c.TimedOut })
	unapplied := map[string][]Unapplied{}
	for _, h := range f.Hosts {
		if h.Start.Known {
			unapplied[h.Name] = h.Unapplied
		}
	}
	return Report{
		Unapplied: unapplied, Level: d.Level, Verdict: w.Verdict(), Findings: listFindings(d), Speed: w.Speed(), maySalvage: len(d.ListUntriedSalvages()) > 0,
		LeftOut: w.DescribeLeftOut(), needsComparison: d.NeedsComparison(), mayCompareKeys: keysTimedOut || d.IsComparisonWorthFinishing(),
		Cluster: f.Cluster, Members: f.Members, Leases: f.Leases, Hosts: f.Hosts, At: f.Now,
		TimedOut: lists.Map(d.ListWorthRepeating(), func(n facts.NotRead) SlowReading {
			return SlowReading{What: wording.NameReading(n), Advances: f.IsAdvancing(n)}
		}),
	}
}

// compareFindings puts the worst first. The causes of slowness stand together, the one that delays writes most first.
func compareFindings(a, b *diagnose.Finding) int {
	place := func(f *diagnose.Finding) int {
		if f.Delay > 0 {
			return indexOfCode("load-heavy")
		}
		return indexOfCode(f.Code)
	}
	return cmp.Or(cmp.Compare(b.Level, a.Level), cmp.Compare(place(a), place(b)), cmp.Compare(b.Delay, a.Delay), strings.Compare(a.About, b.About))
}

// listFindings joins decisions and sentences. Only texts come from package wording.
func listFindings(d *diagnose.Diagnosis) (all []Finding) {
	w := wording.New(d)
	for _, f := range d.Findings {
		text := w.Describe(f)
		found := Finding{
			Code: f.Code, Level: f.Level, About: f.About, Need: f.Need, Hosts: f.Hosts, Passing: f.Passing,
			Progress: text.Progress, Cause: text.Cause, Cure: text.Cure, Clues: text.Clues, Commands: text.Commands, Reasons: text.Reasons,
			Alert: codes[indexOfCode(f.Code)].Alert,
		}
		for _, r := range f.Remedies {
			found.Remedies = append(found.Remedies, Remedy{
				Verb: r.Verb, Playbook: r.Playbook, Vars: r.Vars, RunID: r.RunID, TakesOver: r.TakesOver,
				Manual: r.Manual, Waits: r.Waits, Rejoins: r.Rejoins,
				LostRevisions: r.LostRevisions, NotCounted: slices.Concat(r.LossDoubts, r.LostChanges),
				Command: w.CommandOf(r), Cost: w.CostOf(r),
			})
		}
		all = append(all, found)
	}
	return all
}
