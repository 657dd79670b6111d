package render

import (
	"math"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// ShortPlan is Plan for a person at a terminal. It has no phases and no preparations, a new file is one line, and a task
// that does the same on several hosts is listed once, also if a playbook is called for each host. Its summary is whole.
// plan must be that of a new run, and must not have failed.
func (p Paint) ShortPlan(plan *runs.Plan, last string, o *planfile.Outlook) string {
	plan = cleanPlan(plan)
	w := planWriter{Paint: p}
	w.writeTitle(plan, last)
	for _, g := range groupByLoop(listShortEntries(plan)) {
		indent := "  "
		if g.loop != "" {
			w.writeLine(indent, g.describe(plan))
			indent += "  "
		}
		for _, shared := range p.shareTasks(plan.Program, g) {
			w.writeShortEntry(plan, shared, indent, g.listKeys())
		}
	}
	w.writeOutputs(p.listShownOutputs(plan))
	w.writeLine("", Counts(plan.Counts)+" --verbose lists all.")
	if warning := warnOfEvenSize(plan); warning != "" {
		w.writeLine("", p.yellow("Warning:")+" "+warning)
	}
	p.Height = math.MaxInt // the tasks above it do not repeat what it would cut
	return p.Wrap(w.text.String()) + p.Summary(plan, o)
}

// listShortEntries returns the entries of a short plan, without what the summary says of the quorum.
func listShortEntries(plan *runs.Plan) (entries []*runs.Entry) {
	listed := Paint{}.listedEntries(plan)
	rescue := "" // the address of the last task that only follows a failure
	for i := range plan.Entries {
		e := &plan.Entries[i]
		isCalledByRescue := rescue != "" && strings.HasPrefix(e.Address, rescue+"/")
		if e.Place == engine.InRescue && !isCalledByRescue {
			rescue = e.Address
		}
		isTask := e.Kind == runs.TaskEntry || isOutlinedCall(*e)
		isDue := listed[i] || (e.Own && willRun(e)) // also a site's command that only reads
		if !isTask || !isDue || isCalledByRescue || e.Place == engine.InRescue || isMerePreparation(e) {
			continue
		}
		short := shortenNewFiles(*e)
		short.Before, short.After = nil, nil
		entries = append(entries, short)
	}
	return entries
}

func isMerePreparation(e *runs.Entry) bool {
	hasWarning := slices.ContainsFunc(e.Details, func(d engine.Detail) bool { return d.Name == "warning" })
	needsAttention := hasWarning || e.Own || e.Doubt != "" || e.Verdict.Err() != nil
	return e.IsPreparation && e.Action == (engine.Action{}) && !needsAttention
}

// shortenNewFiles returns the entry with one line in place of each new file that overrides nothing.
func shortenNewFiles(e runs.Entry) *runs.Entry {
	isPlainNew := func(d engine.Diff) bool { return !d.Exists && !d.Removed && !d.Overrides && d.Path != "" }
	diffs := e.Diffs
	if e.Diff != nil {
		diffs = []engine.Diff{*e.Diff}
	}
	created := lists.Filter(diffs, isPlainNew)
	if len(created) == 0 {
		return &e
	}
	e.Diff, e.Diffs = nil, slices.DeleteFunc(slices.Clone(diffs), isPlainNew)
	if len(diffs) == 1 && e.Summary == "create" {
		e.Summary = "create " + created[0].Path
		return &e
	}
	e.Details = slices.Concat(e.Details, lists.Map(created, func(d engine.Diff) engine.Detail {
		return engine.Detail{Name: "new file", Value: d.Path}
	}))
	return &e
}

// shareTasks joins each entry to the first one of the same task that does the same on another host. An entry that
// differs follows the others of its task, and a task that only a later round has follows the one before it in that round.
func (p Paint) shareTasks(program *engine.Program, g entryGroup) (all []sharedEntry) {
	round, next := "", 0
	for _, e := range g.entries {
		if key := g.keyOf(e); key != round {
			round, next = key, 0
		}
		at, isShared := next, false
		for i := 0; i < len(all) && !isShared; i++ {
			if withoutKeys(all[i].rounds[0].Address) != withoutKeys(e.Address) {
				continue
			}
			at = i + 1
			all[i], isShared = p.shareRound(program, all[i], e)
		}
		next = max(next, at)
		if isShared {
			continue
		}
		e.Details = mergeHostDetails(program, e.Details)
		all = slices.Insert(all, next, sharedEntry{[]*runs.Entry{e}, p.detailLines(e)})
		next++
	}
	return all
}

// shareRound adds a round of the same task to an entry, if that hides no difference.
func (p Paint) shareRound(program *engine.Program, shared sharedEntry, e *runs.Entry) (_ sharedEntry, isShared bool) {
	first := shared.rounds[0]
	hasHost := slices.ContainsFunc(shared.rounds, func(round *runs.Entry) bool { return round.Host == e.Host })
	if hasHost || first.Role != engine.Plain || markerOf(first) != markerOf(e) || first.Perhaps != e.Perhaps {
		return shared, false
	}
	rounds := append(slices.Clip(shared.rounds), e)
	if lines, isSame := p.mergeDetails(program, rounds); isSame {
		return sharedEntry{rounds, lines}, true
	}
	return shared, false
}

// writeShortEntry writes the first line of a task behind its name and hosts, if it fits there.
func (w *planWriter) writeShortEntry(plan *runs.Plan, shared sharedEntry, indent string, loopKeys []string) {
	e, lines := shared.rounds[0], shared.lines
	name := withoutKeys(e.Name)
	if len(shared.rounds) == 1 { // the key of a for_each tells its rounds apart
		name = strings.Replace(e.Name, `["`+e.Host+`"]`, "", 1)
	}
	head := markerOf(e) + " " + name + describeWhere(plan, shared.rounds, loopKeys)
	if e.Perhaps {
		head += " (perhaps)"
	}
	text := w.colourByEffect(e.Effect, head)
	if len(lines) > 0 && !strings.HasPrefix(lines[0], " ") && (w.Width == 0 || len(indent+head+": "+lines[0]) <= w.Width) {
		text, lines = text+": "+lines[0], lines[1:]
	}
	w.writeLine(indent, text)
	for _, line := range lines {
		w.writeLine(briefBeneath+indent[2:], strings.TrimPrefix(line, "  "))
	}
}

// describeWhere names the hosts of the rounds. For a task without a host, it names the element for which its playbook
// is called.
func describeWhere(plan *runs.Plan, rounds []*runs.Entry, loopKeys []string) string {
	first := rounds[0]
	call := runs.CallPath(first.Address)
	if keys := loopKey.FindAllString(call, -1); first.Host == "" && len(keys) > 0 {
		return " for " + plainKey(keys[len(keys)-1])
	}
	hosts := lists.Map(rounds, func(round *runs.Entry) string { return round.Host })
	if slices.Equal(hosts, loopKeys) {
		return " on each"
	}
	where := prose.OnHost(nameHosts(plan.Program, hosts))
	if len(rounds) > 1 && first.Parallel < 2 && len(loopKeys) == 0 && first.Effect != engine.Read {
		where += " in turn"
	}
	return where
}
