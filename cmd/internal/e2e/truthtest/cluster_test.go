package truthtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/playbooks"
)

// cluster is a generated cluster on which playbooks are run one after the other.
type cluster struct {
	t      *testing.T
	number int
	o      sandbox.Options
	etcd   string // its release; "" for the built-in one
	box    *sandbox.Sandbox
	state  string // folder of the runs
	work   string // folder of the playbooks, on this machine

	tried map[string]int // how the playbooks ended
	types map[string]int // how often a task of each type was run
}

// newCluster starts the cluster with this number.
func newCluster(t *testing.T, number int) *cluster {
	t.Helper()
	r := rand.New(rand.NewPCG(uint64(number), 0))
	c := &cluster{t: t, number: number, state: t.TempDir(), work: t.TempDir(), tried: map[string]int{}, types: map[string]int{}}
	c.etcd = []string{"3.4", "3.5", "3.6", "3.7"}[number%4]
	c.o = sandbox.Options{
		Members: []int{3, 3, 1, 2, 4, 5}[r.IntN(6)], Spares: 1 + r.IntN(2),
		Debian: r.IntN(3) == 0, TLS: r.IntN(3) == 0, Auth: r.IntN(4) == 0,
		Etcd: programtest.Etcd(t, c.etcd),
	}
	// Generated playbooks call these by their paths, as those of a user do.
	if err := os.CopyFS(filepath.Join(c.work, "shipped"), playbooks.FS); err != nil {
		t.Fatal(err)
	}
	c.start()
	return c
}

func (c *cluster) start() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(2*time.Minute))
	defer cancel()
	// Not below the test's own folder: the path of a socket must be short.
	dir, err := os.MkdirTemp("", "truth")
	if err != nil {
		c.t.Fatal(err)
	}
	c.o.Dir = filepath.Join(dir, "box")
	c.box, err = sandbox.Up(ctx, c.o)
	rig.CheckSetUp(c.t, err)
	box := c.box
	c.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(time.Minute))
		defer cancel()
		if err := errors.Join(box.Down(ctx, false), os.RemoveAll(dir)); err != nil {
			c.t.Error(err)
		}
	})
	if c.o.Auth {
		if err := c.enableAuth(ctx); err != nil {
			c.t.Fatal(err)
		}
	}
	for _, h := range c.box.Hosts() {
		if err := os.MkdirAll(c.onHost(h.Name, "/srv/a"), 0o755); err != nil {
			c.t.Fatal(err)
		}
	}
	if err := c.write(ctx, 50); err != nil {
		c.t.Fatal(err)
	}
}

// command is what a person types to get such a cluster.
func (c *cluster) command() string {
	var b strings.Builder
	fmt.Fprintf(&b, "etcdplay sandbox up --members %d --spares %d --etcd $ETCDPLAY_ETCDS/%s/etcd", c.o.Members, c.o.Spares, c.etcd)
	for flag, set := range map[string]bool{" --debian": c.o.Debian, " --tls": c.o.TLS, " --auth": c.o.Auth} {
		if set {
			b.WriteString(flag)
		}
	}
	return b.String()
}

// onHost returns where a path of a host is on this machine.
func (c *cluster) onHost(host, path string) string {
	return filepath.Join(c.box.Dir, "hosts", host, path)
}

func (c *cluster) password() (string, error) {
	if c.box.PasswordFile() == "" {
		return "", nil
	}
	text, err := os.ReadFile(c.box.PasswordFile())
	return strings.TrimSpace(string(text)), err
}

func (c *cluster) client(password string) (*clientv3.Client, error) {
	config := clientv3.Config{DialTimeout: 5 * time.Second, Logger: zap.NewNop()}
	for _, h := range c.box.Hosts() {
		config.Endpoints = append(config.Endpoints, h.ClientURL())
	}
	if ca, cert, key := c.box.ClientFiles(); ca != "" {
		var err error
		files := transport.TLSInfo{TrustedCAFile: ca, CertFile: cert, KeyFile: key, Logger: zap.NewNop()}
		if config.TLS, err = files.ClientConfig(); err != nil {
			return nil, err
		}
	}
	if password != "" {
		config.Username, config.Password = "root", password
	}
	return clientv3.New(config)
}

func (c *cluster) enableAuth(ctx context.Context) error {
	password, err := c.password()
	if err != nil {
		return err
	}
	client, err := c.client("")
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err = client.RoleAdd(ctx, "root"); err != nil {
		return err
	}
	if _, err = client.UserAdd(ctx, "root", password); err != nil {
		return err
	}
	if _, err = client.UserGrantRole(ctx, "root", "root"); err != nil {
		return err
	}
	_, err = client.AuthEnable(ctx)
	return err
}

// write writes some keys.
func (c *cluster) write(ctx context.Context, keys int) error {
	password, err := c.password()
	if err != nil {
		return err
	}
	client, err := c.client(password)
	if err != nil {
		return err
	}
	defer client.Close()
	for i := range keys {
		if _, err := client.Put(ctx, fmt.Sprintf("/truth/%02d", i%50), strings.Repeat("x", 1000)); err != nil {
			return err
		}
	}
	return nil
}

var membersLine = regexp.MustCompile(`(?m)^  members  *= \[.*\]$`)

// followMembers writes the hosts that have a member into the inventory, as an operator does after
// a playbook that has changed the members.
func (c *cluster) followMembers(w *world.Cluster) error {
	var names []string
	for _, h := range c.box.Hosts() {
		if w.OnHost(h.Name) != nil {
			names = append(names, fmt.Sprintf("%q", h.Name))
		}
	}
	text, err := os.ReadFile(c.box.Inventory())
	if err != nil || len(names) == 0 {
		return err
	}
	now := membersLine.ReplaceAllLiteralString(string(text), "  members  = ["+strings.Join(names, ", ")+"]")
	if now == string(text) {
		return nil
	}
	return os.WriteFile(c.box.Inventory(), []byte(now), 0o600)
}

// hostNames returns the names of all hosts.
func (c *cluster) hostNames() []string {
	var names []string
	for _, h := range c.box.Hosts() {
		names = append(names, h.Name)
	}
	return names
}

// heal starts what earlier playbooks have stopped, until the cluster has a quorum again. If that
// fails, the cluster is made anew.
func (c *cluster) heal(w world.Cluster) world.Cluster {
	if slices.ContainsFunc(w.Members, func(m world.Member) bool { return m.Name == "" }) && c.forgetAdded(w) == nil {
		w = c.survey(context.Background())
	}
	if b := w.Budget(); b.Known && b.Healthy >= b.Quorum {
		return w
	}
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(20*time.Second))
	defer cancel()
	for _, name := range c.hostNames() {
		_ = c.box.StartHost(ctx, name) // it may run already
		if h, err := c.box.Host(ctx, name); err == nil {
			_ = os.Remove(c.onHost(name, "/etc/systemd/system/"+c.box.Unit())) // a mask
			_ = h.Units().Start(ctx, c.box.Unit(), false)
		}
	}
	for ctx.Err() == nil {
		if w = c.survey(ctx); w.Budget().Known && w.Budget().Healthy >= w.Budget().Quorum {
			return w
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Logf("cluster %d is made anew: %+v %s", c.number, w.Budget(), w.Why)
	c.tried["cluster made anew"]++
	c.start()
	return c.survey(context.Background())
}

// settle waits until the members whose units run are healthy: what a plan says of one that is just
// starting is no longer so a moment later.
func (c *cluster) settle() world.Cluster {
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(15*time.Second))
	defer cancel()
	for {
		w := c.survey(ctx)
		hosts, err := c.box.List(ctx)
		starting := slices.ContainsFunc(hosts, func(h sandbox.Status) bool {
			m := w.OnHost(h.Name)
			return m != nil && m.Health != world.Healthy && (h.Unit.ActiveState == "active" || h.Unit.ActiveState == "activating")
		})
		if err != nil || !starting || ctx.Err() != nil {
			return w
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// forgetAdded removes the members that were added and never started.
func (c *cluster) forgetAdded(w world.Cluster) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	password, err := c.password()
	if err != nil {
		return err
	}
	client, err := c.client(password)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, m := range w.Members {
		id, err := strconv.ParseUint(m.ID, 16, 64)
		if err != nil {
			return err
		}
		if m.Name == "" {
			if _, err := client.MemberRemove(ctx, id); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *cluster) summarize() {
	var all []string
	for _, counts := range []map[string]int{c.tried, c.types} {
		for what, n := range counts {
			all = append(all, fmt.Sprintf("%s: %d", what, n))
		}
	}
	slices.Sort(all)
	c.t.Logf("%s\n%s", c.command(), strings.Join(all, ", "))
}
