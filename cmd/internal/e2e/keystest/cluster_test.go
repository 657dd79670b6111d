package keystest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// cluster is one member of genuine etcd with a backup destination, and its model.
type cluster struct {
	t      *testing.T
	exe    string // etcdplay
	etcd   string // the server, beside which etcdctl is
	dir    string
	box    *sandbox.Sandbox
	client *clientv3.Client
	model  *model
	newest source         // the newest backup; zero if there is none
	notes  []string       // what has happened in this history, for a failure
	seen   map[string]int // how often each kind of result was checked
}

func newCluster(t *testing.T, release string) *cluster {
	c := &cluster{
		t:     t,
		exe:   programtest.Program(t),
		etcd:  programtest.Etcd(t, release),
		dir:   t.TempDir(),
		model: newModel(),
		seen:  map[string]int{},
	}
	box, err := sandbox.Up(c.context(), sandbox.Options{Dir: filepath.Join(c.dir, "box"), Members: 1, Etcd: c.etcd, Exe: c.exe})
	rig.CheckSetUp(t, err)
	t.Cleanup(func() {
		if err := box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	c.box = box
	c.client, err = clientv3.New(clientv3.Config{Endpoints: []string{box.Hosts()[0].ClientURL()}})
	c.check(err)
	t.Cleanup(func() { _ = c.client.Close() }) // the test is over

	inventory, err := os.ReadFile(box.Inventory())
	c.check(err)
	inventory = fmt.Appendf(inventory, "backup \"here\" {\n  directory = %q\n}\n", filepath.Join(c.dir, "backups"))
	c.check(os.WriteFile(box.Inventory(), inventory, 0o600))
	return c
}

// context bounds one request or command.
func (c *cluster) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(2*time.Minute))
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) note(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

// fail ends the test, and shows the history so far.
func (c *cluster) fail(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("after\n%s\n\n%s", strings.Join(c.notes, "\n"), fmt.Sprintf(format, args...))
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.fail("%v", err)
	}
}

// result is what a command has printed, and how it has ended.
type result struct {
	code           int
	stdout, stderr string
}

func (r result) String() string { return fmt.Sprintf("exit code %d\n%s%s", r.code, r.stdout, r.stderr) }

// text returns all output as one line.
func (r result) text() string { return strings.Join(strings.Fields(r.stdout+" "+r.stderr), " ") }

func (c *cluster) run(program string, args ...string) result {
	c.t.Helper()
	command := exec.CommandContext(c.context(), program, args...)
	command.Dir = c.dir
	command.Env = append(os.Environ(), "XDG_STATE_HOME="+c.dir, "ETCDPLAY_INVENTORY="+c.box.Inventory(), "NO_COLOR=1")
	var stdout, stderr bytes.Buffer
	command.Stdout = &stdout
	command.Stderr = &stderr
	err := command.Run()
	r := result{command.ProcessState.ExitCode(), stdout.String(), stderr.String()}
	if r.code < 0 {
		c.fail("%s %q: %v\n%s", program, args, err, r)
	}
	return r
}

func (c *cluster) etcdplay(args ...string) result {
	c.t.Helper()
	r := c.run(c.exe, args...)
	c.note("etcdplay %q: exit code %d", args, r.code)
	return r
}

func (c *cluster) etcdctl(args ...string) string {
	c.t.Helper()
	flags := []string{"--endpoints", c.box.Hosts()[0].ClientURL(), "--dial-timeout=1m", "--command-timeout=1m"}
	r := c.run(filepath.Join(filepath.Dir(c.etcd), "etcdctl"), append(flags, args...)...)
	if r.code != 0 {
		c.fail("etcdctl %q: %s", args, r)
	}
	return r.stdout
}

// readWithEtcdctl returns the keys below a prefix at a revision.
func (c *cluster) readWithEtcdctl(prefix string, revision int64) state {
	c.t.Helper()
	var answer struct {
		Kvs []struct {
			Key, Value []byte
			Lease      int64
		}
	}
	text := c.etcdctl("get", prefix, "--prefix", "--rev", fmt.Sprint(revision), "--write-out", "json")
	c.check(json.Unmarshal([]byte(text), &answer))
	found := state{}
	for _, kv := range answer.Kvs {
		found[string(kv.Key)] = entry{string(kv.Value), kv.Lease}
	}
	return found
}

// commit sends one request with these puts and deletions. The deletions have to remove the keys of deleted.
func (c *cluster) commit(puts, deleted state, deletions ...clientv3.Op) {
	requests := deletions
	for _, key := range puts.listKeys() {
		requests = append(requests, clientv3.OpPut(key, puts[key].value, clientv3.WithLease(clientv3.LeaseID(puts[key].lease))))
	}
	_, err := c.client.Txn(c.context()).Then(requests...).Commit()
	c.check(err)
	c.record(puts, deleted)
}

func (c *cluster) record(puts, deleted state) {
	c.model.apply(puts, deleted)
	c.note("revision %d: put %v, deleted %v", c.model.revision(), puts, deleted)
}

// followWrites adds to the model what another client has written, and returns those keys.
func (c *cluster) followWrites() state {
	c.t.Helper()
	written := state{}
	newest, err := c.client.Get(c.context(), "any")
	c.check(err)
	for c.model.revision() < newest.Header.Revision {
		revision := c.model.revision() + 1
		answer, err := c.client.Get(c.context(), "", clientv3.WithPrefix(), clientv3.WithRev(revision))
		c.check(err)
		all := state{}
		for _, kv := range answer.Kvs {
			key := string(kv.Key)
			all[key] = entry{string(kv.Value), kv.Lease}
			if kv.ModRevision == revision {
				written[key] = all[key]
			}
		}
		if deleted := c.model.now().without(all); len(deleted) > 0 {
			c.fail("revision %d has deleted %v", revision, deleted)
		}
		c.model.states = append(c.model.states, all)
		c.note("revision %d: written so far %v", revision, written)
	}
	return written
}

var backupName = regexp.MustCompile(`Output name = "([^"]+)"`)

// takeBackup returns the name of the new backup.
func (c *cluster) takeBackup() string {
	c.t.Helper()
	r := c.etcdplay("run", "backup", "--yes")
	name := backupName.FindStringSubmatch(r.stdout)
	if r.code != 0 || name == nil {
		c.fail("backup: %s", r)
	}
	return name[1]
}
