package hooks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/event"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The pair of a member ends only while that member serves clients. The callers of this file hold Runner.mu.

// listMemberPairs returns the open pairs of members that this process could end.
func (r *Runner) listMemberPairs(wanted func(history.HookLine) bool) []history.HookLine {
	return lists.Filter(r.listPairs().ListOpen(), func(l history.HookLine) bool {
		return l.Host != "" && r.findHook(l) != nil && wanted(l)
	})
}

// endServed ends those of the wanted pairs whose members serve clients now.
func (r *Runner) endServed(ctx context.Context, wanted func(history.HookLine) bool) (err error) {
	pairs := r.listMemberPairs(wanted)
	if len(pairs) == 0 {
		return nil
	}
	c := r.run.Survey(ctx)
	for _, l := range pairs {
		progress := r.progressOf(l)
		switch {
		case ctx.Err() != nil:
		case !r.servesClients(&c, l.Host):
			progress.unserved = describeUnserved(&c, l.Host)
		default:
			progress.unserved = ""
			r.run.AwaitDependents(ctx, l.Host)
			err = cmp.Or(err, r.endPair(ctx, l, string(history.RunGoing)))
		}
	}
	return err
}

// servesClients reports whether a voter on the host serves, and not only where a restore keeps it from them.
func (r *Runner) servesClients(c *world.Cluster, host string) bool {
	if !c.Known || !evaluate.HasHealthyVoter(c, host) {
		return false
	}
	at := c.OnHost(host).Endpoint
	spec, _ := evaluate.FindHost(r.process.Program, host)
	isElsewhere := readState(r, func(s *history.State) bool { return slices.Contains(s.Elsewhere, at) })
	return !isElsewhere || slices.Contains(spec.Member.ClientURLs, at)
}

// describeUnserved says why the member on a host serves no clients.
func describeUnserved(c *world.Cluster, host string) string {
	switch m := c.OnHost(host); {
	case !c.Known:
		return "the cluster does not answer"
	case m == nil:
		return "the host has no member"
	case m.Learner:
		return "the member is a learner"
	}
	return "the member does not serve clients"
}

// servesWithin is how long the end of a process waits for a member that it has started. A playbook that
// needs more has to wait itself.
const servesWithin = 15 * time.Second

// awaitStarted waits a while for the members of open pairs that this process has started.
func (r *Runner) awaitStarted(ctx context.Context) {
	pairs := r.listMemberPairs(func(l history.HookLine) bool { return r.run.LeftAs(l.Host) == Started })
	for until := time.Now().Add(servesWithin); len(pairs) > 0 && time.Now().Before(until); {
		c := r.run.Survey(ctx)
		pairs = slices.DeleteFunc(pairs, func(l history.HookLine) bool { return r.servesClients(&c, l.Host) })
		if len(pairs) > 0 && !engine.Sleep(ctx, 200*time.Millisecond) {
			return
		}
	}
}

// dropRemoved closes the pairs of hosts that have no member any more.
func (r *Runner) dropRemoved(ctx context.Context) error {
	pairs := r.listMemberPairs(func(history.HookLine) bool { return true })
	if len(pairs) == 0 {
		return nil
	}
	c := r.run.Survey(ctx)
	if _, agreed := history.SeenMembers(&c); !agreed {
		return nil
	}
	for _, l := range pairs {
		if c.OnHost(l.Host) != nil {
			continue
		}
		if l.Owes { // first, since no later process would say it
			r.run.Emit(event.Event{Kind: event.Finding, Host: l.Host, Message: fmt.Sprintf("%s is no longer a member, so the after tasks of hook %q are not run for it.", l.Host, l.Hook)})
		}
		if err := r.dropPair(l, "the host has no member"); err != nil {
			return err
		}
	}
	return nil
}
