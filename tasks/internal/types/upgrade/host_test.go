package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// TestLater reads a member of 3.6: its data is later than what 3.5 can read, a downgrade is
// begun, and 3.7 does not have one of its settings.
func TestLater(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a := c.newMember("a")
	c.start(a, "3.6", "new", "--experimental-corrupt-check-time=5m")
	c.mustServe(a)
	c.check(a, "3.7.3").want(t, "", "for etcd 3.7, --experimental-corrupt-check-time=5m becomes corrupt-check-time=5m", false)
	// etcd writes its storage version a few seconds after its start.
	c.checkUntilFound(a, "3.5.35").want(t, "has the storage version 3.6.0, which etcd 3.5.35 cannot read", "", false)
	if _, err := a.dial(t).Downgrade(soon(t), clientv3.DowngradeEnable, "3.5"); err != nil {
		t.Fatal(err)
	}
	c.checkUntilFound(a, "3.7.3").want(t, "a downgrade to 3.5.0 is under way", "for etcd 3.7", false)
}

// checkUntilFound checks until there is a problem, for something that etcd writes later.
func (c *cluster) checkUntilFound(m *member, way ...string) (f findings) {
	c.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); len(f.Problems) == 0 && time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		f = c.check(m, way...)
	}
	return f
}

// TestHost has a host with little space, and with the directory of a proxy.
func TestHost(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a := c.newMember("a")
	c.start(a, "3.6", "new")
	c.mustServe(a)
	if err := os.Mkdir(filepath.Join(a.dir, "proxy"), 0o700); err != nil {
		t.Fatal(err)
	}
	here, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	f, err := observeCheck(soon(t), engine.Look{
		Host: fullHost{host{here, a.argv}}, Cluster: engine.Cluster{Unit: "etcd.service"},
	}, checkArgs{Path: []string{"3.7.3"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"has the directory proxy of a v2 proxy",
		"member/snap has only 1.0 MiB of free space, and an upgrade needs 144 MiB",
		"member/wal has only 1.0 MiB of free space, and an upgrade needs 128 MiB",
		filepath.Dir(a.argv[0]) + " has only 1.0 MiB of free space",
	} {
		if !slices.ContainsFunc(f.Problems, func(p string) bool { return strings.Contains(p, want) }) {
			t.Errorf("got %q, want %q", f.Problems, want)
		}
	}
}

// fullHost is a host with almost no free space.
type fullHost struct{ host }

func (fullHost) FreeBytes(context.Context, string) (uint64, error) { return 1 << 20, nil }

// TestManaged finds kubeadm, and looks at nothing else.
func TestManaged(t *testing.T) {
	f, err := observeCheck(t.Context(), engine.Look{Host: managedHost{}}, checkArgs{Path: toNewest})
	if err != nil {
		t.Fatal(err)
	}
	f.want(t, "only it can upgrade etcd. kubeadm upgrades etcd with Kubernetes", "", false)
}

// managedHost has kubeadm's pod and no unit of etcd.
type managedHost struct{ conn.Host }

func (managedHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{}, conn.ErrNoUnit
}

func (managedHost) Stat(_ context.Context, file string) (conn.Info, error) {
	if file == "/etc/kubernetes/manifests/etcd.yaml" {
		return conn.Info{Path: file}, nil
	}
	return conn.Info{}, os.ErrNotExist
}
