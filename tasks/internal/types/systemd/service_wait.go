package systemd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// aloneFor is how long a member must run and answer its peers, while too few of them do, before the wait
// for it ends. etcd reads its data before it answers peers, and hosts that are started side by side are
// within this time of each other.
const aloneFor = 5 * time.Second

// peerTimeout limits one question to a peer URL.
const peerTimeout = 2 * time.Second

// awaitService waits until the host's member serves. It ends early, with r.Waits, if more waiting cannot
// help, and with an error if etcd does not stay running.
func (r *serviceResults) awaitService(ctx context.Context, l engine.Look, data world.Data) error {
	begun, host := time.Now(), l.Host.Name()
	var watched startWatch
	var aloneSince time.Time
	l.Say("waiting until the member serves")
	err := engine.Poll(ctx, steadyFor, func(ctx context.Context) (bool, error) {
		u, err := readUnit(ctx, l.Host, l.Cluster.Unit)
		if err == nil {
			err = watched.note(stateOf(u))
		}
		if err != nil {
			aloneSince = time.Time{}
			return false, err
		}
		c := etcdclient.Survey(ctx, l, l.Cluster.Endpoints)
		m := r.findMember(&c, host, data)
		switch {
		case r.Serves:
			stateOf(u).awaitLimit(ctx, l, l.Cluster.Unit)
			return true, nil
		case m != nil && m.Refused:
			r.Waits = m.Why
			return true, nil
		case c.Refused && len(l.Cluster.Members) == 1:
			r.Waits = c.Why
			return true, nil
		}
		if why := whyAlone(ctx, l, &c); why == "" {
			aloneSince = time.Time{}
		} else if aloneSince.IsZero() {
			aloneSince = time.Now()
		} else if time.Since(aloneSince) >= aloneFor {
			r.Waits = why
			return true, nil
		}
		if m != nil {
			return false, fmt.Errorf("its member %s", m.Why)
		}
		return false, errors.New(c.Why)
	})
	if err == nil {
		return nil
	}
	all := func(entries []conn.JournalEntry, _ string) []conn.JournalEntry { return entries }
	return withJournal(ctx, l, l.Cluster.Unit, "did not start serving", begun, all, err)
}

// startWatch follows a unit that was started.
type startWatch struct {
	invocations []string
}

// note returns an error if the unit has no process. The error wraps engine.ErrStop if it will get none, or has
// lost two. An end by systemd's time limit for the start does not count: a member waits for its quorum.
func (w *startWatch) note(s unitState) error {
	if s.Result == "timeout" {
		w.invocations = nil
	}
	if s.Invocation != "" && !slices.Contains(w.invocations, s.Invocation) {
		w.invocations = append(w.invocations, s.Invocation)
	}
	ended := len(w.invocations) - 1
	if s.phase() == looping {
		ended++
	}
	switch {
	case s.phase() == stopped:
		return fmt.Errorf("etcd has exited: %w", engine.ErrStop)
	case ended >= 2:
		return fmt.Errorf("etcd keeps exiting: %w", engine.ErrStop)
	case s.phase() == looping, s.phase() == stopping:
		return errors.New("etcd has exited")
	}
	return nil
}

// whyAlone says that the host's etcd answers its peers, and that too few of them answer it for a quorum; ""
// if that is not so. Where no member has said who the voters are, those of the inventory count.
func whyAlone(ctx context.Context, l engine.Look, c *world.Cluster) string {
	if c.Known && !c.Budget().LacksQuorum() {
		return ""
	}
	members := lists.Filter(c.Members, func(m world.Member) bool { return !m.Learner })
	voters := lists.Map(members, func(m world.Member) []string { return m.PeerURLs })
	if !c.Known {
		voters = lists.Map(l.Cluster.Members, func(name string) []string { return l.Cluster.PeerURLs[name] })
	}
	asked := append([][]string{l.Cluster.PeerURLs[l.Host.Name()]}, voters...)
	answers := lists.MapParallel(asked, func(urls []string) bool {
		return slices.ContainsFunc(urls, func(u string) bool { return answersAt(ctx, l.Host, u) })
	})
	running := len(lists.Without(answers[1:], false))
	if quorum := world.Quorum(len(voters)); answers[0] && running < quorum {
		return fmt.Sprintf("it waits for a quorum: it reaches %d of %d voters, itself included, and needs %d", running, len(voters), quorum)
	}
	return ""
}

// answersAt reports whether a process reacts at a peer URL, as seen from a host. A connection alone proves
// nothing, since the kernel accepts it for a frozen process too. With TLS, the reaction is a refusal.
func answersAt(ctx context.Context, from conn.Reader, peerURL string) bool {
	u, err := url.Parse(peerURL)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	c, err := from.Dial(ctx, u.Host)
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })() // ends the read; a tunnel has no deadlines
	// Any end of the read before the time limit is a reaction.
	_, _ = c.Write([]byte("GET /version HTTP/1.0\r\n\r\n"))
	_, _ = c.Read(make([]byte, 1))
	return ctx.Err() == nil
}
