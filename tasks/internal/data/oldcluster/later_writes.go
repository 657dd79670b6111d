package oldcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/gocty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// A confirmation covers what clients write until the process that got it ends. A later process compares each WAL with
// the last reading of that time, so it also finds the writes of members that have served and are stopped again.

// Position is the place of an entry in a WAL.
type Position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// IsAfter orders positions as raft does.
func (p Position) IsAfter(other Position) bool {
	return p.Term > other.Term || (p.Term == other.Term && p.Index > other.Index)
}

// WritesRequest is the request of the verb data-dir-later-writes, which answers with a number.
type WritesRequest struct {
	WALDir string              `json:"wal_dir"`
	After  map[string]Position `json:"after"` // by cluster ID; all writes of any other cluster count
	// Within is how long ago the confirmation ended. A WAL that is older has no later writes. Unlike a time of day,
	// this does not need the clocks of two machines to agree.
	Within time.Duration `json:"within_ns"`
}

// Consent is what the last confirmation of an interrupted run covers.
type Consent struct {
	until  time.Time
	ends   map[string]Position // of the longest WAL that was read until then, by cluster ID
	unread error               // of the run journal

	// isOutgrown says that the operator has confirmed a number, and that the same process then found further writes.
	isOutgrown bool
}

// ReadConsent returns nil if the operator has yet to confirm the loss, or has confirmed it in this process.
func ReadConsent(l engine.Look) *Consent {
	if l.StateDir == "" || l.RunID == "" {
		return nil
	}
	r, err := runs.OpenRun(l.StateDir, l.RunID)
	switch {
	case errors.Is(err, runs.ErrInput): // the run has not begun
		return nil
	case err != nil:
		return &Consent{until: l.Began, unread: err}
	}
	return findConsent(r, !l.Began.IsZero())
}

// findConsent is ReadConsent for a record. isRunning says that its last process is this one.
func findConsent(r *runs.Record, isRunning bool) *Consent {
	answer := findLastAnswer(r)
	if !answer.Yes {
		return nil
	}
	begun := lists.Count(r.Processes, func(p runs.Process) bool { return !p.At.After(answer.At) })
	begun = max(begun, 1) // the clock may have been set back
	if isRunning && begun == len(r.Processes) {
		return nil
	}
	ended := r.Processes[begun-1].Ended
	ends, _ := findEnds(r, ended)
	counted, countedAt := findEnds(r, answer.At)
	if countedAnswer.MatchString(answer.Answer) && hasGrown(counted, ends) {
		return &Consent{until: countedAt, ends: counted, isOutgrown: true}
	}
	return &Consent{until: ended, ends: ends}
}

// countedAnswer matches the confirmations that cover only the writes that were counted before the question.
var countedAnswer = lazyregexp.New(`^(lose \d+ revisions|use the salvaged data)`)

// findEnds returns the end of the longest WAL of each cluster that a run had read by a time, and when it last read one.
func findEnds(r *runs.Record, until time.Time) (ends map[string]Position, last time.Time) {
	ends = map[string]Position{}
	for _, t := range r.History {
		cluster, end, hasReadWAL := findEnd(t.Results)
		if !hasReadWAL || t.At.After(until) {
			continue
		}
		last = t.At
		if end.IsAfter(ends[cluster]) {
			ends[cluster] = end
		}
	}
	return ends, last
}

func hasGrown(before, after map[string]Position) bool {
	for cluster, end := range before {
		if after[cluster].IsAfter(end) {
			return true
		}
	}
	return false
}

// findLastAnswer returns the last answer that has accepted a loss; zero if there is none.
func findLastAnswer(r *runs.Record) runs.Answer {
	for _, a := range slices.Backward(r.Answers) {
		if acceptsLoss(a) {
			return a
		}
	}
	return runs.Answer{}
}

// HasConfirmedLaterWrites reports whether the run's last confirmation is the one that FindLaterWrites asks for.
func HasConfirmedLaterWrites(l engine.Look) bool {
	if l.StateDir == "" || l.RunID == "" {
		return false
	}
	r, err := runs.OpenRun(l.StateDir, l.RunID)
	if err != nil { // ReadConsent reports a run journal that cannot be read
		return false
	}
	since, hasPrefix := strings.CutPrefix(findLastAnswer(r).Answer, runs.LaterWritesPrefix)
	_, err = time.Parse(time.RFC3339, since)
	return hasPrefix && err == nil
}

// preliminaries begin the confirmations that come before the one about lost writes. Any other answer counts, since a
// site's playbook may have a text of its own.
var preliminaries = []string{"use backup ", "use revision ", "replace cluster ", "restore with http", v2data.Confirmation, accounts.CloseText, accounts.OpenText}

func acceptsLoss(a runs.Answer) bool {
	return a.Yes && !slices.ContainsFunc(preliminaries, func(text string) bool { return strings.HasPrefix(a.Answer, text) })
}

// findEnd returns the end of the WAL from the results of a task that has read one.
func findEnd(results cty.Value) (cluster string, end Position, ok bool) {
	if results == cty.NilVal || results.IsNull() || !results.Type().IsObjectType() {
		return "", end, false
	}
	plain, _ := results.UnmarkDeep()
	read := func(name string, into any) bool {
		return plain.Type().HasAttribute(name) && gocty.FromCtyValue(plain.GetAttr(name), into) == nil
	}
	ok = read("cluster_id", &cluster) && read("term", &end.Term) && read("index", &end.Index)
	return cluster, end, ok
}

// hostWrites is the number of later writes on a host, or why it is not known.
type hostWrites struct {
	host  string
	count int
	err   error
}

// FindLaterWrites returns the writes on these hosts that the confirmation does not cover.
func (c *Consent) FindLaterWrites(ctx context.Context, l engine.Look, hosts []string) engine.Loss {
	if c.unread != nil {
		return c.describe([]hostWrites{{host: "this machine", err: c.unread}}, l.RunID)
	}
	found := lists.MapParallel(hosts, func(host string) hostWrites {
		count, err := askHost[int](ctx, l, host, "data-dir-later-writes", func(dirs rawformat.Dirs) any {
			return WritesRequest{WALDir: dirs.WAL, After: c.ends, Within: time.Since(c.until)}
		})
		return hostWrites{host, count, err}
	})
	return c.describe(found, l.RunID)
}

func (c *Consent) describe(found []hostWrites, run string) engine.Loss {
	var most int
	var unread []string
	for _, h := range found {
		most = max(most, h.count)
		if h.err != nil && !errors.Is(h.err, conn.ErrUnreachable) { // Q12 refuses the task while a host is unreachable
			unread = append(unread, h.host+": "+prose.OneLine(h.err.Error()))
		}
	}
	what, detail := "up to "+prose.Count(most, "write"), "The members have accepted writes that the earlier confirmation does not cover."
	switch {
	case len(unread) > 0:
		what, detail = "any writes", fmt.Sprintf("These writes cannot be counted (%s).", strings.Join(unread, "; "))
	case most == 0:
		return engine.Loss{}
	}
	since := " since the run was interrupted"
	if c.isOutgrown {
		since = " since the loss was counted"
	}
	return engine.Loss{
		What:   what + since,
		Detail: detail + " To keep them, close the run with " + advice.Inline("abort", run) + ".",
		// The text has no number, which would be out of date before a script could repeat it.
		Typed: runs.LaterWritesPrefix + c.until.UTC().Format(time.RFC3339),
	}
}
