// Package proc reads from /proc what etcd runs on a host, however it was started: directly, by a shell,
// by a script that forks, without a unit, in a container, or in a sandbox. It knows processes and etcd's
// files. It must not know settings, members or what is right.
//
// Call List beside the first other read of a host: it needs no answer of the host, and takes one round
// trip. Then choose a process, and ask package etcdunit for its settings:
//
//	all, err := proc.List(ctx, r)
//	for _, p := range all.Processes {
//		now, err := etcdunit.ReadProcess(ctx, r, p) // as etcdunit.Read, but of what runs
//		dir, why := now.DataDir()                   // dir.At names the process
//		unit, user := p.Unit, p.User                // or p.BelongsTo(u), which also holds in a sandbox
//	}
//
// What the login may not read is zero, which means "not known". Without root, that is the program, the
// variables, the files and the listeners of another user's process.
package proc

import (
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

//go:embed processes.sh
var script string

// Host is the etcd that runs on one host.
type Host struct {
	Processes []Process // by their IDs; proxies and gateways are left out
	Concealed bool      // /proc hides the processes of other users, as with hidepid, so another etcd may run
	Sandbox   bool      // the host is one of a sandbox
	Immutable bool      // not even root can write /etc/systemd/system, as on NixOS
}

// Process is one server of etcd. Its paths are those that it uses itself: see HostPath.
type Process struct {
	PID       int
	Ancestors []int     // from its parent on, without systemd
	Began     time.Time // by the host's clock, exact to some hundredths of a second
	Frozen    bool      // a signal or its cgroup has stopped it

	// Unit is the unit of systemd whose cgroup it is in, such as "etcd.service", or a scope of a login or a
	// container. It is "" in a sandbox.
	Unit        string
	User, Group string // names of the host, or numbers

	Program   File
	Argv      []string          // the program, and then the arguments of etcd
	Env       map[string]string // those that begin with ETCD_; nil if they are not known
	Dir       string            // its working directory
	Contained bool              // its root directory is not the host's

	Database File   // that it has open
	Logs     []File // the files of the write-ahead log that it has open, oldest first

	Isolated  bool         // it has a network namespace of its own, so its loopback is not the host's
	Addresses []netip.Addr // in that namespace, without loopback
	Container string       // the ID that Docker or podman has for it; "" if its cgroup shows none

	Listeners   []netip.AddrPort
	Accepted    []Connection // a few for each listener, from different addresses
	Connections []Link       // up to 100 for each listener, and 100 that it has opened
	Stalled     bool         // a connection in its network has repeated a packet or a probe without an answer

	volumes map[string]string // the host's path for each mount of a process that is contained, or has its data on a mount of its own
}

// File is a file that a process has open.
type File struct {
	Path    string // where it is now, or was before it was deleted; without symbolic links
	Inode   uint64
	Deleted bool
	Hidden  bool // Path does not lead the process to it: it was deleted, or the mounts have changed
}

// Connection is one that a process has accepted.
type Connection struct {
	At   netip.AddrPort
	From netip.Addr
}

// Link is an established TCP connection of a process.
type Link struct {
	Local, Remote netip.AddrPort
	Accepted      bool // the other side has opened it
}

// List returns the servers of etcd on a host. A host that remembers is asked once, see conn.Remember.
func List(ctx context.Context, r conn.Reader) (Host, error) {
	said, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", script}, Brief: true})
	printed, whole := strings.CutSuffix(string(said.Stdout), "\nend\n")
	if err != nil || !whole {
		return Host{}, err
	}
	return parseHost(printed), nil
}

// String names the process as the place of a value.
func (p Process) String() string { return "process " + strconv.Itoa(p.PID) }

// BelongsTo reports whether a unit has started the process, and ends it when it is stopped.
func (p Process) BelongsTo(u conn.Unit) bool {
	inCgroup := p.Unit != "" && p.Unit == u.Name
	return inCgroup || p.PID == u.MainPID || slices.Contains(p.Ancestors, u.MainPID)
}

// HostPath returns where the host has a file of the process; "" if only its container has it.
func (p Process) HostPath(file string) string {
	if !path.IsAbs(file) {
		file = path.Join(p.Dir, file)
	}
	if file = path.Clean(file); !path.IsAbs(file) {
		return ""
	}
	for mount := file; mount != "/"; mount = path.Dir(mount) {
		if at, ok := p.volumes[mount]; ok {
			return path.Join(at, file[len(mount):])
		}
	}
	if p.Contained {
		return ""
	}
	return file
}

// DataDir returns the data directory whose database is open, as a path of the host; "" if that is not known.
func (p Process) DataDir() string {
	dir, ok := strings.CutSuffix(p.Database.Path, "/"+rawformat.DatabaseFile)
	if !ok {
		return ""
	}
	return p.HostPath(dir + "/")
}

// Mounts reports whether a directory of the host is on one of the volumes of the process.
func (p Process) Mounts(dir string) bool {
	for _, source := range p.volumes {
		if strings.HasPrefix(dir+"/", path.Clean(source)+"/") {
			return true
		}
	}
	return false
}

// ListCallers returns the other ends of the connections that are established to a port in the network of the process.
// They can only be compared with each other.
func (p Process) ListCallers(ctx context.Context, r conn.Reader, port uint16) ([]string, error) {
	const script = `cat "/proc/$1/net/tcp" "/proc/$1/net/tcp6" 2>/dev/null | awk -v port=":$2$" '$4 == "01" && $2 ~ port { print $3 }'`
	argv := []string{"sh", "-c", script, "sh", strconv.Itoa(p.PID), fmt.Sprintf("%04X", port)}
	said, err := r.Query(ctx, conn.Command{Argv: argv})
	return strings.Fields(string(said.Stdout)), err
}

// ListListeners returns the TCP addresses at which any process listens in the network of the process.
func (p Process) ListListeners(ctx context.Context, r conn.Reader) ([]netip.AddrPort, error) {
	const script = `printf '\001\000' | od -An -tx2; cat "/proc/$1/net/tcp" "/proc/$1/net/tcp6" 2>/dev/null | awk '$4 == "0A" { print $2 }'`
	said, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", script, "sh", strconv.Itoa(p.PID)}})
	order, sockets, _ := strings.Cut(string(said.Stdout), "\n")
	isBigEndian := strings.TrimSpace(order) == "0100"
	return lists.Map(strings.Fields(sockets), func(text string) netip.AddrPort { return ParseAddress(text, isBigEndian) }), err
}
