package schedulecmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/notify"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// noticeLimit keeps a failure that comes and goes from flooding a channel: at most count notices are sent in a period.
type noticeLimit struct {
	count  int
	period time.Duration
}

var usualNoticeLimit = noticeLimit{count: 6, period: time.Hour}

// mostWaiting is how many events one notice has. Older ones are only in the log.
const mostWaiting = 10

// recorderNotices sends the events of a recorder in their order. Those above the limit wait, and are sent together, so
// the last notice always has the present state.
type recorderNotices struct {
	mu      sync.Mutex
	waiting []backup.RecordingEvent

	added, finishing, finished chan struct{}
}

func startRecorderNotices(send func([]backup.RecordingEvent), limit noticeLimit) *recorderNotices {
	n := &recorderNotices{added: make(chan struct{}, 1), finishing: make(chan struct{}), finished: make(chan struct{})}
	go n.run(send, limit)
	return n
}

// add returns at once.
func (n *recorderNotices) add(e backup.RecordingEvent) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.waiting = append(n.waiting, e)
	n.waiting = n.waiting[max(0, len(n.waiting)-mostWaiting):]
	select {
	case n.added <- struct{}{}:
	default:
	}
}

// finish sends what waits, whatever the limit says, and returns when that is delivered or given up.
func (n *recorderNotices) finish() {
	close(n.finishing)
	<-n.finished
}

func (n *recorderNotices) run(send func([]backup.RecordingEvent), limit noticeLimit) {
	defer close(n.finished)
	sent := make([]time.Time, limit.count) // the last ones, oldest first
	for isLast := false; !isLast; {
		select {
		case <-n.added:
		case <-n.finishing:
			isLast = true
		}
		select {
		case <-time.After(time.Until(sent[0].Add(limit.period))):
		case <-n.finishing:
		}
		if events := n.take(); len(events) > 0 {
			sent = append(sent[1:], time.Now())
			send(events)
		}
	}
}

func (n *recorderNotices) take() []backup.RecordingEvent {
	n.mu.Lock()
	defer n.mu.Unlock()
	events := n.waiting
	n.waiting = nil
	return events
}

func (r *recorder) sendNotice(events []backup.RecordingEvent) {
	program := r.bound.Program
	if err := sendRecorderNotice(r.ui.Site, program.Notices, r.bound.Scrub, program.Cluster.Name, events); err != nil {
		r.log(backup.RecordingEvent{Text: "a notification was not delivered: " + err.Error(), IsProblem: true})
	}
}

// sendRecorderNotice sends one notice with the events to the blocks that get failures, and waits until it is delivered.
func sendRecorderNotice(s site.Site, notices []engine.Notice, scrub *runs.Scrubber, cluster string, events []backup.RecordingEvent) error {
	sender, problems := notify.New(notices, func(name string) string { return s.Env[name] }, scrub.String)
	for _, url := range sender.URLs() {
		scrub.Add(url)
	}
	lines := strings.Join(lists.Map(events, describeEvent), "\n")
	m := notify.Message{Event: "end", Status: string(runs.OK), Playbook: "record", Cluster: cluster, User: s.User()}
	m.Machine, _ = os.Hostname() // without it, the message has the other fields
	m.Text = fmt.Sprintf("etcdplay: continuous backup of cluster %s, on %s:\n%s", cluster, m.Machine, lines)
	record := render.Record{Level: "info", Message: lines, Timestamp: time.Now().UTC(), Type: "recording"}
	if slices.ContainsFunc(events, func(e backup.RecordingEvent) bool { return e.IsProblem }) {
		record.Level = "error"
		m.Event, m.Status, m.Error, m.Record = "failure", string(runs.Failed), lines, record.Line()
		sender.Send(m)
	} else {
		m.Record = record.Line()
		sender.SendRecovery(m)
	}
	return errors.Join(append(problems, sender.Wait()...)...)
}

// describeEvent returns an event as a sentence on one line.
func describeEvent(e backup.RecordingEvent) string {
	return exit.Sentence(errors.New(strings.ReplaceAll(e.Text, "\n", "; ")))
}
