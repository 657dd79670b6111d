package clients

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

//go:embed sockets.sh
var socketsScript string

// sockets is what sockets.sh prints on one host.
type sockets struct {
	all       []socket
	owners    map[string][]process // by the inode of a socket
	ancestors []string             // IDs of the processes that have started the script
}

// socket listens, or is one end of an established connection.
type socket struct {
	local, remote netip.AddrPort
	listens       bool
	besideEtcd    bool // it is in the network namespace of etcd
	inode         string
}

type process struct{ id, name string }

// readSockets reads the sockets that have one of the ports at either end. etcd is the script's first argument.
func readSockets(ctx context.Context, r conn.Reader, etcd string, ports []uint16) (*sockets, error) {
	pattern := strings.Join(lists.Map(ports, func(p uint16) string { return fmt.Sprintf("%04X", p) }), "|")
	said, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", socketsScript, "sh", etcd, pattern}, Unaffected: true})
	switch {
	case err != nil:
		return nil, err
	case said.Truncated:
		return nil, errors.New("it has too many connections to list")
	case !strings.HasSuffix(string(said.Stdout), "end\n"):
		return nil, fmt.Errorf("its sockets cannot be listed: %s", strings.Join(strings.Fields(string(said.Stderr)), " "))
	}
	return parseSockets(string(said.Stdout)), nil
}

func parseSockets(printed string) *sockets {
	s := &sockets{owners: map[string][]process{}}
	bigEndian := false
	for line := range strings.Lines(printed) {
		switch f := strings.Fields(line); {
		case len(f) == 2 && f[0] == "order":
			bigEndian = f[1] == "0100"
		case len(f) == 2 && f[0] == "ancestor":
			s.ancestors = append(s.ancestors, f[1])
		case len(f) > 3 && f[0] == "owner":
			s.owners[f[1]] = append(s.owners[f[1]], process{f[2], strings.Map(replaceUnprintable, strings.Join(f[3:], " "))})
		case len(f) == 6 && f[0] == "socket":
			s.all = append(s.all, socket{
				besideEtcd: f[1] == "etcd", local: proc.ParseAddress(f[2], bigEndian), remote: proc.ParseAddress(f[3], bigEndian), listens: f[4] == "0A", inode: f[5],
			})
		}
	}
	for _, owners := range s.owners {
		slices.SortFunc(owners, func(a, b process) int { return strings.Compare(a.name, b.name) })
	}
	return s
}

func replaceUnprintable(r rune) rune {
	if !unicode.IsPrint(r) {
		return '?'
	}
	return r
}

// findOtherEnd returns the client's socket of a connection; nil unless it is on this host.
func (s *sockets) findOtherEnd(server socket) *socket {
	if end := lists.Find(s.all, func(c socket) bool { return c.local == server.remote && c.remote == server.local }); end != nil {
		return end
	}
	// A container's port may be published at another address.
	return lists.Find(s.all, func(c socket) bool {
		return !c.besideEtcd && !c.listens && c.local == server.remote && c.remote.Port() == server.local.Port()
	})
}

// isOwnLogin reports whether a process has started the script, or serves an SSH login from the same address as one that has.
func (s *sockets) isOwnLogin(p process) bool {
	if slices.Contains(s.ancestors, p.id) {
		return true
	}
	listLogins := func(ids ...string) (logins []string) {
		for _, c := range s.all {
			if !c.listens && slices.ContainsFunc(s.owners[c.inode], func(o process) bool { return slices.Contains(ids, o.id) }) {
				logins = append(logins, c.local.String()+" "+c.remote.Addr().String())
			}
		}
		return logins
	}
	if !strings.HasPrefix(p.name, "sshd") && !strings.HasPrefix(p.name, "dropbear") {
		return false
	}
	own := listLogins(s.ancestors...)
	return slices.ContainsFunc(listLogins(p.id), func(login string) bool { return slices.Contains(own, login) })
}
