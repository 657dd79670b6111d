package verify

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
)

// findingTimeout limits the search for members on this machine.
const findingTimeout = 3 * time.Second

// countMembersOn returns how many members share the machine of a host. isHere says that the host is this machine, as
// those of a sandbox are.
func countMembersOn(ctx context.Context, l engine.Look, host string, isHere bool) (n int) {
	if isHere {
		n = countMembersHere(ctx, l)
	}
	if slices.Contains(l.Cluster.Members, host) {
		return max(n, 1)
	}
	return n
}

// countMembersHere returns how many members run on this machine. It goes by their addresses, since the user of a timer
// may see neither their processes nor their files.
func countMembersHere(ctx context.Context, l engine.Look) int {
	if runtime.GOOS != "linux" {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, findingTimeout)
	defer cancel()
	areHere := lists.MapParallel(l.Cluster.Members, func(host string) bool {
		addresses := lists.FlatMap(l.Cluster.PeerURLs[host], func(url string) []netip.Addr {
			found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", locality.HostOf(url)) // a machine knows its own names
			return found
		})
		if slices.ContainsFunc(addresses, netip.Addr.IsLoopback) {
			return !isOtherMachine(ctx, l, host)
		}
		return slices.ContainsFunc(addresses, isOwnAddress)
	})
	return len(lists.Without(areHere, false))
}

// isOwnAddress asks the routing table, and sends nothing. The service of a timer may not list the interfaces.
func isOwnAddress(address netip.Addr) bool {
	address = address.Unmap()
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(address, 1)))
	if err != nil {
		return false
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap() == address
}

// isOtherMachine reports whether a host is shown to have another kernel than this machine.
func isOtherMachine(ctx context.Context, l engine.Look, host string) bool {
	const bootID = "/proc/sys/kernel/random/boot_id"
	own, err := os.ReadFile(bootID)
	if err != nil || l.At == nil {
		return false
	}
	r, err := l.At(ctx, host)
	if err != nil {
		return false
	}
	other, err := r.Query(ctx, conn.Command{Argv: []string{"cat", bootID}, Brief: true})
	return err == nil && other.ExitCode == 0 && !bytes.Equal(own, other.Stdout)
}
