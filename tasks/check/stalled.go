package check

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// stalledScript succeeds if an established TCP connection of the host has repeated a packet or a probe
// without an answer.
const stalledScript = `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "01" && ($7 != "00000000" || $9 > 0) { found = 1 } END { exit !found }'`

// findCutOff returns the other hosts at whose peer URLs a host with a running member gets no connection. If
// packets are dropped, etcd reports a peer as connected for about three more minutes.
//
// It connects only if a connection of the host is stalled: with TLS, etcd logs a warning for each try.
func findCutOff(ctx context.Context, r conn.Reader, hosts []engine.HostSpec) []string {
	if len(hosts) < 2 {
		return nil
	}
	if said, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", stalledScript}}); err != nil || said.ExitCode != 0 {
		return nil
	}
	var e Evidence
	if e.dialMembers(ctx, r, hosts); e.Listening == "" { // sshd may forbid all connections
		return nil
	}
	return e.Unreached
}

// areCutApart reports whether two members answer, and neither host gets a connection to the other.
func (j *judge) areCutApart(a, b world.Member) bool {
	misses := func(from, to world.Member) bool {
		h := j.hostFacts(from.Host)
		return from.Version != "" && h != nil && slices.Contains(h.details().cutOff, to.Host)
	}
	return misses(a, b) && misses(b, a)
}
