package upgrade

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// cluster is genuine etcds of any release, each in a process of its own.
type cluster struct {
	t       *testing.T
	members []*member
}

type member struct {
	name, dir    string
	client, peer string // URLs
	argv         []string
	process      *exec.Cmd
	ended        chan struct{}
}

// program returns a program of a release of etcd, such as 3.5.16.
func program(t *testing.T, release, name string) string {
	t.Helper()
	file := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), release, name)
	if _, err := os.Stat(file); os.Getenv("ETCDPLAY_ETCDS") == "" || err != nil {
		conntest.Skip(t, "needs "+name+" "+release+": make etcds")
	}
	return file
}

// soon ends after the time that etcd may take for anything.
func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// newMember prepares a member that is not started yet.
func (c *cluster) newMember(name string) *member {
	m := &member{name: name, dir: filepath.Join(c.t.TempDir(), name), client: snaptest.FreeURL(c.t), peer: snaptest.FreeURL(c.t)}
	c.members = append(c.members, m)
	c.t.Cleanup(m.stop)
	return m
}

// initialCluster is the members in the form of --initial-cluster.
func (c *cluster) initialCluster() string {
	var all []string
	for _, m := range c.members {
		all = append(all, m.name+"="+m.peer)
	}
	return strings.Join(all, ",")
}

// start runs etcd of a release, and returns without waiting for it.
func (c *cluster) start(m *member, release, state string, flags ...string) {
	c.t.Helper()
	m.argv = append([]string{
		program(c.t, release, "etcd"), "--name=" + m.name, "--data-dir=" + m.dir, "--logger=zap",
		"--listen-client-urls=" + m.client, "--advertise-client-urls=" + m.client, "--listen-peer-urls=" + m.peer, "--initial-advertise-peer-urls=" + m.peer,
		"--initial-cluster=" + c.initialCluster(), "--initial-cluster-state=" + state, "--strict-reconfig-check=false",
		"--heartbeat-interval=50", "--election-timeout=500",
	}, flags...)
	log, err := os.OpenFile(m.dir+".log", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		c.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(m.argv[0], m.argv[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	m.process, m.ended = cmd, make(chan struct{})
	go func() {
		_ = cmd.Wait() // the log says why it ended
		close(m.ended)
	}()
}

// stop ends the member's process, if it runs.
func (m *member) stop() {
	if m.process == nil {
		return
	}
	_ = m.process.Process.Signal(os.Interrupt) // it may have ended
	select {
	case <-m.ended:
	case <-time.After(10 * time.Second):
		_ = m.process.Process.Kill()
		<-m.ended
	}
	m.process = nil
}

// log is what the member's process has written.
func (m *member) log() string {
	b, _ := os.ReadFile(m.dir + ".log")
	return string(b)
}

// dial returns a client of the member.
func (m *member) dial(t *testing.T) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{m.client}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// serves waits until the member answers a linearizable read. Its error says how the process
// ended.
func (m *member) serves(t *testing.T) error {
	t.Helper()
	c := m.dial(t)
	for deadline := time.Now().Add(time.Minute); ; {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, err := c.Get(ctx, "x")
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-m.ended:
			return fmt.Errorf("etcd has ended: %s", lastError(m.log()))
		case <-time.After(50 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s does not serve: %w", m.name, err)
		}
	}
}

func lastError(log string) string {
	last := ""
	for line := range strings.Lines(log) {
		if strings.Contains(line, `"level":"fatal"`) || strings.Contains(line, `"level":"panic"`) || strings.HasPrefix(line, "panic:") {
			last = line
		}
	}
	return last
}

func (c *cluster) mustServe(m *member) {
	c.t.Helper()
	if err := m.serves(c.t); err != nil {
		c.t.Fatal(err)
	}
}

// restart replaces the program of a member.
func (c *cluster) restart(m *member, release string, flags ...string) {
	c.t.Helper()
	m.stop()
	c.start(m, release, "existing", flags...)
}

// addLearner adds a learner, starts it and promotes it.
func (c *cluster) addPromoted(name, release string) *member {
	c.t.Helper()
	first := c.members[0].dial(c.t)
	m := c.newMember(name)
	added, err := first.MemberAddAsLearner(soon(c.t), []string{m.peer})
	if err != nil {
		c.t.Fatal(err)
	}
	c.start(m, release, "existing")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		_, err := first.MemberPromote(ctx, added.Member.ID)
		cancel()
		if err == nil {
			break
		}
		if time.Now().After(deadline) {
			c.t.Fatal(err)
		}
	}
	c.mustServe(m)
	return m
}

// remove removes a member from the cluster of two members that the first one leads then: one
// that leads might end before the other knows.
func (c *cluster) remove(m *member) {
	c.t.Helper()
	first := c.members[0]
	status, err := first.dial(c.t).Status(soon(c.t), first.client)
	if err != nil {
		c.t.Fatal(err)
	}
	if id := status.Header.MemberId; status.Leader != id {
		if _, err := m.dial(c.t).MoveLeader(soon(c.t), id); err != nil {
			c.t.Fatal(err)
		}
	}
	for _, listed := range c.list(first) {
		if listed.Name != m.name {
			continue
		}
		if _, err := first.dial(c.t).MemberRemove(soon(c.t), listed.ID); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *cluster) list(m *member) []*pb.Member {
	c.t.Helper()
	r, err := m.dial(c.t).MemberList(soon(c.t))
	if err != nil {
		c.t.Fatal(err)
	}
	return r.Members
}

// mustListen waits until the member answers at all, also without a quorum.
func (c *cluster) mustListen(m *member) {
	c.t.Helper()
	client := m.dial(c.t)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		_, err := client.Status(ctx, m.client)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatal(err)
		}
	}
}
