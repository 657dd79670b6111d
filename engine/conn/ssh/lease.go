package ssh

import (
	"context"
	"errors"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

var _ conn.Leaser = (*Host)(nil)

// SwapLease implements conn.Leaser. The line is in a file beside the host's ledger. If
// the answer is lost, it repeats the request, which may then find its own line as the
// current one and not swap it.
func (h *Host) SwapLease(ctx context.Context, old, claim string) (conn.Lease, error) {
	if strings.Contains(old+claim, "\n") {
		return conn.Lease{}, h.wrapError("run lock", "", errors.New("the claim has more than one line"))
	}
	if claim == "" { // the run is over, and Close then needs no round trip for the ledger
		h.mu.Lock()
		h.removeSoon = true
		h.mu.Unlock()
	}
	a, err := h.runReadOnly(ctx, "lease "+quote(old, claim), 64<<10)
	switch {
	case err != nil:
		return conn.Lease{}, h.wrapError("run lock", "", err)
	case a.status != 0:
		return conn.Lease{}, h.hostError("run lock", "", a.status, a.stderr)
	}
	clock, line, _ := strings.Cut(strings.TrimSuffix(string(a.stdout), "\n"), "\n")
	word, clock, _ := strings.Cut(clock, " ")
	boot, uptime, _ := strings.Cut(clock, " ")
	l, err := conn.ParseLease(word == "swapped", boot, uptime, line)
	return l, h.wrapError("run lock", "", err)
}
