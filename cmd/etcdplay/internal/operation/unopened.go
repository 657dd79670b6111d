package operation

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/notify"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// ReportUnopened sends a notice about a run or a fleet run that has ended with err before it was planned, as
// for a mistake in its files. It sends none if an operator is there.
func ReportUnopened(s site.Site, playbook string, t site.Target, err error) {
	if s.Ask != nil || errors.Is(err, site.ErrScenario) || errors.Is(err, runs.ErrInterrupted) {
		return
	}
	m := notify.Message{Playbook: playbook, Cluster: t.Cluster, Status: string(runs.RunNotBegun), Error: describeFirstError(err)}
	var notices []engine.Notice
	if o := originOf(s); o != nil {
		notices = o.Notices
		adviseOnHost(&m, o, false)
	} else if path, err := s.FindInventory(&t, playbook); err == nil {
		notices = salvageNotices(path, t.Cluster)
	}
	sendFailure(s, notices, m)
}

// describeFirstError returns one line. It quotes no line of a file, which may have a secret.
func describeFirstError(err error) string {
	for _, d := range exit.Diagnose(err).Findings {
		if d.Severity != engine.Error {
			continue
		}
		text := d.Summary + ": " + prose.OneLine(d.Detail)
		if d.Subject != nil {
			return fmt.Sprintf("%s line %d: %s", d.Subject.File, d.Subject.Start.Line, text)
		}
		return text
	}
	if shown, ok := errors.AsType[*exit.ShownError](err); ok && shown.Cause != nil {
		return shown.Cause.Error()
	}
	return "The input is invalid. The output of the command says where; for a timer, see journalctl."
}

// reportUnopened is ReportUnopened with what Open has got so far.
func (op *Operation) reportUnopened(s site.Site, err error) {
	if op.Binding == nil {
		ReportUnopened(s, op.Playbook, op.Target, err)
	} else if s.Ask == nil && !isWatched(s) {
		s.View.Findings(op.startNotices().finish(err), nil)
	}
}

// ReportKill sends a notice if the service of a timer has ended without a chance to send its own. It is called
// after the service, with the variables that systemd sets for ExecStopPost=.
func ReportKill(s site.Site) {
	o, status := originOf(s), s.Env["EXIT_STATUS"]
	isOwnExit := s.Env["EXIT_CODE"] == "exited" && (len(status) < 3 || status < "200") // from 200 on, systemd could not start it
	if o == nil || isOwnExit || s.Env["SERVICE_RESULT"] == "success" {
		return
	}
	name := o.Job().Name()
	sendFailure(s, o.Notices, notify.Message{
		Playbook: o.Playbook, Cluster: o.Cluster, Status: string(runs.Failed), Next: "journalctl -u " + name,
		Error: fmt.Sprintf("The service %s was terminated from outside, or could not be started: %s.", name, strings.TrimSpace(s.Env["SERVICE_RESULT"]+" "+status)),
	})
}

// sendFailure sends a notice that belongs to no run, and waits until it is delivered.
func sendFailure(s site.Site, notices []engine.Notice, m notify.Message) {
	if isWatched(s) {
		return
	}
	scrub := &runs.Scrubber{}
	sender, problems := notify.New(notices, func(name string) string { return s.Env[name] }, scrub.String)
	for _, url := range sender.URLs() {
		scrub.Add(url)
	}
	m.Event, m.User = "failure", s.User()
	m.Machine, _ = os.Hostname() // without it, the message has the other fields
	m.Record = render.Record{Level: "error", Message: m.Error, Timestamp: time.Now().UTC(), Type: "summary", Status: m.Status}.Line()
	sender.Send(m)
	s.View.Findings(warningsOf("Notification not delivered", append(problems, sender.Wait()...)), nil)
}

// notifyBlock matches a block on one line, or up to the first line that begins with its closing brace.
var notifyBlock = lazyregexp.New(`(?m)^[ \t]*notify[ \t]+"(?:.*\}[ \t\r]*$|(?s:.*?)^[ \t]*\})`)

// salvageNotices returns the notify blocks of an inventory that are valid by themselves, whatever is wrong
// with the rest of it.
func salvageNotices(path, cluster string) (notices []engine.Notice) {
	main, _ := inventory.MainOf(path)
	if main == "" {
		main, _ = inventory.Paths(path)
	}
	for _, file := range []string{main, inventory.ClusterPath(main, cmp.Or(cluster, "."))} {
		text, _ := site.ReadFile(file) // what cannot be read has no blocks
		for _, block := range notifyBlock.FindAllString(string(text), -1) {
			if inv, _ := inventory.LoadMain(inventory.Source{Path: file, Text: []byte("inventory {\nlanguage = 1\n}\n" + block + "\n")}); inv != nil {
				notices = append(notices, inv.Notices...)
			}
		}
	}
	return notices
}
