package killtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// powerCut is a cluster whose hosts all lose power under writers, and of which a minority boots again.
type powerCut struct {
	*scenario
	left, lost   []string
	acknowledged []string
	clusterID    uint64
	revision     int64 // the highest that a client has seen
}

// The recovered cluster has each acknowledged write that the bytes of a reachable WAL have.
func TestRecoveryAfterPowerCut(t *testing.T) {
	t.Parallel()
	sample.Each(t, "etcd", []string{"3.4", "3.5", "3.6", "3.7"}, func(t *testing.T, release string) {
		sample.Each(t, "members", []int{3, 5}, func(t *testing.T, members int) {
			conntest.SkipSlow(t, "starts etcd")
			p := newPowerCut(t, release, members)
			p.cutUnderWriters(sample.Draw(t, "changes members", 2) == 1)
			wanted := p.listWritesInWALs()
			p.bootLeft(sample.Draw(t, "starts etcd", 2) == 1)
			p.recover()
			p.expectWrites(wanted)

			p.expectLostHostsToExit()
			p.expectEnd(nil, 0, "run", "restart-member", "--yes", "--var", "member="+p.left[0], "--var", "allow_downtime=true")
			p.expectWrites(wanted)
		})
	})
}

func newPowerCut(t *testing.T, release string, members int) *powerCut {
	dir := t.TempDir()
	s := &scenario{t: t, exe: programtest.Program(t, "faultinject"), state: filepath.Join(dir, "state")}
	box, err := sandbox.Up(s.context(), sandbox.Options{Dir: filepath.Join(dir, "box"), Members: members, Exe: s.exe, Etcd: programtest.Etcd(t, release)})
	rig.CheckSetUp(t, err)
	t.Cleanup(func() { s.check(nil, box.Down(context.Background(), false)) })
	s.box = box
	hosts := sample.Shuffle(lists.Map(box.Hosts(), func(h sandbox.Host) string { return h.Name }), t.Name())
	return &powerCut{scenario: s, left: hosts[:members/2], lost: hosts[members/2:]}
}

func (p *powerCut) connect(host string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{p.clientURL(host)}, Logger: zap.NewNop()})
	p.check(nil, err)
	p.t.Cleanup(func() { _ = c.Close() }) // it fails only for the requests that it ends
	return c
}

// cutUnderWriters lets clients write through a host that will be lost, so that the others learn of each commit late.
func (p *powerCut) cutUnderWriters(changesMembers bool) {
	ctx, stop := context.WithCancel(p.context())
	c := p.connect(p.lost[0])
	var clients sync.WaitGroup
	var mutex sync.Mutex
	enough, isEnough := 200+sample.Draw(p.t, "writes", 400), make(chan struct{})
	for writer := range 8 {
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				key := fmt.Sprintf("/w/%d-%d;", writer, n)
				put, err := c.Put(ctx, key, "v")
				mutex.Lock()
				if err == nil {
					p.acknowledged, p.clusterID, p.revision = append(p.acknowledged, key), put.Header.ClusterId, max(p.revision, put.Header.Revision)
				}
				if err == nil && len(p.acknowledged) == enough {
					close(isEnough)
				}
				mutex.Unlock()
			}
		})
	}
	if changesMembers {
		clients.Go(func() { addAndRemoveLearners(ctx, c) })
		time.Sleep(5 * time.Second) // until then, etcd refuses them
	}
	select {
	case <-isEnough:
	case <-ctx.Done():
	}
	errs := lists.MapParallel(slices.Concat(p.left, p.lost), func(host string) error { return p.box.StopHost(p.context(), host) })
	stop()
	clients.Wait()
	p.check(nil, errors.Join(errs...))
}

func addAndRemoveLearners(ctx context.Context, c *clientv3.Client) {
	for ctx.Err() == nil {
		if added, err := c.MemberAddAsLearner(ctx, []string{"http://127.0.0.1:1"}); err == nil {
			_, _ = c.MemberRemove(ctx, added.Member.ID) // the power may be cut
		}
		time.Sleep(time.Millisecond)
	}
}

func (p *powerCut) listWritesInWALs() []string {
	var content []byte
	for _, host := range p.left {
		files, err := filepath.Glob(filepath.Join(p.box.HostRoot(host), p.box.DataDir(), "member/wal/*.wal"))
		p.check(nil, err)
		for _, file := range files {
			segment, err := os.ReadFile(file)
			p.check(nil, err)
			content = append(content, bytes.TrimRight(segment, "\x00")...)
		}
	}
	stored := map[string]bool{}
	for _, key := range regexp.MustCompile(`/w/\d-\d+;`).FindAll(content, -1) {
		stored[string(key)] = true
	}
	wanted := lists.Filter(p.acknowledged, func(key string) bool { return stored[key] })
	if len(wanted) < 100 {
		p.t.Fatalf("the WALs have only %d of %d acknowledged writes", len(wanted), len(p.acknowledged))
	}
	return wanted
}

// bootLeft may keep etcd from starting, so that its database stays as far behind its WAL as it was.
func (p *powerCut) bootLeft(startsEtcd bool) {
	for _, host := range p.left {
		if !startsEtcd {
			links, _ := filepath.Glob(filepath.Join(p.box.HostRoot(host), "etc/systemd/system/*.wants/etcd*")) // the pattern is valid
			p.check(nil, os.Remove(links[0]))
		}
		p.check(nil, p.box.StartHost(p.context(), host))
	}
}

func (p *powerCut) recover() {
	out := p.expectEnd(nil, 0, "run", "recover-quorum-v3", "--yes", "--confirm", "lose 0 revisions", "--var", "lost="+strings.Join(p.lost, ","))
	if strings.Contains(out, "token has changed") {
		p.t.Errorf("the inventory has to change:\n%s", out)
	}
}

// expectWrites also compares the members, and their IDs and revisions with those that clients have seen.
func (p *powerCut) expectWrites(wanted []string) {
	p.t.Helper()
	var first map[string]int64
	for _, host := range p.left {
		got, err := p.connect(host).Get(p.context(), "/w/", clientv3.WithPrefix())
		p.check(nil, err)
		have := map[string]int64{}
		for _, kv := range got.Kvs {
			have[string(kv.Key)] = kv.ModRevision
		}
		missing := lists.Filter(wanted, func(key string) bool { return have[key] == 0 })
		if first == nil {
			first = have
		}
		if len(missing) > 0 || !maps.Equal(have, first) {
			p.t.Errorf("%s has %d keys, and %s has %d. It lacks these acknowledged writes: %q", host, len(have), p.left[0], len(first), missing)
		}
		if got.Header.ClusterId != p.clusterID || got.Header.Revision <= p.revision {
			p.t.Errorf("%s is in cluster %x at revision %d; clients have seen cluster %x at revision %d", host, got.Header.ClusterId, got.Header.Revision, p.clusterID, p.revision)
		}
	}
}

// expectLostHostsToExit boots them together, so that they could form a quorum.
func (p *powerCut) expectLostHostsToExit() {
	for _, host := range p.lost {
		p.check(nil, p.box.StartHost(p.context(), host))
	}
	for _, host := range p.lost {
		h, err := p.box.Host(p.context(), host)
		p.check(nil, err)
		for hasExited := false; !hasExited; time.Sleep(100 * time.Millisecond) {
			journal, err := h.Journal(p.context(), conn.JournalQuery{Unit: sandbox.Unit, Lines: 200})
			p.check(nil, err)
			hasExited = strings.Contains(fmt.Sprint(journal), "permanently removed from the cluster")
		}
	}
}
