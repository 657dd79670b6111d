package lineage

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// Request is the request of the verb data-dir-excerpt, which answers with an Excerpt.
type Request struct {
	rawformat.Dirs
	// First and Last are the indexes of the wanted entries. If Last is 0, the end of the WAL is wanted.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

// Compare compares the data on a host with the WALs of the voters that serve in c, the leader's first. It changes
// nothing. Whatever cannot be read makes the result Unknown.
func Compare(ctx context.Context, l engine.Look, c world.Cluster, host conn.Reader, dirs rawformat.Dirs) Comparison {
	own, err := readExcerpt(ctx, host, Request{Dirs: dirs})
	if err != nil {
		return Comparison{Why: fmt.Sprintf("its WAL could not be read (%v)", err), Unread: err}
	}
	if len(own.Entries) == 0 {
		return unknown("its WAL has no entries to compare")
	}
	first, last := own.Entries[0], own.Entries[len(own.Entries)-1]
	found := unknown("no serving member's WAL could be read")
	var unread error
	for _, voter := range c.Complete() {
		theirs, err := readCommitted(ctx, l, voter, first.Index, last.Index)
		if err != nil {
			unread = err
			continue // any voter will do
		}
		found = compareEntries(own, theirs)
		if found.Relation != Unknown {
			break
		}
	}
	if found.Relation == Unknown && isOfLaterTerm(last, c) {
		found = Comparison{Relation: Diverged, Why: fmt.Sprintf("its WAL has entries of raft term %d, which the cluster has not reached", last.Term)}
	}
	if found.Relation == Unknown {
		found.Unread = unread
	}
	if !own.DatabaseUnread {
		found.Stamp = fmt.Sprint(last, own.Applied, own.Revision)
	}
	return found
}

// isOfLaterTerm reports whether no member of the cluster has reached the term of an entry. A majority has elected the
// leader that wrote the entry, so that majority has since gone back to older data.
func isOfLaterTerm(e Entry, c world.Cluster) bool {
	var term uint64
	for _, m := range c.Members {
		term = max(term, m.Term)
	}
	return term != 0 && e.Term > term
}

// readCommitted returns the committed entries from first to last that a serving voter still has.
func readCommitted(ctx context.Context, l engine.Look, voter world.Member, first, last uint64) ([]Entry, error) {
	r, err := openHost(ctx, l, voter.Host)
	if err != nil {
		return nil, err
	}
	h, err := inspect.Read(ctx, r, l.Cluster.On(voter.Host))
	if err != nil {
		return nil, err
	}
	h.FindDataDir(ctx)
	h.ReadData(ctx)
	if h.DataDir == "" || h.Lost != "" {
		return nil, fmt.Errorf("the files from which %s serves were not found", voter.Label())
	}
	start := h.Next
	if h.Now.ShowsAll() && !h.Now.InContainer() {
		start = h.Now
	}
	theirs, err := readExcerpt(ctx, r, Request{inspect.FindDirs(start, h.DataDir), first, last})
	committed := max(theirs.Commit, voter.Applied)
	return lists.Filter(theirs.Entries, func(e Entry) bool { return e.Index <= committed }), err
}

func readExcerpt(ctx context.Context, r conn.Reader, q Request) (e Excerpt, err error) {
	tool, err := onhost.Find(ctx, r)
	if err != nil {
		return e, err
	}
	err = tool.Ask(ctx, r, "data-dir-excerpt", q, &e)
	return e, err
}
