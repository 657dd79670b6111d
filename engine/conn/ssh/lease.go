package ssh

import (
	"context"
	"errors"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/leasefile"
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

// ExchangeNotes stores each line of changes as a run note with that name, or removes the note if the line is empty. It
// returns all notes of the host afterwards. They are files beside the host's epoch, and survive a reboot.
func (h *Host) ExchangeNotes(ctx context.Context, changes map[string]string) ([]string, error) {
	if err := leasefile.CheckNotes(changes); err != nil {
		return nil, h.wrapError("run notes", "", err)
	}
	script := []string{"notes"}
	for name, line := range changes {
		script = append(script, quote(name, line))
	}
	a, err := h.runReadOnly(ctx, strings.Join(script, " "), leasefile.MaxNotes) // repeating it is harmless
	switch {
	case err != nil:
		return nil, h.wrapError("run notes", "", err)
	case a.status != 0:
		return nil, h.hostError("run notes", "", a.status, a.stderr)
	}
	var lines []string
	for _, file := range strings.Split(string(a.stdout), " <==\n")[1:] {
		if line, _, _ := strings.Cut(file, "\n"); line != "" {
			lines = append(lines, line)
		}
	}
	return lines, nil
}
