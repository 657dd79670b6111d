package systemd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// The etcd of a probe answers nobody, but it listens, so the kernel accepts connections to its peer port.

const (
	// dialPatience is below the five seconds after which the transport openssh takes silence for a connection.
	dialPatience = 4 * time.Second
	dialTries    = 3
	// loginPatience limits the login on another member's host.
	loginPatience = 15 * time.Second
)

// judgePeerPort returns an error if another member cannot connect to the waiting etcd p, and warns if that is not known.
// It also returns an error if etcdplay has no route to the client port of p.
func (t *probe) judgePeerPort(ctx context.Context, p proc.Process) error {
	host := t.Host.Name()
	t.Say("start probe: connecting to the peer port")
	// A firewall that rejects connections looks like a closed port until something listens there.
	if err := route.CheckVisible(ctx, t.Look, host, nil); err != nil {
		return err
	}
	untested, blocked := tryPeerPort(ctx, t.Look, host, recallCluster(ctx, t.Look).Members)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if blocked != nil {
		_, seen, err := readProcesses(conn.Afresh(ctx), t.Host, t.Cluster.Unit)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(seen.Processes, func(now proc.Process) bool { return now.PID == p.PID }) {
			return blocked
		}
		untested = []string{"etcd has ended during the test"}
	}
	if len(untested) > 0 {
		t.Warn("The peer port of "+host+" is not tested", engine.Capitalize(strings.Join(untested, "; "))+". The run continues without this check.")
	}
	return nil
}

// tryPeerPort connects to a host from those of the other healthy members. untested says where that has shown nothing.
func tryPeerPort(ctx context.Context, l engine.Look, host string, members []world.Member) (untested []string, blocked error) {
	urls := l.Cluster.PeerURLs[host]
	peers := lists.Filter(members, func(m world.Member) bool { return m.Health == world.Healthy && m.Host != "" && m.Host != host })
	switch {
	case len(urls) == 0:
		return []string{"its peer URL is not known"}, nil
	case len(peers) == 0 || l.At == nil:
		return []string{"no other healthy member has a host in the inventory"}, nil
	}
	var from []string
	var cause error
	for i, err := range lists.MapParallel(peers, func(m world.Member) error { return tryFromPeer(ctx, l, m, peers, urls) }) {
		if why, is := errors.AsType[notProbed](err); is {
			untested = append(untested, fmt.Sprintf("no connection can be tried from %s (%s)", peers[i].Host, why))
		} else if err != nil {
			from = append(from, peers[i].Host)
			cause = err
		}
	}
	if len(from) == 0 {
		return untested, nil
	}
	// The cause is not wrapped: a time-out here is the probe's result, and not its interruption.
	return untested, fmt.Errorf("%s cannot connect to the peer port of %s at %s (%v). Open that port in the firewall, and check that listen-peer-urls covers it",
		prose.List(from), host, prose.List(urls), cause)
}

// tryFromPeer returns notProbed unless the host of m can connect to a port that is known to be open.
func tryFromPeer(ctx context.Context, l engine.Look, m world.Member, peers []world.Member, urls []string) error {
	login, cancel := context.WithTimeout(ctx, loginPatience)
	defer cancel()
	from, err := l.At(login, m.Host)
	if err != nil {
		return notProbed(err.Error())
	}
	open := m.PeerURLs
	if other := lists.Find(peers, func(other world.Member) bool { return other.Host != m.Host }); other != nil {
		open = other.PeerURLs
	}
	for range dialTries {
		if err = dialAny(ctx, from, urls); err == nil {
			return nil
		}
		engine.Sleep(ctx, steadyFor)
	}
	if errors.Is(err, conn.ErrNoForwarding) || errors.Is(err, conn.ErrUnreachable) {
		return notProbed(err.Error())
	}
	if unable := dialAny(ctx, from, open); unable != nil {
		return notProbed(unable.Error())
	}
	return err
}

// dialAny returns nil if one of the URLs accepts a connection, and else the last error.
func dialAny(ctx context.Context, from conn.Reader, urls []string) error {
	var last error = notProbed("there is no valid peer URL")
	_, _, _ = inspect.FindListener(ctx, func(ctx context.Context, address string) (c net.Conn, _ error) { // only the errors of dials matter
		c, last = from.Dial(ctx, address)
		if last != nil && ctx.Err() != nil && !errors.Is(last, conn.ErrNoForwarding) {
			last = fmt.Errorf("no answer from %s within %s", address, dialPatience)
		}
		return c, last
	}, urls, dialPatience)
	return last
}
