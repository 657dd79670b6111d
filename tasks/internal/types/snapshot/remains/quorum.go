package remains

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/quorum"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// electionTime returns how long a majority of voters must be without a leader before the
// quorum counts as lost: ten election timeouts. Members that have just started, or have just
// lost their leader, elect one within a few.
func electionTime(l engine.Look) time.Duration {
	return 10*time.Second + 5*etcdunit.Longer(l) // Longer is for two timeouts
}

// awaitQuorumState reads members and hosts until it is known whether there is a quorum. It
// returns an error if this stays unknown, for example because of wrong credentials.
func awaitQuorumState(ctx context.Context, l engine.Look, a clusterArgs) (s observation, err error) {
	if err := etcdclient.CheckCredentials(l.Cluster); err != nil {
		return s, engine.Tag(fmt.Errorf("cannot determine whether the cluster has a quorum: %w", err), conn.ErrRefused)
	}
	for begun := time.Now(); ; {
		surveyed := make(chan world.Cluster, 1)
		go func() { surveyed <- survey.Cluster(ctx, l, oldhosts.EndpointsWithout(l.Cluster, a.Lost)) }()
		s.Hosts, s.Units, err = oldhosts.InspectHosts(ctx, l, a.Lost, true)
		s.Cluster = <-surveyed
		if err != nil {
			return s, err
		}
		for i := range s.Hosts {
			s.Hosts[i].Frozen = s.Hosts[i].Frozen && !a.FrozenMayServe
		}
		if others := s.markOthers(l.Cluster, a); len(others) > 0 {
			s.Cluster = world.Cluster{Why: "all hosts have the data of another cluster, or are lost"}
			if own := oldhosts.EndpointsWithout(l.Cluster, append(others, a.Lost...)); len(own) > 0 {
				s.Cluster = survey.Cluster(ctx, l, own)
			}
		}
		a.markAbsent(ctx, l, s.Cluster.Members)
		s.markStalled(ctx, l, a)
		switch {
		case s.packageError() != nil:
			return s, s.packageError()
		case s.Cluster.Split:
			return s, etcdclient.UnheardError(s.Cluster)
		case s.Cluster.ID != "" && !s.Cluster.Known:
			return s, otherClusterError(l.Cluster, s.Cluster)
		case !s.mayBecomeClear() || time.Since(begun) >= electionTime(l):
			return s, s.unclearError()
		}
		l.Say("waiting for the members to elect a leader")
		if !engine.Sleep(ctx, time.Second) {
			return s, ctx.Err()
		}
		ctx = conn.Afresh(ctx)
	}
}

// otherClusterError names the harmless remedy first: the other cluster may be the one that a colleague has restored.
func otherClusterError(inventory engine.Cluster, seen world.Cluster) error {
	text := seen.Why + ". "
	if inventory.ID != "" {
		text += "If somebody has already restored the cluster, run " + advice.Inline("init", "--update") + " and then " + advice.Inline("check") + ". "
	}
	return errors.New(text + "To stop the other cluster and set its data aside, use --var even_if_other=true")
}

// mayBecomeClear reports whether another observation may say more: members may elect a leader, and an etcd that has
// ended before may end again.
func (s observation) mayBecomeClear() bool {
	restarted := slices.ContainsFunc(s.Units, func(u oldhosts.UnitObservation) bool { return u.Restarted })
	state := s.quorumState()
	return state == world.NoLeader || (state == world.QuorumUnknown && restarted)
}

// markAbsent counts a member as down that has never started or is declared lost, is on none of the hosts that are read,
// and accepts no connection at its peer URLs.
func (a clusterArgs) markAbsent(ctx context.Context, l engine.Look, members []world.Member) {
	for i, m := range members {
		mayBeAbsent := m.Name == "" || (oldcluster.IsNamed(m, a.LostMembers) && m.Standing == world.MayServe)
		if mayBeAbsent && !slices.Contains(l.Cluster.Members, m.Host) && l.Dial != nil {
			if at, _, err := inspect.FindListener(ctx, l.Dial, m.PeerURLs, dialTimeout); at == "" && err == nil {
				members[i].Standing = world.Down
			}
		}
	}
}

// markStalled judges each etcd that runs by its data, if nothing else decides.
func (s observation) markStalled(ctx context.Context, l engine.Look, a clusterArgs) {
	if s.Cluster.Refused || s.quorumState() != world.QuorumUnknown {
		return
	}
	data := lists.Map(s.readOpenData(ctx, l), func(d memberdata.Observation) quorum.OpenData { return d.ForQuorum() })
	quorum.MarkStalled(s.Hosts, data, l.Cluster.PeerURLs, func(members []world.Member) { a.markAbsent(ctx, l, members) })
}

// readOpenData reads, in parallel, the data of each host on which etcd runs. It is zero where that is not possible.
func (s observation) readOpenData(ctx context.Context, l engine.Look) []memberdata.Observation {
	data := make([]memberdata.Observation, len(s.Hosts))
	var wg sync.WaitGroup
	for i, h := range s.Hosts {
		if log := s.Units[i].OpenLog; log != "" {
			wg.Go(func() {
				if r, err := l.At(ctx, h.Host); err == nil {
					data[i], _ = memberdata.ReadOnHost(ctx, r, l.Cluster.On(h.Host).DataDir, log, true)
				}
			})
		}
	}
	wg.Wait()
	return data
}

func (s observation) quorumState() world.QuorumState {
	return quorum.Judge(&s.Cluster, s.Hosts).State
}

// packageError returns an error if etcd runs on a host as a package starts it when it is installed.
// Such an etcd is no member of the cluster, but it may answer at a member's address. A cluster of one
// may be in use like that, and is meant to be if the inventory has its default peer URL.
func (s observation) packageError() error {
	if len(s.Hosts) == 1 && world.AreDefaultURLs(s.Cluster.Inventory[s.Hosts[0].Host]) {
		return nil
	}
	var names []string
	for i, u := range s.Units {
		if u.Unconfigured && (len(s.Hosts) > 1 || s.revision() <= 1) {
			names = append(names, s.Hosts[i].Host)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("etcd on %s is running, but is not configured as a member: installing the package starts it. To stop it and move its data away: %s",
		strings.Join(names, ", "), advice.Run("clear-package", "hosts="+strings.Join(names, ",")))
}

// revision returns the highest revision of the members that answer.
func (s observation) revision() (highest int64) {
	for _, m := range s.Cluster.Members {
		highest = max(highest, m.Revision)
	}
	return highest
}

// unclearError returns an error if it is unknown whether there is a quorum. It returns nil
// if the reason is an unreachable host, or a lost host on which a member answers: these
// are results, and the operator can correct the list of lost hosts.
func (s observation) unclearError() error {
	j := quorum.Judge(&s.Cluster, s.Hosts)
	switch {
	case j.Obstacle == quorum.None:
		return nil
	case j.Obstacle == quorum.LoginRefused:
		return engine.Tag(errors.New(j.Why), conn.ErrRefused)
	case j.Obstacle == quorum.VotersMayServe && s.reportsAll(j.Undecided):
		return nil
	}
	return errors.New(j.Why)
}

// reportsAll reports whether the host of each voter is in the result unreachable or answering.
func (s observation) reportsAll(voters []world.Voter) bool {
	reported := map[string]bool{}
	for _, h := range s.Hosts {
		isGone := h.Dead && h.Answers == ""
		reported[h.Host] = !h.Looked && !isGone
	}
	return !slices.ContainsFunc(voters, func(v world.Voter) bool { return !reported[v.Host] })
}
