//go:build linux

package supervisor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
	"github.com/etcdplay/etcdplay/engine/conn/internal/program"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/internal/unitfile"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// machine is one host: its root directory and, while it is switched on, its services and
// the programs that run on it.
type machine struct {
	name    string
	dir     string
	root    *files.Root
	journal *unitJournals
	twin    *TwinHost // nil unless the host resembles a real one

	mu       sync.Mutex
	on       context.Context // nil while switched off; ends when it is switched off
	cutPower context.CancelFunc
	bootID   string
	services map[string]*service
	programs sync.WaitGroup
}

func newMachine(name, dir string) (*machine, error) {
	root, err := files.Open(dir)
	if err != nil {
		return nil, err
	}
	twin, err := readTwin(filepath.Dir(filepath.Dir(dir)), name)
	if err != nil {
		return nil, err
	}
	return &machine{name: name, dir: dir, root: root, journal: newJournals(filepath.Join(dir, "var/log/journal")), twin: twin}, nil
}

// powerOn boots the host: it empties /run and starts the enabled services. If the host is
// already on, nothing changes.
func (m *machine) powerOn() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.on != nil {
		return nil
	}
	run := filepath.Join(m.dir, "run")
	if err := os.RemoveAll(run); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(run, "systemd/system"), 0o755); err != nil {
		return err
	}
	m.bootID = NewID()
	m.on, m.cutPower = context.WithCancel(context.Background())
	m.services = map[string]*service{}
	for _, name := range m.enabledServices() {
		m.service(name).requestJob(jobStart)
	}
	return nil
}

// enabledServices lists the services that the targets of the boot want or require.
func (m *machine) enabledServices() []string {
	var names []string
	for _, dir := range []string{"/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system"} {
		for _, target := range []string{"multi-user.target.wants", "multi-user.target.requires", "default.target.wants"} {
			entries, err := tree{m.root}.ReadDir(path.Join(dir, target))
			if err != nil {
				continue // most of these folders are not there
			}
			for _, e := range entries {
				if unitfile.CheckName(e) == nil && !slices.Contains(names, e) {
					names = append(names, e)
				}
			}
		}
	}
	slices.Sort(names)
	return names
}

// powerOff kills everything on the host at once, like a loss of power.
func (m *machine) powerOff() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.on == nil {
		return
	}
	m.cutPower()
	for _, s := range m.services {
		<-s.gone
	}
	m.programs.Wait()
	m.on, m.services = nil, nil
}

// service returns the service of that name and reads its files at the first use. The
// caller holds m.mu, and the host is on.
func (m *machine) service(name string) *service {
	if s, ok := m.services[name]; ok {
		return s
	}
	s := newService(m.on, m, name)
	m.services[name] = s
	return s
}

func (m *machine) describeHost() HostState {
	m.mu.Lock()
	defer m.mu.Unlock()
	st := HostState{Name: m.name, On: m.on != nil}
	for _, name := range slices.Sorted(maps.Keys(m.services)) {
		if u, err := m.services[name].describe(); err == nil {
			st.Units = append(st.Units, u)
		}
	}
	return st
}

var errOff = fmt.Errorf("%w: the host is switched off", conn.ErrUnreachable)

func (m *machine) handleRequest(ctx context.Context, req Request) (Reply, error) {
	m.mu.Lock()
	if m.on == nil {
		m.mu.Unlock()
		return Reply{}, errOff
	}
	on := m.on
	switch req.Op {
	case Run:
		if unit := reloadedUnit(req); unit != "" {
			s := m.service(unit)
			m.mu.Unlock()
			return s.reloadProcess(ctx)
		}
		m.programs.Add(1)
		m.mu.Unlock()
		defer m.programs.Done()
		return m.runProgram(ctx, on, req.Command)
	case Reboot:
		m.mu.Unlock()
		return Reply{}, m.reboot(req.Boot)
	case Unit, Start, Stop, Restart, Kill, Wreck:
		if err := unitfile.CheckName(req.Unit); err != nil {
			m.mu.Unlock()
			return Reply{}, err
		}
		s := m.service(req.Unit)
		m.mu.Unlock()
		return m.handleUnitRequest(ctx, s, req)
	}
	defer m.mu.Unlock()
	switch req.Op {
	case Up:
		return Reply{Boot: m.bootID}, nil
	case Reload:
		m.reloadUnits()
		return Reply{}, nil
	case Mask, Unmask:
		return Reply{}, m.setMask(ctx, req)
	case Enable:
		return Reply{}, m.enable(ctx, req.Unit)
	case Journal:
		entries, err := m.journal.query(*req.Journal)
		return Reply{Journal: entries}, err
	}
	return Reply{}, fmt.Errorf("the supervisor of the sandbox does not support the operation %q, because it is another version of etcdplay", req.Op)
}

func (m *machine) handleUnitRequest(ctx context.Context, s *service, req Request) (Reply, error) {
	switch req.Op {
	case Unit:
		u, err := s.describe()
		return Reply{Unit: &u}, err
	case Kill:
		return Reply{}, s.kill()
	case Wreck:
		return Reply{}, s.wreck(filepath.Join(m.dir, path.Clean("/"+req.Path)))
	}
	if req.Op != Stop {
		if err := m.stopConflicts(ctx, s); err != nil {
			return Reply{}, err
		}
	}
	t := s.requestJob(map[Op]job{Start: jobStart, Stop: jobStop, Restart: jobRestart}[req.Op])
	answer := t.queued
	if req.Wait || req.Op == Stop {
		answer = t.finished
	}
	select {
	case err := <-answer:
		return Reply{}, err
	case <-ctx.Done():
		return Reply{}, fmt.Errorf("%w: %w", conn.ErrOutcomeUnknown, context.Cause(ctx))
	}
}

// stopConflicts stops the services that s conflicts with.
func (m *machine) stopConflicts(ctx context.Context, s *service) error {
	for _, name := range s.conflicts() {
		m.mu.Lock()
		other := m.services[name]
		m.mu.Unlock()
		if other == nil || other == s {
			continue // never started since boot
		}
		select {
		case err := <-other.requestJob(jobStop).finished:
			if err != nil && !errors.Is(err, conn.ErrNoUnit) {
				return fmt.Errorf("stopping the conflicting unit %s: %w", name, err)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// environment returns the variables that tell programs where the files of the host are, and how
// to start its etcd: see EtcdRunner.
func (m *machine) environment() []string {
	return []string{"SANDBOX_ROOT=" + m.dir, "SANDBOX_PROGRAMS=" + filepath.Join(filepath.Dir(filepath.Dir(m.dir)), ProgramsDir)}
}

// runProgram runs a program until it ends, the client disconnects or the host is switched
// off.
func (m *machine) runProgram(ctx, on context.Context, c *Command) (Reply, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(on, func() { cancel(errOff) })
	defer stop()
	start := program.Start{Stdin: c.Stdin}
	start.Argv = lists.Map(c.Argv, func(a []byte) string { return string(a) })
	env := map[string]string{}
	for k, v := range c.Env {
		env[k] = string(v)
	}
	start.Env = program.Env(env, append(m.environment(), "PATH="+filepath.Join(m.dir, RefusedDir)+":"+program.Path, "HOSTNAME="+m.name)...)
	var err error
	if start.Path, err = m.findProgram(start.Argv[0]); err != nil {
		return Reply{}, err
	}
	if start.Dir, err = m.root.Resolve(cmp.Or(c.Dir, "/")); err != nil {
		return Reply{}, err
	}
	if c.SoFar != "" {
		defer os.Remove(c.SoFar)
		start.Progress = func(stdout, stderr []byte) {
			text, _ := json.Marshal(conn.Result{Stdout: stdout, Stderr: stderr}) // bytes can always be encoded
			_ = os.WriteFile(c.SoFar, text, 0o600)                               // it is only progress
		}
	}
	result, err := program.Run(ctx, start)
	return Reply{Result: &result}, err
}

// reloadUnits makes all services read their files again. The caller holds m.mu.
func (m *machine) reloadUnits() {
	for _, s := range m.services {
		s.reloadFiles()
	}
}

// setMask does what systemctl mask and unmask do, including the reload.
func (m *machine) setMask(ctx context.Context, req Request) error {
	if err := unitfile.CheckName(req.Unit); err != nil {
		return err
	}
	dir := "/etc/systemd/system"
	if req.Runtime {
		dir = "/run/systemd/system"
	}
	link := path.Join(dir, req.Unit)
	target, err := m.root.Readlink(link)
	masked := err == nil && target == "/dev/null"
	switch {
	case req.Op == Mask && masked, req.Op == Unmask && !masked:
	case req.Op == Mask:
		if err := m.root.Mkdir(ctx, dir, conn.Attr{}); err != nil {
			return err
		}
		if err := m.root.Symlink(ctx, "/dev/null", link); errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("the unit cannot be masked, because its unit file is at %s: %w", link, err)
		} else if err != nil {
			return err
		}
	default:
		if err := m.root.Remove(ctx, link, false); err != nil {
			return err
		}
	}
	m.reloadUnits()
	return nil
}

// enable does what systemctl enable does, including the reload.
func (m *machine) enable(ctx context.Context, unit string) error {
	if err := unitfile.CheckName(unit); err != nil {
		return err
	}
	loaded := m.loadUnit(unit)
	if loaded.svc == nil {
		return loaded.startErr
	}
	for _, target := range loaded.svc.WantedBy {
		dir := path.Join("/etc/systemd/system", target+".wants")
		if err := m.root.Mkdir(ctx, dir, conn.Attr{Mode: 0o755}); err != nil {
			return err
		}
		if err := m.root.Symlink(ctx, loaded.svc.Fragment, path.Join(dir, unit)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	m.reloadUnits()
	return nil
}

// tree gives package unitfile access to the root directory of a host.
type tree struct{ root *files.Root }

func (t tree) ReadFile(p string) ([]byte, error) {
	return t.root.ReadFile(context.Background(), p, conn.MaxFile)
}

func (t tree) Readlink(p string) (string, error) { return t.root.Readlink(p) }

func (t tree) ReadDir(p string) ([]string, error) {
	infos, err := t.root.ReadDir(context.Background(), p)
	return lists.Map(infos, func(i conn.Info) string { return path.Base(i.Path) }), err
}
