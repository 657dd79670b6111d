package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
)

// samplePause is between two samples of the tolerance.
const samplePause = 20 * time.Millisecond

// Tolerance is how many voters could have failed, in all samples.
type Tolerance struct {
	Samples int
	Least   int
	When    string // the voters in the first sample with the least tolerance
	Sizes   []int  // the numbers of voters, in their order, without repetitions
}

// WatchTolerance counts again and again the voters that serve a linearizable read, until stop is called. Each
// configuration is that of a client of one host, which may get or lose a member meanwhile.
func WatchTolerance(hosts ...clientv3.Config) (stop func() Tolerance, err error) {
	all := &Clients{}
	for _, config := range hosts {
		m, err := newMember(config)
		if err != nil {
			all.close()
			return nil, err
		}
		all.members = append(all.members, m)
	}
	for limit := time.Now().Add(rig.Scale(time.Minute)); ; time.Sleep(samplePause) { // until its own clients are connected
		_, down, ok := all.sample()
		if ok && down == nil {
			break
		}
		if time.Now().After(limit) {
			all.close()
			return nil, fmt.Errorf("the voters do not serve at the beginning: %v", down)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var t Tolerance
	var watching sync.WaitGroup
	watching.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(samplePause) {
			if voters, down, ok := all.sample(); ok {
				t.add(voters, down)
			}
		}
	})
	return sync.OnceValue(func() Tolerance {
		cancel()
		watching.Wait()
		all.close()
		return t
	}), nil
}

func (t *Tolerance) add(voters, down []string) {
	spare := len(voters) - len(down) - (len(voters)/2 + 1)
	if t.Samples++; t.Samples == 1 || spare < t.Least {
		t.Least, t.When = spare, fmt.Sprintf("voters %v, not serving %v", voters, down)
	}
	t.Sizes = slices.Compact(append(t.Sizes, len(voters)))
}

// sample returns the client URLs of the voters, and why some do not serve. ok is false if the members
// have changed meanwhile, or no list could be read.
func (c *Clients) sample() (voters, down []string, ok bool) {
	voters = c.listVoters()
	why := make([]error, len(voters))
	var reads sync.WaitGroup
	for i, url := range voters {
		at := slices.IndexFunc(c.members, func(m *member) bool { return m.client.Endpoints()[0] == url })
		if at < 0 {
			why[i] = errors.New("it has not started")
			continue
		}
		reads.Go(func() { why[i] = c.members[at].read() })
	}
	reads.Wait()
	for i, err := range why {
		// A member applies its promotion a moment after the others, and votes already.
		if err != nil && !strings.Contains(err.Error(), "not supported for learner") {
			down = append(down, voters[i]+": "+err.Error())
		}
	}
	return voters, down, voters != nil && slices.Equal(voters, c.listVoters())
}

// listVoters returns the sorted client URLs of the voters, from a member that is up to date; nil if there is none.
func (c *Clients) listVoters() []string {
	for _, m := range slices.Backward(c.members) {
		if m.read() != nil { // the member list of etcd 3.4 is not linearizable by itself
			continue
		}
		var listed []*etcdserverpb.Member
		err := m.within(func(ctx context.Context) error {
			list, err := m.client.MemberList(ctx)
			if err == nil {
				listed = list.Members
			}
			return err
		})
		if err != nil {
			continue
		}
		var urls []string
		for _, l := range listed {
			if !l.IsLearner {
				urls = append(urls, strings.Join(l.ClientURLs, ","))
			}
		}
		return slices.Sorted(slices.Values(urls))
	}
	return nil
}

// read makes a linearizable read. It fails at once if the member is down.
func (m *member) read() error {
	if !m.connected() {
		m.client.ActiveConnection().Connect()
		return errors.New("it is not connected")
	}
	return m.within(func(ctx context.Context) error {
		_, err := m.client.Get(ctx, "any")
		if errors.Is(err, rpctypes.ErrLeaderChanged) { // as when leadership is handed over
			_, err = m.client.Get(ctx, "any")
		}
		return err
	})
}

// within is loggedIn with the time for one answer.
func (m *member) within(ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	return m.loggedIn(ctx, ask)
}
