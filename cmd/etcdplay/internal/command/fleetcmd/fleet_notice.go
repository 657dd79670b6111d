package fleetcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/notify"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// readShared returns fleet.Inputs.Shared.
func readShared(whole *site.WholeInventory) fleet.Files {
	if whole.Shared() == nil || len(whole.Shared().Notices) == 0 {
		return nil
	}
	return fleet.Files{whole.Main.Path: whole.Shared().Excerpt("*")} // which is the name of no cluster
}

// sendNoticeOfJob sends the notice that a worker was given.
func (p *fleets) sendNoticeOfJob() error {
	spec := p.job.Spec
	spec.Dir = "" // the worker has chosen the working folder
	return p.sendNotice(spec, p.job.Files, *p.job.Notice)
}

// notifyOrWarn sends a notice from this process, and warns if it is not delivered.
func (p *fleets) notifyOrWarn(spec fleet.Spec, shared fleet.Files, n fleet.Notice) {
	if err := p.sendNotice(spec, shared, n); err != nil {
		p.ui.Findings(engine.Diagnostics{{Severity: engine.Warning, Summary: "Notification not delivered", Detail: exit.Sentence(err)}}, nil)
	}
}

// sendNotice sends a notice to the notify blocks of the shared file, if there is one, and waits for that.
func (p *fleets) sendNotice(spec fleet.Spec, shared fleet.Files, n fleet.Notice) error {
	var blocks []engine.Notice
	for path, text := range shared {
		inv, ds := inventory.LoadMain(inventory.Source{Path: site.Locate(spec.Dir, path), Text: text})
		if err := exit.CheckFindings(ds, shared); err != nil {
			return err
		}
		blocks = inv.Notices
	}
	scrub := &runs.Scrubber{}
	for name := range spec.Secrets {
		scrub.Add(p.ui.Site.Env[hcl.EnvPrefix+name])
	}
	sender, problems := notify.New(blocks, func(name string) string { return p.ui.Site.Env[name] }, scrub.String)
	for _, url := range sender.URLs() {
		scrub.Add(url)
	}
	sender.Send(composeNotice(spec, n))
	return errors.Join(append(problems, sender.Wait()...)...)
}

// composeNotice returns the message about a fleet run. Its event is that of a run in the same situation.
func composeNotice(spec fleet.Spec, n fleet.Notice) notify.Message {
	machine, _ := os.Hostname() // without it, the message has the other fields
	m := notify.Message{Event: "failure", Playbook: spec.Name, Machine: machine, User: spec.User, Status: string(n.State), Error: n.Problem}
	what, verb := "", "status"
	switch n.State {
	case fleet.OK:
		m.Event, what, verb = "end", "has succeeded", ""
	case fleet.Aborted:
		m.Event, what, verb = "end", "was closed", ""
	case fleet.Paused:
		m.Event, what, verb = "question", "is paused after its canary", "resume"
	case fleet.Stopped, fleet.Interrupted:
		what = "was " + string(n.State)
	}
	m.Text = fmt.Sprintf("etcdplay: fleet run %s of %s %s: %s.", n.ID, spec.Name, cmp.Or(what, "has failed"), n.Clusters)
	m.Record = render.Record{
		Level: cmp.Or(map[string]string{"failure": "error"}[m.Event], "info"), Message: m.Text, Timestamp: time.Now().UTC(), Type: "fleet", Data: n.Summary,
	}.Line()
	if n.Problem != "" {
		m.Text += "\n" + n.Problem
	}
	if verb != "" {
		m.Next = advice.Command(slices.Concat([]string{"fleet", verb, n.ID}, spec.Flags)...)
		where := ", on " + machine
		if len(spec.Flags) > 0 { // every machine that reaches Temporal will do
			where = ""
		}
		m.Text += fmt.Sprintf("\nNext%s: `%s`", where, m.Next)
	}
	return m
}
