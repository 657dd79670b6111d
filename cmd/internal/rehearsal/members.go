package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Dial connects to one member of a sandbox. It may take seconds, and fail if none runs there.
type Dial func(s *sandbox.Sandbox, endpoint string) (*clientv3.Client, error)

// member is a member that runs on a host of a sandbox.
type member struct {
	host, url       string
	leader, learner bool
}

// answerPatience is how long a member that runs may take to answer.
const answerPatience = 2 * time.Second

// observe returns the members that answer, and how many voters the cluster has.
func (dial Dial) observe(ctx context.Context, s *sandbox.Sandbox) (up []member, voters int) {
	ctx, cancel := context.WithTimeout(ctx, answerPatience)
	defer cancel()
	var asking sync.WaitGroup
	var mu sync.Mutex
	for _, h := range s.Hosts() {
		asking.Go(func() {
			m, n, err := dial.ask(ctx, s, h)
			if err != nil {
				return // no member runs there
			}
			mu.Lock()
			defer mu.Unlock()
			up, voters = append(up, m), max(voters, n)
		})
	}
	asking.Wait()
	slices.SortFunc(up, func(a, b member) int { return strings.Compare(a.host, b.host) })
	return up, voters
}

func (dial Dial) ask(ctx context.Context, s *sandbox.Sandbox, h sandbox.Host) (m member, voters int, err error) {
	c, err := dial(s, h.ClientURL())
	if err != nil {
		return m, 0, err
	}
	// Nothing is left to be sent.
	defer c.Close()
	status, err := c.Status(ctx, h.ClientURL())
	if err != nil {
		return m, 0, err
	}
	m = member{host: h.Name, url: h.ClientURL(), leader: status.Leader == status.Header.MemberId, learner: status.IsLearner}
	if m.learner { // it does not tell the others
		return m, 0, nil
	}
	list, err := c.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return m, 0, err
	}
	for _, x := range list.Members {
		if !x.IsLearner {
			voters++
		}
	}
	return m, voters, nil
}

// chooseVictim returns the member whose end hurts most while a quorum remains; nil if the cluster can
// lose none. That is the leader, then the one on the host of the task, then any. One that has no
// vote can always be lost. stopping is set if the interrupted task stops the member on host.
func chooseVictim(up []member, voters int, host string, stopping bool) *member {
	healthy := lists.Count(up, func(m member) bool { return !m.learner && !(stopping && m.host == host) })
	var best *member
	rank := 0
	for i, m := range up {
		left := healthy
		if !m.learner && !(stopping && m.host == host) {
			left--
		}
		if !m.learner && left < world.Quorum(voters) {
			continue
		}
		r := 1
		switch {
		case m.leader:
			r = 4
		case m.host == host:
			r = 3
		case !m.learner:
			r = 2
		}
		if r > rank {
			best, rank = &up[i], r
		}
	}
	return best
}

// Voters returns how many voters of a sandbox's cluster answer.
func (dial Dial) Voters(ctx context.Context, s *sandbox.Sandbox) int {
	up, _ := dial.observe(ctx, s)
	return len(votersOf(up))
}

func votersOf(up []member) []member {
	return slices.DeleteFunc(slices.Clone(up), func(m member) bool { return m.learner })
}

// waitHealthy waits until so many voters answer and the cluster accepts a write.
func (dial Dial) waitHealthy(ctx context.Context, s *sandbox.Sandbox, voters int) error {
	for {
		err := dial.checkHealth(ctx, s, voters)
		if err == nil || ctx.Err() != nil {
			return err
		}
		engine.Sleep(ctx, 250*time.Millisecond)
	}
}

func (dial Dial) checkHealth(ctx context.Context, s *sandbox.Sandbox, voters int) error {
	up, _ := dial.observe(ctx, s)
	if up = votersOf(up); len(up) == 0 || len(up) < voters {
		return fmt.Errorf("%d of %d members answer", len(up), voters)
	}
	c, err := dial(s, up[0].url)
	if err != nil {
		return err
	}
	// Nothing is left to be sent.
	defer c.Close()
	if !tryWrite(ctx, c) {
		return errors.New("the cluster accepts no writes")
	}
	return nil
}
