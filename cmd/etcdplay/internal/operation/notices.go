package operation

import (
	"cmp"
	"os"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/notify"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// notices sends the notices about one run. A nil *notices sends none.
type notices struct {
	op     *Operation
	sender *notify.Sender
	ended  bool // the notice about the end of the run is on its way
}

// startNotices prepares the notices that the inventory asks for, and warns about those that
// cannot be sent.
func (op *Operation) startNotices() *notices {
	if len(op.Program.Notices) == 0 {
		return nil
	}
	sender, problems := notify.New(op.Program.Notices, func(name string) string { return op.site.Env[name] }, op.Scrub.String)
	for _, url := range sender.URLs() {
		op.Scrub.Add(url)
	}
	op.site.View.Findings(warningsOf("Notifications will not be sent", problems), nil)
	return &notices{op: op, sender: sender}
}

func warningsOf(summary string, problems []error) (ds engine.Diagnostics) {
	for _, err := range problems {
		ds = append(ds, engine.Diagnostic{Severity: engine.Warning, Summary: summary, Detail: exit.Sentence(err)})
	}
	return ds
}

// message returns a message with what is the same for all of a run.
func (n *notices) message(event string) notify.Message {
	machine, _ := os.Hostname() // without it, the message has the other fields
	return notify.Message{
		Event: event, Run: n.op.Identity.ID, Playbook: n.op.Program.Name, Cluster: n.op.Program.Cluster.Name, Machine: machine, User: n.op.site.User(),
	}
}

// send sends a message. Its reader has another shell, so commands in it name the inventory.
func (n *notices) send(m notify.Message) {
	m.Error = site.SelectionOf(n.op.Invocation).Complete(m.Error)
	if o := originOf(n.op.site); o != nil {
		adviseOnHost(&m, o, runs.ChangesCluster(n.op.Program))
	}
	n.sender.Send(m)
}

// sendQuestion reports a question that waits for the operator.
func (n *notices) sendQuestion(q runs.Question) {
	if n == nil {
		return
	}
	m := n.message("question")
	m.Status, m.Task, m.Error = "waiting", q.Address, q.Text
	m.Next = cmp.Or(q.Typed, "yes")
	m.Record = render.Record{Level: "info", Message: q.Text, Timestamp: time.Now().UTC(), Type: "question", Run: m.Run, Task: q.Address}.Line()
	n.send(m)
}

// sendEnd reports the end of the run.
func (n *notices) sendEnd(ev runs.Event) {
	if n == nil || ev.Kind != runs.Summary {
		return
	}
	n.ended = true
	m := n.message(cmp.Or(map[runs.Status]string{runs.OK: "end", runs.UnknownEnd: "unknown"}[ev.Status], "failure"))
	m.Status, m.Record = string(ev.Status), report.EventLine(ev, n.op.Sources)
	if f := ev.Failure; f != nil {
		m.Task, m.Host, m.Error, m.Next = f.Address, f.Host, f.Cause, f.GoOn
	}
	n.send(m)
}

// finish reports a run that could not begin because of failure, unless an operator is there, who
// knows. Then it waits for all notices, and returns warnings about those that were not delivered.
func (n *notices) finish(failure error) engine.Diagnostics {
	if n == nil {
		return nil
	}
	if failure != nil && !n.ended && n.op.site.Ask == nil {
		n.sendNotBegun(failure)
	}
	return warningsOf("Notification not delivered", n.sender.Wait())
}

func (n *notices) sendNotBegun(err error) {
	n.ended = true
	m := n.message("failure")
	m.Status, m.Error, m.Next = string(runs.RunNotBegun), exit.Sentence(err), planCommand(n.op.Invocation)
	if n.op.Abort {
		m.Next = advice.Command("abort", "--dry-run", m.Run)
	} else if n.op.Past != nil {
		m.Next = advice.Command("resume", "--dry-run", m.Run)
	}
	if d := exit.FindRefusal(err); d != nil {
		m.Task, m.Error = d.Task, strings.ReplaceAll(d.Detail, "\n", " ")
	}
	m.Record = render.Record{Level: "error", Message: m.Error, Timestamp: time.Now().UTC(), Type: "summary", Run: m.Run, Status: m.Status}.Line()
	n.send(m)
}

// planCommand returns the command that plans a run again, from any folder.
func planCommand(inv runs.Invocation) string {
	playbook := inv.Playbook
	if _, err := os.Stat(playbook); err == nil { // else it comes with the program
		playbook = site.Locate(inv.Dir, playbook)
	}
	words := append([]string{"plan", playbook}, site.SelectionOf(inv)...)
	for _, path := range inv.VarsFiles {
		words = append(words, "--vars-file", site.Locate(inv.Dir, path))
	}
	for _, v := range inv.Vars {
		words = append(words, "--var", v)
	}
	return advice.Command(words...)
}
