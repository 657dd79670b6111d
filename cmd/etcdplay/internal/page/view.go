package page

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/approval"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// view is everything that page.html shows.
type view struct {
	Style     template.CSS
	Top       top
	Picture   *picture
	Promises  []promise
	Rehearsal *rehearsalView
	Phases    []groupItem
	Steps     int
	IfStopped string // what holds at whichever step the run ends
	Tables    []table
	Made      time.Time
	Version   string
	Data      template.JS
}

func newView(c *Content) (*view, error) {
	v := &view{Style: template.CSS(style), Made: c.Made, Version: c.Version}
	var plan *planfile.Plan
	var restored *runs.Plan
	if c.Plan != nil {
		plan = &c.Plan.Plan
		var err error
		if restored, err = plan.Restore(); err != nil {
			return nil, err
		}
	}
	t := newTree(plan, c.Run)
	switch {
	case c.Run != nil:
		v.Picture = runPicture(c.Run, t, cmp.Or(plan, &planfile.Plan{}).Cluster.Budget)
	case c.Rehearsal != nil:
		v.Picture = rehearsalPicture(c.Rehearsal)
	default:
		v.Picture = planPicture(t, plan.Cluster.Budget)
	}
	if c.Rehearsal != nil {
		v.Rehearsal = newRehearsalView(c.Rehearsal)
	}
	v.Top = newTop(c, t, restored)
	if c.Run != nil && plan != nil && c.Rehearsal == nil {
		v.Promises = promisesOf(c.Run, plan, restored, t)
	}
	b := rowBuilder{run: c.Run, steps: len(t.steps)}
	v.Phases, v.Steps = b.group(&t.root).Items, len(t.steps)
	if plan != nil && (c.Run == nil || c.Run.State != runs.RunOK) {
		v.IfStopped = plan.IfStopped
	}
	v.Tables = tablesOf(c, plan)
	d, err := newData(c, t)
	if err != nil {
		return nil, err
	}
	v.Data, err = d.script()
	return v, err
}

// top is the beginning of the page.
type top struct {
	Kind  string // "Run 20261224T171903Z-7204"
	Class string // of the colour: "good", "bad", "busy", "plan"
	State string // "ended well"
	Name  string // "replace-member on cluster demo"
	// Headline is the playbook's own, as it was planned; "" if there is none.
	Headline string
	Lead     string
	Why      string // it stopped; "" if it did not
	Next     []render.Command
	Lists    []render.Fact
	Facts    []planfile.Detail
}

func newTop(c *Content, t *tree, plan *runs.Plan) top {
	switch {
	case c.Rehearsal != nil:
		return rehearsalTop(c.Rehearsal)
	case c.Run != nil:
		x := runTop(c.Run, t)
		if plan != nil && plan.Headline.Text != "" {
			x.Headline = "Planned: " + render.Lead(plan) + "."
		}
		return x
	}
	return planTop(c.Plan, t, plan)
}

func planTop(f *planfile.File, t *tree, plan *runs.Plan) top {
	p := &f.Plan
	changes, perhaps, destroys := 0, 0, 0
	for _, s := range t.steps {
		if s.willChange() {
			changes++
			if s.effect() == engine.Destroy {
				destroys++
			}
		} else if s.mayChange() {
			perhaps++
		}
	}
	x := top{
		Kind: "Plan " + p.Run.ID, Class: "plan", State: "not run yet", Name: nameOf(p.Playbook.Name, p.Cluster.Name),
		Lead: fmt.Sprintf("No changes. This run would change nothing on cluster %s.", p.Cluster.Name),
	}
	if changes > 0 {
		x.Lead = fmt.Sprintf("This run would make %s on cluster %s", prose.Count(changes, "change"), p.Cluster.Name)
		if destroys > 0 {
			x.Lead += fmt.Sprintf(", %d of them destructive", destroys)
		}
		x.Lead = orMore(x.Lead, perhaps) + ". Nothing has been changed yet."
	}
	if t.hasOutlinedCall {
		x.Lead = fmt.Sprintf("This run would change cluster %s. The number of changes is known only during the run. Nothing has been changed yet.", p.Cluster.Name)
	}
	if p.Headline.Text != "" {
		x.Headline = engine.Capitalize(render.Lead(plan)) + "."
	}
	for _, l := range render.Headline(plan) {
		if l.Label == "Will" {
			l.Label = "It will"
		}
		x.Lists = append(x.Lists, l)
	}
	if len(p.Notes) > 0 {
		x.Lists = append(x.Lists, render.Fact{Label: "Warnings", Texts: p.Notes})
	}
	x.add("Cluster", p.Cluster.Name)
	x.add("Members", describeBudget(p.Cluster.Budget))
	x.add("Playbook", strings.TrimSpace(p.Playbook.Name+" "+p.Playbook.Version))
	x.add("Planned by", p.Run.User)
	x.add("Planned at", utc(p.Made))
	if total := p.Outlook(plan).Total; total.Takes > 0 {
		x.add("Expected to take", render.Duration(total))
	}
	for _, a := range f.Approvals {
		if key, err := approval.Verify(f.Hash, a); err != nil {
			x.add("Approval that does not count", err.Error())
		} else {
			x.add("Approved with the SSH key", ssh.FingerprintSHA256(key))
		}
	}
	x.add("Hash of the plan", planfile.ShortHash(f.Hash))
	return x
}

func runTop(r *runs.Record, t *tree) top {
	x := top{Kind: "Run " + r.Identity.ID, Class: "bad", Name: nameOf(r.Playbook.Name, r.Cluster), Next: render.Commands(r)}
	var did render.Deeds
	changes := 0
	for _, s := range t.steps {
		if s.change() == nil || s.place() == engine.InRescue {
			continue
		}
		changes++
		switch {
		case s.Plan == nil || s.Plan.Action == nil:
		case s.Plan.Own && len(r.Overrides) > 0 && !runs.IsHook(s.Address): // its command may not be the planned one
			did.Add(engine.Action{Do: "do task." + shortName(s.Address) + " on", Whom: cmp.Or(s.host(), "localhost")}, true)
		default:
			did.Add(engine.Action{Do: s.Plan.Action.Do, Whom: s.Plan.Action.Whom}, s.Plan.Own)
		}
	}
	hooks := lists.Map(r.LeftHooks, func(h runs.LeftHook) string { return "the after tasks of " + h.String() })
	x.Lists = slices.DeleteFunc([]render.Fact{
		{Label: "It did", Texts: did.Describe()},
		{Label: "Changes that remain", Texts: r.Remains},
		{Label: "Not finished", Texts: hooks},
		{Label: "Accepted by the operator", Texts: r.Overrides},
	}, func(f render.Fact) bool { return len(f.Texts) == 0 })
	worked := timeWorked(r)
	made := "made " + prose.Count(changes, "change")
	if changes == 0 {
		made = "changed nothing"
	}
	at := ""
	if f := r.Failure; f != nil {
		x.Why = f.Message
		if at = f.Address; at != "" {
			at = " at " + at
		}
		at += prose.OnHost(f.Host)
	}
	on := " on cluster " + r.Cluster
	switch r.State {
	case runs.RunOK:
		x.Class, x.State = "good", "succeeded"
		x.Lead = fmt.Sprintf("%s %s%s, and succeeded after %s.%s", r.Playbook.Name, made, on, span(worked), resumed(r))
	case runs.RunGoing:
		x.Class, x.State = "busy", "running"
		x.Lead = fmt.Sprintf("%s was running%s when this page was made. It had %s.", r.Playbook.Name, on, made)
	case runs.RunAborted:
		x.State = "aborted"
		x.Lead = fmt.Sprintf("%s was aborted%s, and cannot be continued.", r.Playbook.Name, on)
		if len(r.Remains)+len(r.LeftHooks) > 0 {
			x.Lead += " Some of its changes were not undone: see below."
		}
	case runs.RunRefused:
		x.State = "refused"
		x.Lead = fmt.Sprintf("%s was stopped%s by a safety rule or a difference from its plan%s.", r.Playbook.Name, on, at)
	case runs.RunUnknown:
		x.State = "result unknown"
		x.Lead = fmt.Sprintf("%s stopped%s%s. It is not known whether that task took effect.", r.Playbook.Name, on, at)
	case runs.RunNotBegun:
		x.State, x.Name = "not started", r.Identity.ID
		x.Lead = "The process of this run died before it did anything."
		return x
	default:
		x.State = string(r.State)
		x.Lead = fmt.Sprintf("%s %s%s%s after %s. Before, it had %s.", r.Playbook.Name, stopped(r.State), on, at, span(worked), made)
	}
	x.add("Cluster", r.Cluster)
	if n := len(r.Budgets); n > 0 {
		x.add("Members at the end", describeBudget(r.Budgets[n-1].Budget))
	}
	switch {
	case r.Exposed > 0:
		x.add("Tolerated no failure", "for "+span(r.Exposed))
	case len(r.Budgets) > 0:
		x.add("Tolerated no failure", "never")
	}
	x.add("Playbook", strings.TrimSpace(r.Playbook.Name+" "+r.Playbook.Version))
	x.add("Run by", prose.List(usersOf(r)))
	x.add("Started", utc(r.Started))
	x.add("Last record", utc(r.Ended))
	for _, a := range r.Approvals {
		if a.By == "" { // the inventory does not say whose keys count
			x.add("Approved with the SSH key", a.Key)
			continue
		}
		x.add("Approved by", a.By+" ("+a.Key+")")
	}
	if len(r.Approvals) == 0 && r.PlanHash != "" {
		x.add("Approved by", "no approval was required")
	}
	x.add("Hash of the plan", planfile.ShortHash(r.PlanHash))
	return x
}

// timeWorked returns how long the run took, without the pauses between its processes.
func timeWorked(r *runs.Record) (sum time.Duration) {
	for _, p := range r.Processes {
		sum += p.Ended.Sub(p.At)
	}
	return sum
}

// resumed says how often the run was resumed before it ended well.
func resumed(r *runs.Record) string {
	n := len(r.Processes) - 1
	switch {
	case n > 0 && len(r.Overrides) > 0:
		return fmt.Sprintf(" It was resumed %s, and the operator accepted %s: see below.", times(n), prose.Count(len(r.Overrides), "difference"))
	case n > 0:
		return fmt.Sprintf(" It was resumed %s.", times(n))
	}
	return ""
}

func stopped(s runs.RunState) string {
	if s == runs.RunStopped {
		return "was interrupted"
	}
	return "failed"
}

// add adds a row, unless its value is empty.
func (x *top) add(name, value string) {
	if value != "" {
		x.Facts = append(x.Facts, planfile.Detail{Name: name, Value: value})
	}
}

func nameOf(playbook, cluster string) string {
	if cluster == "" {
		return playbook
	}
	return playbook + " on cluster " + cluster
}

func usersOf(r *runs.Record) []string {
	var users []string
	for _, p := range r.Processes {
		users = lists.AppendNew(users, p.User)
	}
	return users
}
