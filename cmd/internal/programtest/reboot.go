package programtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// sampleOf is how many tests share one reboot in a sample.
const sampleOf = 3

// Reboots reports whether the test with this name ends with a reboot: one in three does, by the seed, and
// each if sample.TakesAll.
func Reboots(name string) bool {
	return sample.TakesAll() || sample.Hash(sample.Seed(), name, "reboot")%sampleOf == 0
}

// ErrNotHealthy is the error of Reboot for a sandbox that has no cluster whose members all serve.
var ErrNotHealthy = errors.New("the cluster is not healthy")

// Reboot switches off the hosts of all members of a healthy cluster, and boots them again. Each
// member has to return by itself: with its ID, its version and its data, in the same cluster.
func Reboot(box *sandbox.Sandbox) error {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(2*time.Minute))
	defer cancel()
	before, err := readMembers(ctx, box)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotHealthy, err)
	}
	for _, act := range []func(context.Context, string) error{box.StopHost, box.StartHost} {
		for _, m := range before {
			err = errors.Join(err, act(ctx, m.host.Name))
		}
	}
	for _, m := range before {
		if err == nil {
			err = m.awaitReturn(ctx, box)
		}
	}
	if err != nil {
		return fmt.Errorf("harm, after a reboot of all members: %w", err)
	}
	return nil
}

// member is what a member that serves says of itself.
type member struct {
	host     sandbox.Host
	learner  bool
	identity string // all that a reboot must not change
	revision int64
}

// readMembers returns the members of the cluster that the first host with a voter belongs to.
func readMembers(ctx context.Context, box *sandbox.Sandbox) ([]member, error) {
	hosts, err := box.List(ctx)
	if err != nil {
		return nil, err
	}
	hosts = slices.DeleteFunc(hosts, func(h sandbox.Status) bool { return !h.On || h.Unit.ActiveState != "active" })
	var listed []*etcdserverpb.Member
	for _, h := range hosts {
		err = ask(ctx, box, h.Host, func(ctx context.Context, c *clientv3.Client) error {
			list, err := c.MemberList(ctx)
			if err == nil {
				listed = list.Members
			}
			return err
		})
		if err == nil {
			break
		}
	}
	if len(listed) == 0 {
		return nil, errors.Join(errors.New("no member answers"), err)
	}
	var all []member
	for _, l := range listed {
		i := slices.IndexFunc(hosts, func(h sandbox.Status) bool { return slices.Contains(l.PeerURLs, h.PeerURL()) })
		if i < 0 {
			return nil, fmt.Errorf("no host runs the member at %v", l.PeerURLs)
		}
		m, err := member{host: hosts[i].Host, learner: l.IsLearner}.read(ctx, box)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// read returns m with what it says now.
func (m member) read(ctx context.Context, box *sandbox.Sandbox) (member, error) {
	err := ask(ctx, box, m.host, func(ctx context.Context, c *clientv3.Client) error {
		count := 0
		if !m.learner { // which answers neither
			if _, err := c.Get(ctx, "any"); err != nil {
				return err
			}
			list, err := c.MemberList(ctx)
			if err != nil {
				return err
			}
			count = len(list.Members)
		}
		s, err := c.Status(ctx, m.host.ClientURL())
		if err == nil {
			m.identity = fmt.Sprintf("member %x of %d in cluster %x with etcd %s", s.Header.MemberId, count, s.Header.ClusterId, s.Version)
			m.revision = s.Header.Revision
		}
		return err
	})
	return m, err
}

// awaitReturn waits until the member is what it was.
func (m member) awaitReturn(ctx context.Context, box *sandbox.Sandbox) error {
	why := ctx.Err()
	for end := time.Now().Add(rig.Scale(time.Minute)); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		now, err := m.read(ctx, box)
		if why = err; err == nil && (now.identity != m.identity || now.revision < m.revision) {
			why = fmt.Errorf("it is %s at revision %d, and was %s at revision %d", now.identity, now.revision, m.identity, m.revision)
		}
		if why == nil {
			return nil
		}
	}
	var log strings.Builder
	if host, err := box.Host(ctx, m.host.Name); err == nil {
		entries, _ := host.Journal(ctx, conn.JournalQuery{Unit: box.Unit(), Lines: 10}) // they only explain
		for _, e := range entries {
			log.WriteString("\n  " + e.Message)
		}
	}
	return fmt.Errorf("%s has not returned: %w%s", m.host.Name, why, log.String())
}

// ask calls f with a client of one host, for a few seconds at most.
func ask(ctx context.Context, box *sandbox.Sandbox, h sandbox.Host, f func(context.Context, *clientv3.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	config, err := ClientConfig(box, []string{h.ClientURL()})
	if err != nil {
		return err
	}
	config.Context = ctx
	c, err := clientv3.New(config)
	if err != nil {
		return err
	}
	defer c.Close()
	return f(ctx, c)
}
