package operation

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Refusal is one reason for which repairs would be refused.
type Refusal struct {
	Hosts   []string // whose members could not be replaced
	Restore bool     // the cluster could not be restored
	Why     string   // sentences, with the remedy
	Unknown bool     // the plans have not ended, so they may not be refused
}

// repairPlanTimeout ends a plan of PlanRepairs or PlanUpkeep that has finished no read for so long. A limit on the
// whole plan would hide the refusals of slow hosts.
const repairPlanTimeout = time.Minute

// PlanRepairs plans what an outage would need while the cluster is well: a replacement of each of these members,
// and a restore. It takes the playbooks that repair would take, and the connections of pool. It changes and
// shows nothing; progress gets what the plans read, without secrets.
func PlanRepairs(ctx context.Context, s site.Site, t site.Target, pool *hosts.Pool, members []string, progress func(runs.Event)) (all []Refusal) {
	s.View = noView{}
	plan := func(playbook string, vars ...string) *Refusal {
		t.Vars = append(vars, "even_if_healthy=true")
		var r Refusal
		r.Why, r.Unknown = planInTime(ctx, s, Source{Playbook: playbook, Target: t, Advised: true, skipsHooks: true}, pool, progress)
		if r.Why == "" {
			return &r
		}
		i := slices.IndexFunc(all, func(other Refusal) bool { return other.Why == r.Why })
		if i < 0 {
			i, all = len(all), append(all, r)
		}
		return &all[i]
	}
	if len(members) > 2 { // else the loss of one needs a restore
		for _, host := range members {
			r := plan("replace-member", "failed="+host)
			r.Hosts = append(r.Hosts, host)
		}
	}
	plan("restore-v3").Restore = true
	return all
}

// planInTime is whyRefused with a time limit. unknown says that the plan has not ended.
func planInTime(ctx context.Context, s site.Site, src Source, pool *hosts.Pool, progress func(runs.Event)) (why string, unknown bool) {
	limited, postpone, cancel := limitStall(ctx)
	defer cancel()
	why = whyRefused(limited, s, src, pool, func(e runs.Event) {
		postpone(e)
		progress(e)
	})
	if why != "" && limited.Err() != nil {
		return "Planning made no progress for a minute.", true
	}
	return why, false
}

// limitStall returns a context that ends once no read has ended or got further for repairPlanTimeout.
func limitStall(ctx context.Context) (limited context.Context, progress func(runs.Event), end func()) {
	limited, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(repairPlanTimeout, cancel)
	progress = func(e runs.Event) {
		if e.Kind == runs.TaskEnd || e.Done > 0 {
			timer.Reset(repairPlanTimeout)
		}
	}
	return limited, progress, func() {
		timer.Stop()
		cancel()
	}
}

// whyRefused returns why a run could not be carried out; "" if it could.
func whyRefused(ctx context.Context, s site.Site, src Source, pool *hosts.Pool, progress func(runs.Event)) string {
	b, err := Bind(s, src)
	if err != nil {
		return describeErrors(exit.Diagnose(err).Findings)
	}
	defer b.end()
	b.Hosts = pool
	plan, err := b.MakePlan(ctx, func(e runs.Event) {
		e.Message = b.Scrub.String(e.Message) // the view does not know the secrets of this plan
		progress(e)
	})
	if err != nil {
		return b.Scrub.String(describeErrors(exit.Diagnose(err).Findings))
	}
	b.Scrub.MaskPlan(plan)
	return b.Scrub.String(describeErrors(plan.Failed))
}

// describeErrors returns the paragraphs of the errors as sentences in one line.
func describeErrors(ds engine.Diagnostics) string {
	var sentences []string
	for _, d := range ds {
		for i, text := range append(strings.Split(cmp.Or(d.Detail, d.Summary), "\n\n"), d.Notes...) {
			isVerbatim := strings.HasPrefix(text, "  ") // lines to copy
			text = prose.OneLine(text)
			if i > 0 && !isVerbatim {
				text = engine.Capitalize(text)
			}
			switch {
			case d.Severity != engine.Error || text == "":
			case isVerbatim:
				sentences = append(sentences, "`"+text+"`.")
			case strings.HasSuffix(text, ":"):
				sentences = append(sentences, text)
			default:
				sentences = append(sentences, strings.TrimSuffix(text, ".")+".")
			}
		}
	}
	return strings.Join(sentences, " ")
}

// noView shows nothing.
type noView struct{}

func (noView) Findings(engine.Diagnostics, map[string][]byte) {}
func (noView) Notice(_, _, _ string)                          {}
func (noView) Scrub(func(string) string)                      {}
func (noView) Select(advice.Selection)                        {}
