package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Options describes the sandbox that Up creates.
type Options struct {
	Dir     string // folder of the sandbox; it must not exist or be empty
	Members int    // of the cluster that Up starts; 0 creates hosts without a cluster, for bootstrap
	Spares  int    // further hosts, with etcd's unit but without data
	// Etcd is the path of an etcd binary; empty means the etcd that is part of Exe. Hosts that
	// start a container also run the other versions whose path differs by the version only. The
	// path can have {version} in that place: then the hosts begin with the oldest version.
	Etcd       string
	Etcds      map[string]string // the same for single hosts, by name
	Since      string            // with {version}, older versions than this one do not count; may be empty
	Exe        string            // path of the etcdplay binary; empty means the running one
	NamePrefix string            // of the hosts' names; empty means "demo-etcd-"
	// Names, if not nil, are the hosts' names instead, members first.
	Names   []string
	Cluster string // name of the cluster in the inventory; empty means "demo"
	Token   string // initial-cluster-token; empty means "demo-etcd-token"

	// API is the version of etcd's API that playbooks use; zero means 3. With 2, etcd
	// serves its API 2 as well. That requires an Etcd of release 3.4 or 3.5. The hosts
	// then get the etcdctl from the same folder.
	API int

	// Debian gives the hosts the layout of Debian's package instead of Container
	// Linux's: etcd.service, configured by /etc/default/etcd.
	Debian bool

	// Layout, if not nil, is how etcd is installed instead.
	Layout *Layout
	// Twin, if not nil, has the hosts resemble real ones. It needs a Layout.
	Twin *Twin

	// TLS gives every host certificates and requires them of clients and peers.
	TLS bool
	// OpenHTTP has members with TLS serve clients with http too, on the same port.
	OpenHTTP bool
	// Auth generates a password for etcd's user root and refers to it in the inventory.
	// The caller has to create that user and enable authentication, once there is a
	// cluster.
	Auth bool

	// Seed, if not nil, creates the data of a member before any is started.
	Seed func(ctx context.Context, m NewMember) error
	// Quota is the size in bytes up to which members accept writes; zero means etcd's default.
	Quota int64

	// Settings are what the inventory says that members should be configured with, by host. Etcd
	// starts without them.
	Settings map[string]map[string]string

	// Progress, if not nil, is called with a short text for each step of Up.
	Progress func(string)
}

// NewMember describes a member that was not started yet.
type NewMember struct {
	Host
	DataDir        string // on this machine; it does not exist, but its parent does
	InitialCluster string
	Token          string
}

var (
	plainName = lazyregexp.New(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)
	// inventoryName is what an inventory accepts as the name of a host or a cluster.
	inventoryName = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$`)
)

// complete fills in the defaults and refuses impossible options.
func (o *Options) complete() error {
	o.NamePrefix = cmp.Or(o.NamePrefix, "demo-etcd-")
	o.Cluster = cmp.Or(o.Cluster, "demo")
	o.Token = cmp.Or(o.Token, "demo-etcd-token")
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if n := o.Members + o.Spares; o.Members < 0 || o.Spares < 0 || n < 1 || n > maxHosts {
		return fmt.Errorf("a sandbox has 1 to %d hosts", maxHosts)
	}
	if !plainName.MatchString(o.NamePrefix + "1") {
		return fmt.Errorf("%q cannot be the prefix of host names", o.NamePrefix)
	}
	if o.Names != nil && len(o.Names) != o.Members+o.Spares {
		return fmt.Errorf("got %d names for %d hosts", len(o.Names), o.Members+o.Spares)
	}
	for _, name := range o.Names {
		if !inventoryName.MatchString(name) {
			return fmt.Errorf("%q cannot be the name of a host in a sandbox", name)
		}
	}
	if !inventoryName.MatchString(o.Cluster) {
		return fmt.Errorf("%q cannot be the name of a cluster", o.Cluster)
	}
	var err error
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return err
	}
	if o.Exe == "" {
		if o.Exe, err = os.Executable(); err != nil {
			return err
		}
	}
	switch {
	case o.API != 0 && o.API != 2 && o.API != 3:
		return fmt.Errorf("etcd has a v2 API and a v3 API, but no v%d API", o.API)
	case o.API == 2 && o.Etcd == "" && len(o.Etcds) < o.Members+o.Spares:
		return errors.New("the built-in etcd has no v2 API; pass the path of an etcd 3.4 or 3.5 binary")
	}
	for name := range o.Etcds {
		if !slices.Contains(o.hostNames(), name) {
			return fmt.Errorf("there is no host %q to run %s; the hosts are %s", name, o.Etcds[name], strings.Join(o.hostNames(), ", "))
		}
	}
	return nil
}

// hostNames returns the names of the hosts, members first.
func (o *Options) hostNames() []string {
	if o.Names != nil {
		return o.Names
	}
	names := make([]string, o.Members+o.Spares)
	for i := range names {
		names[i] = fmt.Sprintf("%s%d", o.NamePrefix, i+1)
	}
	return names
}

// Up creates a sandbox with its hosts, its supervisor and a running cluster, and returns
// once every member has joined and serves. With no members, it creates only hosts, and
// the inventory names all of them as members of a future cluster. If Up fails, it
// removes everything that it has created.
func Up(ctx context.Context, o Options) (*Sandbox, error) {
	if runtime.GOOS != "linux" {
		return nil, errors.New("a sandbox needs Linux, which this machine does not run")
	}
	if err := o.complete(); err != nil {
		return nil, err
	}
	s := &Sandbox{Dir: o.Dir, meta: meta{
		Version: metaVersion, Cluster: o.Cluster, Token: o.Token, API: o.API, Debian: o.Debian,
		TLS: o.TLS, Auth: o.Auth, Layout: o.Layout, Settings: o.Settings, Quota: o.Quota,
	}}
	etcds, err := s.findEtcds(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := makeEmptyDir(o.Dir); err != nil {
		return nil, err
	}
	if err := s.create(ctx, o, etcds); err != nil {
		// ctx may have ended already, but the removal must be completed.
		clear, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		if downErr := s.Down(clear, false); downErr != nil {
			err = errors.Join(err, fmt.Errorf("removing the sandbox: %w", downErr))
		}
		return nil, err
	}
	return s, nil
}

func makeEmptyDir(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return err
	}
	err := os.Mkdir(dir, 0o700)
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if len(entries) > 0 {
		return fmt.Errorf("%s exists already; if it is a sandbox, `etcdplay sandbox down` removes it", dir)
	}
	return os.Chmod(dir, 0o700)
}

// create creates the sandbox. etcds are what its hosts run, by name.
func (s *Sandbox) create(ctx context.Context, o Options, etcds map[string]etcdBinary) error {
	o.Progress("choosing addresses")
	a, err := claimAddresses(o.Dir, o.Members+o.Spares, clientPorts())
	if err != nil {
		return err
	}
	s.meta.Claim = a.claim
	for i, name := range o.hostNames() {
		h := Host{
			Name:       name,
			Address:    a.address(i),
			ClientPort: a.clientPort,
			PeerPort:   a.peerPort,
			Spare:      i >= o.Members,
			Secure:     o.TLS,
			OpenHTTP:   o.TLS && o.OpenHTTP,
		}
		if etcd := etcds[name]; !etcd.builtIn {
			h.Etcd, h.Version = cmp.Or(etcd.others, etcd.command[0]), etcd.version
		}
		if t := o.Twin; t != nil {
			h.Member, h.PlainPeers = t.Hosts[name].Member, t.Hosts[name].PlainPeers
		}
		s.meta.Hosts = append(s.meta.Hosts, h)
	}
	// Written first, so that Down knows what this folder is.
	if err := s.meta.write(s.Dir); err != nil {
		return err
	}
	if err := copyFile(o.Exe, s.Program(), 0o755); err != nil {
		return err
	}
	o.Progress("creating hosts")
	if err := s.writeEtcdRunner(); err != nil {
		return err
	}
	for _, h := range s.meta.Hosts {
		etcd := etcds[h.Name]
		if err := s.createHost(h, etcd); err != nil {
			return err
		}
		if o.API == 2 {
			if err := s.installEtcdctl(h, etcd.command[0]); err != nil {
				return err
			}
		}
	}
	if o.TLS {
		if err := s.issueCertificates(); err != nil {
			return err
		}
	}
	if o.Auth {
		if err := os.WriteFile(s.PasswordFile(), []byte(supervisor.NewID()+"\n"), 0o600); err != nil {
			return err
		}
	}
	if err := os.WriteFile(s.Inventory(), s.renderInventory(), 0o600); err != nil {
		return err
	}
	if o.Twin != nil {
		if err := s.installTwin(o); err != nil {
			return err
		}
	}
	if o.Seed != nil {
		o.Progress("creating the data of the members")
		if err := s.seedMembers(ctx, o); err != nil {
			return err
		}
	}
	o.Progress("starting the supervisor")
	if err := s.Start(ctx); err != nil {
		return err
	}
	o.Progress("waiting for the members")
	if o.Twin != nil {
		unstarted, err := s.waitTwins(ctx)
		if err != nil {
			return err
		}
		return o.Twin.Started(ctx, s, unstarted)
	}
	return s.waitReady(ctx)
}

func (s *Sandbox) seedMembers(ctx context.Context, o Options) error {
	for _, h := range s.members() {
		dir := filepath.Join(s.Dir, supervisor.HostsDir, h.Name, s.DataDir())
		if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
			return err
		}
		if err := o.Seed(ctx, NewMember{Host: h, DataDir: dir, InitialCluster: s.initialCluster(), Token: s.meta.Token}); err != nil {
			return err
		}
		if err := o.Twin.moveLog(s.HostRoot(h.Name), h.Name, dir); err != nil {
			return err
		}
	}
	return nil
}

// waitReady waits until the unit of every member is active. etcd reports this to the
// supervisor once it has joined the cluster and serves.
func (s *Sandbox) waitReady(ctx context.Context) error {
	for _, h := range s.members() {
		c, err := s.Host(ctx, h.Name)
		if err != nil {
			return err
		}
		// The boot of the host has started the unit: this only waits for it.
		if err := c.Units().Start(ctx, s.Unit(), true); err != nil {
			return errors.Join(err, lastJournalLines(ctx, c, s.Unit()))
		}
	}
	return nil
}

// lastJournalLines returns the last lines that the unit wrote to the journal, as an
// error.
func lastJournalLines(ctx context.Context, c conn.Host, unit string) error {
	entries, err := c.Journal(context.WithoutCancel(ctx), conn.JournalQuery{Unit: unit, Lines: 5})
	if err != nil {
		return err
	}
	lines := lists.Map(entries, func(e conn.JournalEntry) string { return e.Message })
	return fmt.Errorf("the last lines of its log:\n%s", strings.Join(lines, "\n"))
}

// copyFile copies a program, so that the sandbox keeps working when the original is
// rebuilt, or removed at the end of `go run`.
func copyFile(from, to string, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	// A program cannot be started while a process has it open for writing, also one that was forked meanwhile.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	dst, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	return errors.Join(err, dst.Close())
}
