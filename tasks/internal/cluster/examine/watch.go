package examine

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/format/etcdlog"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// A member answers no client until it has caught up. So its progress is read from its host and from the leader.

// sampleTimeout limits the reading of one host. A transfer may fill its link.
const sampleTimeout = 15 * time.Second

// WatchMembers returns the engine.Watcher of a task that waits until members serve and have caught up. They are named
// by their IDs or by their hosts. No name means all members.
func WatchMembers(r etcdclient.Reach, names ...string) engine.Watcher {
	w := &membersWatch{reach: r, names: names, watched: map[string]*watchedMember{}}
	return w.look
}

type membersWatch struct {
	reach    etcdclient.Reach
	names    []string
	watched  map[string]*watchedMember // by host, or by ID without one
	advances int64                     // of the whole run, at the last look
}

// runAdvances counts the advances that all tasks of a run have seen.
type runAdvances struct{ atomic.Int64 }

type watchedMember struct {
	world.Member
	tracker progress.Tracker
	pid     int
}

func (w *membersWatch) look(ctx context.Context, l engine.Look) (all engine.Headway) {
	acc, err := etcdclient.New(l, w.reach)
	if err != nil {
		return all // the task reports it
	}
	c := acc.SurveyWithRetries(ctx, 1, 1)
	awaited := w.listAwaited(l, &c)
	if len(awaited) == 0 || c.Refused { // a member that refuses a login has loaded its data
		return all
	}
	leader := readLeaderView(ctx, acc, &c)
	for _, seen := range lists.MapParallel(awaited, func(m *watchedMember) engine.Headway { return m.look(ctx, l, leader) }) {
		hasAdvanced := all.Advanced || seen.Advanced
		if all.Text == "" { // the first member with a text is shown
			all = seen
		}
		all.Advanced = hasAdvanced
	}
	counter := memo.Shared[runAdvances](l.Kept)
	if all.Advanced {
		counter.Add(1)
	}
	// Without a quorum, a member also waits for those that the other rounds of its task have started.
	before := w.advances
	w.advances = counter.Load()
	all.Advanced = all.Advanced || (c.Leader == "" && w.advances > before)
	return all
}

// listAwaited returns the members that are not ready. If none answers, the inventory's hosts stand for them.
func (w *membersWatch) listAwaited(l engine.Look, c *world.Cluster) (awaited []*watchedMember) {
	members := c.Members
	if len(members) == 0 {
		hosts := lists.Filter(lists.Union(l.Cluster.Members, w.names), func(name string) bool { return l.Cluster.PeerURLs[name] != nil })
		members = lists.Map(hosts, func(host string) world.Member { return world.Member{Host: host} })
	}
	for _, m := range members {
		isCalled := func(name string) bool { return m.Host == name || m.ID == memberlist.CanonicalID(name) }
		isNamed := len(w.names) == 0 || slices.ContainsFunc(w.names, isCalled)
		if !isNamed || m.Refused || m.CaughtUp().Holds {
			continue
		}
		key := cmp.Or(m.Host, m.ID)
		w.watched[key] = cmp.Or(w.watched[key], &watchedMember{})
		w.watched[key].Member = m
		awaited = lists.AppendNew(awaited, w.watched[key])
	}
	return awaited
}

func (m *watchedMember) look(ctx context.Context, l engine.Look, leader leaderView) engine.Headway {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	sent := leader.Progress[m.ID]
	sample := progress.Sample{
		LeaderSize: leader.size, Committed: leader.Commit,
		IsSentSnapshot: sent.State == "StateSnapshot", Received: sent.Match, Applied: int64(m.Applied),
	}
	setup := l.Cluster.On(m.Host)
	host, unreachable := l.At(ctx, m.Host)
	if unreachable == nil {
		sample.Process = m.readProcess(ctx, host, setup)
	}
	sample.At = time.Now()
	seen := m.tracker.Note(sample)
	if seen.Text != "" {
		seen.Text = m.Label() + " " + seen.Text
	}
	if unreachable == nil && seen.Remedy != "" && m.tracker.HasFailedTransfer() {
		seen.Remedy = quoteFailedTransfer(ctx, host, setup.Unit) + seen.Remedy
	}
	return seen
}

// readProcess returns zero if no etcd is seen. It ignores errors, since a reading that is missing shows no progress.
func (m *watchedMember) readProcess(ctx context.Context, host conn.Reader, setup engine.Cluster) proc.Work {
	if m.pid == 0 {
		unit, _ := host.Unit(ctx, setup.Unit)
		running, _ := proc.List(ctx, host)
		own := lists.Find(running.Processes, func(p proc.Process) bool { return p.BelongsTo(unit) || p.DataDir() == setup.DataDir })
		if own == nil {
			return proc.Work{}
		}
		m.pid = own.PID
	}
	work, _ := proc.ReadWork(ctx, host, m.pid)
	m.pid = work.PID
	return work
}

// quoteFailedTransfer returns a sentence with etcd's own reason why it has lost a snapshot; "" if it has logged none.
func quoteFailedTransfer(ctx context.Context, host conn.Reader, unit string) string {
	entries, _ := host.Journal(ctx, conn.JournalQuery{Unit: unit, Lines: etcdlog.SearchedLines}) // the quote is optional
	for _, e := range slices.Backward(entries) {
		if strings.Contains(e.Message, "failed to save") && strings.Contains(e.Message, "snapshot") {
			return "Its log says: " + etcdlog.Parse(e).Text() + ". "
		}
	}
	return ""
}

// leaderView is what the leader has, and how much of it each member has received. It is zero without a leader.
type leaderView struct {
	size     int64
	Commit   int64
	Progress map[string]struct { // by member ID
		Match int64
		State string
	}
}

// readLeaderView asks for the status of raft, which etcd publishes at /debug/vars. Progress stays empty if the leader
// serves no HTTP at its client URL.
func readLeaderView(ctx context.Context, acc *etcdclient.Cluster, c *world.Cluster) leaderView {
	leader := c.Member(c.Leader)
	if leader == nil || leader.Endpoint == "" {
		return leaderView{}
	}
	page := struct {
		Status leaderView `json:"raft.status"`
	}{leaderView{size: leader.Size, Commit: int64(leader.Applied)}}
	ctx, cancel := context.WithTimeout(ctx, acc.ReadTimeout)
	defer cancel()
	response, err := acc.Get(ctx, strings.TrimSuffix(leader.Endpoint, "/")+"/debug/vars")
	if err == nil {
		defer response.Body.Close()
		_ = json.NewDecoder(response.Body).Decode(&page) // else the survey's figures stay
	}
	return page.Status
}
