package recordtest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/s3test"
)

// cluster is three members, or as many as asked for, of genuine etcd, with the backup destination disk, and a receiver of notifications.
type cluster struct {
	t      testing.TB
	exe    string // etcdplay
	etcd   string // the server, beside which its tools are
	dir    string
	env    []string
	box    *sandbox.Sandbox
	client *clientv3.Client

	folders map[string]string // of the segments, by destination
	key     *age.X25519Identity

	stopWriter func()
	histories  []history // the last is the present one

	mu      sync.Mutex
	notices []notice // that no test has awaited yet
}

type notice struct{ Event, Text string }

func newCluster(t testing.TB, release string, o sandbox.Options) *cluster {
	c := &cluster{t: t, exe: programtest.Program(t, "faultinject"), etcd: programtest.Etcd(t, release), dir: t.TempDir(), stopWriter: func() {}}
	c.boot(o)
	c.histories = []history{{last: 1, changes: map[int64]string{}}}
	c.folders = map[string]string{"disk": filepath.Join(c.dir, "backups", "demo", "segments")}
	c.env = append(os.Environ(), "ETCDPLAY_INVENTORY="+c.box.Inventory(), "XDG_STATE_HOME="+filepath.Join(c.dir, "state"), "ETCDPLAY_PACE=fast")
	receiver := httptest.NewServer(http.HandlerFunc(c.receiveNotice))
	t.Cleanup(receiver.Close)
	c.addToInventory("backup \"disk\" {\n  directory = %q\n}\nnotify \"ops\" {\n  url = %q\n  on = [\"failure\"]\n}\n", filepath.Join(c.dir, "backups"), receiver.URL)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the recorders have printed:\n%s", c.readLog())
		}
	})
	return c
}

func (c *cluster) boot(o sandbox.Options) {
	defer rig.SetUp(c.t)()
	o.Dir, o.Members, o.Etcd, o.Exe = filepath.Join(c.dir, "box"), cmp.Or(o.Members, 3), c.etcd, c.exe
	box, err := sandbox.Up(c.context(), o)
	c.check(err)
	c.t.Cleanup(func() { c.check(box.Down(context.Background(), false)) })
	c.box = box
	c.connect()
	if !o.Auth {
		return
	}
	password, err := programtest.Password(box)
	c.check(err)
	c.must(c.client.UserAdd(c.context(), "root", password))
	c.must(c.client.RoleAdd(c.context(), "root"))
	c.must(c.client.UserGrantRole(c.context(), "root", "root"))
	c.must(c.client.AuthEnable(c.context()))
	c.connect()
}

// connect replaces the client, which after an outage would wait long before it connects again.
func (c *cluster) connect() {
	config, err := programtest.ClientConfig(c.box, lists.Map(c.box.Hosts(), sandbox.Host.ClientURL))
	c.check(err)
	config.DialTimeout = rig.Scale(time.Minute)
	client, err := clientv3.New(config)
	c.check(err)
	c.t.Cleanup(func() { _ = client.Close() }) // the test is over
	c.client = client
}

// addStorage adds the encrypted destination s3. The inventory has no private key.
func (c *cluster) addStorage() *s3test.Server {
	storage := s3test.New(c.t, s3test.Options{})
	c.env = append(c.env, s3test.Env()...)
	c.folders["s3"] = filepath.Join(storage.Dir, s3test.Bucket, "demo", "segments")
	c.addToInventory("backup \"s3\" {\n  recipients = [%q]\n  s3 {\n    bucket = %q\n    endpoint = %q\n    region = %q\n  }\n}\n",
		c.newRecipient(), s3test.Bucket, storage.URL, s3test.Region)
	return storage
}

func (c *cluster) newRecipient() *age.X25519Recipient {
	var err error
	c.key, err = age.GenerateX25519Identity() //lint:ignore SA1019 the keys that users have
	c.check(err)
	return c.key.Recipient()
}

func (c *cluster) addToInventory(format string, args ...any) {
	c.editInventory(`cluster "demo" {`, fmt.Sprintf(format, args...)+`cluster "demo" {`)
}

func (c *cluster) editInventory(old, edited string) {
	text, err := os.ReadFile(c.box.Inventory())
	c.check(err)
	c.check(os.WriteFile(c.box.Inventory(), []byte(strings.Replace(string(text), old, edited, 1)), 0o600))
}

// context bounds one request or command.
func (c *cluster) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(3*time.Minute))
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) must(_ any, err error) {
	c.t.Helper()
	c.check(err)
}

func (c *cluster) await(what string, holds func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(rig.Scale(90 * time.Second)); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// retry repeats a request, which may have gone to a member that is broken on purpose.
func (c *cluster) retry(what string, request func(context.Context) error) {
	c.t.Helper()
	c.await(what, func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(5*time.Second))
		defer cancel()
		return request(ctx) == nil
	})
}

// try runs etcdplay, and returns all that it has printed and its exit code.
func (c *cluster) try(args ...string) (string, int) {
	command := exec.CommandContext(c.context(), c.exe, args...)
	command.Env = c.env
	out, _ := command.CombinedOutput() // the exit code tells
	return string(out), command.ProcessState.ExitCode()
}

func (c *cluster) etcdplay(args ...string) string {
	c.t.Helper()
	out, code := c.try(args...)
	if code != 0 {
		c.t.Fatalf("etcdplay %q: exit code %d\n%s", args, code, out)
	}
	return out
}

func (c *cluster) receiveNotice(_ http.ResponseWriter, r *http.Request) {
	var n notice
	if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
		c.t.Errorf("a notification: %v", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.notices = append(c.notices, n)
}

func (c *cluster) awaitNotice(event, text string) {
	c.t.Helper()
	c.await(fmt.Sprintf("a notification of the event %s says %q", event, text), func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		i := slices.IndexFunc(c.notices, func(n notice) bool { return n.Event == event && strings.Contains(n.Text, text) })
		c.notices = c.notices[i+1:]
		return i >= 0
	})
}

func (c *cluster) readHeader() (header *pb.ResponseHeader) {
	c.t.Helper()
	c.retry("the cluster answers", func(ctx context.Context) error {
		answer, err := c.client.Get(ctx, "any")
		if err == nil {
			header = answer.Header
		}
		return err
	})
	return header
}

func (c *cluster) findLeader() (host string) {
	c.await("a member leads", func() bool {
		for _, h := range c.box.Hosts()[:3] {
			status, err := c.client.Status(c.context(), h.ClientURL())
			if err == nil && status.Leader == status.Header.MemberId {
				host = h.Name
			}
		}
		return host != ""
	})
	return host
}

// findProcess returns the ID of the member's etcd on a host.
func (c *cluster) findProcess(host string) int {
	all, err := c.box.List(c.context())
	c.check(err)
	pid := int(lists.Find(all, func(s sandbox.Status) bool { return s.Name == host }).Unit.MainPID)
	if pid <= 1 {
		c.t.Fatalf("no etcd runs on %s", host)
	}
	return pid
}

func (c *cluster) runTool(name string, args ...string) {
	c.t.Helper()
	if out, err := exec.CommandContext(c.context(), filepath.Join(filepath.Dir(c.etcd), name), args...).CombinedOutput(); err != nil {
		c.t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

func (c *cluster) saveSnapshot() string {
	file := filepath.Join(c.dir, "by-hand.db")
	c.runTool("etcdctl", "--endpoints", c.box.Hosts()[0].ClientURL(), "snapshot", "save", file)
	return file
}

// restoreSnapshot does what etcd's manual says, with the token of the first start.
func (c *cluster) restoreSnapshot(file string) {
	tool := "etcdutl"
	if _, err := os.Stat(filepath.Join(filepath.Dir(c.etcd), tool)); err != nil {
		tool = "etcdctl" // of 3.4
	}
	hosts := c.box.Hosts()
	peers := lists.Map(hosts, func(h sandbox.Host) string { return h.Name + "=" + h.PeerURL() })
	for _, h := range hosts {
		c.check(c.box.StopHost(c.context(), h.Name))
		data := filepath.Join(c.box.HostRoot(h.Name), c.box.DataDir())
		c.check(os.RemoveAll(data))
		c.runTool(tool, "snapshot", "restore", file, "--data-dir", data, "--name", h.Name, "--initial-advertise-peer-urls", h.PeerURL(),
			"--initial-cluster", strings.Join(peers, ","), "--initial-cluster-token", "demo-etcd-token")
	}
	for _, h := range hosts {
		c.check(c.box.StartHost(c.context(), h.Name))
	}
}
