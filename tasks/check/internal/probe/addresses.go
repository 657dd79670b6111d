package probe

import (
	"context"
	"net/netip"
	"strings"
)

// ListAddresses returns the addresses of the host's network interfaces; nil if they cannot be read.
func (h Host) ListAddresses(ctx context.Context) (all []netip.Addr) {
	const script = `PATH=$PATH:/usr/sbin:/sbin; ip -o addr show | awk '{print $4}' | grep . || hostname -I | tr ' ' '\n'`
	for _, line := range h.query(ctx, script) {
		text, _, _ := strings.Cut(line, "/")
		if address, err := netip.ParseAddr(text); err == nil {
			all = append(all, address)
		}
	}
	return all
}
