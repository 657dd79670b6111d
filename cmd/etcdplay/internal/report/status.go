package report

import (
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// approvalText describes an approval on one line.
func approvalText(v runs.Approval) string {
	if v.By == "" {
		return "with the key " + v.Key
	}
	return "by " + v.By + ", key " + v.Key
}

// Status returns the state of a run, and what to do next.
func Status(r *runs.Record) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Run %s: %s\n\n", r.Identity.ID, r.State)
	fmt.Fprintf(&b, "  playbook  %s (%s)\n", strings.TrimSpace(r.Playbook.Name+" "+r.Playbook.Version), r.Playbook.File)
	fmt.Fprintf(&b, "  cluster   %s\n", r.Cluster)
	if r.Fleet != "" {
		fmt.Fprintf(&b, "  fleet     %s\n", r.Fleet)
	}
	fmt.Fprintf(&b, "  started   %s by %s\n", Time(r.Started), beganBy(r))
	if r.PlanHash != "" {
		fmt.Fprintf(&b, "  plan      %s\n", planText(r))
	}
	label := "approved"
	for _, v := range r.Approvals {
		fmt.Fprintf(&b, "  %-9s %s\n", label, approvalText(v))
		label = ""
	}
	last := "last seen"
	if r.State == runs.RunOK || r.State == runs.RunAborted {
		last = "ended"
	}
	fmt.Fprintf(&b, "  %-9s %s, after %s\n", last, Time(r.Ended), render.Span(r.Ended.Sub(r.Started)))
	fmt.Fprintf(&b, "  tasks     %d finished", len(r.Tasks))
	if r.Phase != "" && r.State != runs.RunOK {
		fmt.Fprintf(&b, ", in phase %s", r.Phase)
	}
	b.WriteString("\n")
	if o := r.Open; o != nil {
		fmt.Fprintf(&b, "  open      %s%s: started, its result is not recorded\n", o.Address, prose.OnHost(o.Host))
	}
	if f := r.Failure; f != nil {
		fmt.Fprintf(&b, "  stopped   %s\n", strings.TrimPrefix(f.Address+prose.OnHost(f.Host)+": "+f.Message, ": "))
	}
	if r.TakenOverBy != nil {
		fmt.Fprintf(&b, "  takeover  the run %s\n", r.TakenOverBy)
	}
	if r.Exposed > 0 {
		fmt.Fprintf(&b, "  exposed   for %s the cluster could not tolerate a failure\n", render.Span(r.Exposed))
	}
	if r.NoQuorum > 0 {
		fmt.Fprintf(&b, "            for %s of that it had no quorum\n", render.Span(r.NoQuorum))
	}
	for _, h := range r.LeftHooks {
		fmt.Fprintf(&b, "  left      the after tasks of %s\n", h)
	}
	b.WriteString(contactsText(r.Contacts))
	for _, o := range r.Overrides {
		fmt.Fprintf(&b, "  override  %s\n", o)
	}
	fmt.Fprintf(&b, "  directory %s\n", r.Dir)
	if next := whatNext(r); next != "" {
		b.WriteString("\n" + next + "\n")
	}
	return b.String()
}

// beganBy returns who began the run.
func beganBy(r *runs.Record) string {
	if len(r.Processes) > 0 {
		return r.Processes[0].User
	}
	return r.Identity.User
}

// planText describes the plan of a run. Who planned it is said if that was not at the same time.
func planText(r *runs.Record) string {
	text := planfile.ShortHash(r.PlanHash)
	if r.Started.Sub(r.Identity.StartedAt) > time.Hour || beganBy(r) != r.Identity.User {
		text += ", made " + Time(r.Identity.StartedAt) + " by " + r.Identity.User
	}
	return text
}

// mostContacts is how many hosts the status of a run lists.
const mostContacts = 10

func contactsText(contacts []runs.Contact) string {
	var b strings.Builder
	label := "hosts"
	for i, c := range contacts {
		text := contactText(c)
		if i == mostContacts {
			text = fmt.Sprintf("and %d more, see --json", len(contacts)-i)
		}
		fmt.Fprintf(&b, "  %-9s %s\n", label, text)
		if label = ""; i == mostContacts {
			break
		}
	}
	return b.String()
}

// contactText describes a machine that the run connected to, on one line.
func contactText(c runs.Contact) string {
	text := c.Host
	switch {
	case text == "":
		text = c.Address + ", a jump host"
	case c.Address != "":
		text += " at " + c.Address
	}
	if c.Key != "" {
		text += ", key " + c.Key
	}
	if c.Epoch > 0 {
		text += fmt.Sprintf(", epoch %d", c.Epoch)
	}
	return text
}

// whatNext returns the commands that continue or close the run, or why there are none.
func whatNext(r *runs.Record) string {
	switch r.State {
	case runs.RunGoing:
		return "It is running now."
	case runs.RunNotBegun:
		return "Its process died before it did anything. There is nothing to continue."
	case runs.RunUnreadable:
		return "Its run journal is damaged: " + r.Dir
	}
	if err := r.RefuseCopy(); err != nil {
		return exit.Sentence(err)
	}
	lines := lists.Map(render.Commands(r), func(c render.Command) string { return c.For + ": " + c.Text })
	return strings.Join(lines, "\n")
}
