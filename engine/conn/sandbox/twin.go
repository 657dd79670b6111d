package sandbox

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// Twin has the hosts of a sandbox resemble real ones.
type Twin struct {
	Hosts map[string]TwinHost // by name; every host has one

	// Install writes the files of all hosts, and may replace the certificates and the
	// inventory of the sandbox. It is called before any host is switched on.
	Install func(s *Sandbox) error
	// Started is called once the members had time to start. What their hosts have may have kept some
	// from it: unstarted has the reason for each.
	Started func(ctx context.Context, s *Sandbox, unstarted map[string]error) error
}

// TwinHost is what a host has in common with a real one, beside its files.
type TwinHost struct {
	supervisor.TwinHost
	Member     string // the name of its member in etcd; "" means that of the host
	PlainPeers bool   // see Host
	LogDir     string // of etcd, on the host; "" if it is in the data directory
}

// FileSystem is one of the file systems of a real host.
type FileSystem = supervisor.FileSystem

// moveLog moves the log of a member that begins with data to where its host has it. root is that of
// the host, and data the data directory, both on this machine.
func (t *Twin) moveLog(root, host, data string) error {
	if t == nil || t.Hosts[host].LogDir == "" {
		return nil
	}
	to := filepath.Join(root, t.Hosts[host].LogDir)
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	if err := os.Remove(to); err != nil && !errors.Is(err, fs.ErrNotExist) { // an empty directory
		return err
	}
	return os.Rename(filepath.Join(data, "member/wal"), to)
}

// FailedCommand is before the command of a unit that has failed, in what systemd says of the unit.
const FailedCommand = supervisor.FailedCommand

// firstStartDir is the subfolder with a file for each member whose first start is not over. It
// has the cluster that the members form: see EtcdRunner.
const firstStartDir = "first-start"

// installTwin writes what the hosts have of real ones.
func (s *Sandbox) installTwin(o Options) error {
	hosts := map[string]supervisor.TwinHost{}
	for name, h := range o.Twin.Hosts {
		hosts[name] = h.TwinHost
	}
	text, err := json.Marshal(hosts)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(s.Dir, supervisor.TwinFile), text, 0o600); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(s.Dir, firstStartDir), 0o700); err != nil {
		return err
	}
	first := "initial_cluster=" + shellword.Quote(s.initialCluster()) + "\ntoken=" + shellword.Quote(s.meta.Token) + "\n"
	for _, h := range s.members() {
		if err := os.WriteFile(filepath.Join(s.Dir, firstStartDir, h.Name), []byte(first), 0o600); err != nil {
			return err
		}
	}
	return o.Twin.Install(s)
}

// HostRoot returns the root directory of a host on this machine.
func (s *Sandbox) HostRoot(name string) string {
	return filepath.Join(s.Dir, supervisor.HostsDir, name)
}

// laterMembers is how long the other members may take once the first one is ready.
const laterMembers = 15 * time.Second

// ErrNotReady says that a member runs, but does not serve.
var ErrNotReady = errors.New("etcd runs, but does not become ready")

// lastFailures is how long further members have to fail once no quorum is possible.
const lastFailures = 2 * time.Second

// firstMember is how long the first member may take. Without a quorum, none ever gets ready.
const firstMember = 30 * time.Second

// waitTwins waits until the members are ready, and returns those that do not get ready with what
// their hosts have.
func (s *Sandbox) waitTwins(ctx context.Context) (unstarted map[string]error, err error) {
	type answer struct {
		host string
		err  error
	}
	members := s.members()
	starting, stop := context.WithCancel(ctx)
	defer stop()
	answers := make(chan answer, len(members))
	unstarted = map[string]error{}
	for _, h := range members {
		unstarted[h.Name] = ErrNotReady
		go func() { answers <- answer{h.Name, s.startMember(starting, h.Name)} }()
	}
	late, ready, failed := time.After(firstMember), false, 0
	for range members {
		select {
		case a := <-answers:
			if a.err != nil {
				unstarted[a.host] = a.err
				if failed++; failed > (len(members)-1)/2 && !ready { // the others wait for a quorum, or fail in a moment
					late = time.After(lastFailures)
				}
				continue
			}
			delete(unstarted, a.host)
			if !ready {
				late, ready = time.After(laterMembers), true
			}
		case <-late:
			return unstarted, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return unstarted, nil
}

// WaitReady waits until a member is ready.
func (s *Sandbox) WaitReady(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, laterMembers)
	defer cancel()
	return s.startMember(ctx, name)
}

// startMember waits until the unit of a member is active, which the boot of its host has started if
// it is enabled. A unit that does not tell when etcd is ready has to serve clients as well.
func (s *Sandbox) startMember(ctx context.Context, name string) error {
	host, err := s.Host(ctx, name)
	if err != nil {
		return err
	}
	if err := host.Units().Start(ctx, s.Unit(), true); err != nil {
		return err
	}
	i := slices.IndexFunc(s.meta.Hosts, func(h Host) bool { return h.Name == name })
	for {
		u, err := host.Unit(ctx, s.Unit())
		switch {
		case err != nil:
			return err
		case u.Type == "notify":
			return nil
		case u.ActiveState != "active" || u.NRestarts > 0:
			return fmt.Errorf("%s exited soon after its start: result %s, status %d", s.Unit(), u.Result, u.ExecMainStatus)
		}
		if s.isServed(ctx, s.meta.Hosts[i]) {
			return nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return ErrNotReady
		}
	}
}

// isServed reports whether the member on a host answers that it is healthy, which needs a quorum.
func (s *Sandbox) isServed(ctx context.Context, h Host) bool {
	config := &tls.Config{InsecureSkipVerify: true} // this is about its state, not about who it is
	if _, cert, key := s.ClientFiles(); cert != "" {
		if own, err := tls.LoadX509KeyPair(cert, key); err == nil {
			config.Certificates = []tls.Certificate{own}
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, h.ClientURL()+"/health", nil)
	if err != nil {
		return false
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: 2 * time.Second}
	answer, err := client.Do(request)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

// Growth returns by how many bytes the files of a host have grown on each of its file systems, in
// the order in which its Twin has them, since Settle.
func (s *Sandbox) Growth(name string) ([]int64, error) { return supervisor.Growth(s.Dir, name) }

// Settle ends the creation of a sandbox with a Twin, once all members run that should: from now on,
// they start with the settings of their hosts alone, and the free space of a host is what the
// real one has beside the present files.
func (s *Sandbox) Settle() error {
	return errors.Join(os.RemoveAll(filepath.Join(s.Dir, firstStartDir)), supervisor.SetSpace(s.Dir))
}
