package probe

import (
	"context"
	"fmt"
)

// readersScript prints the PID of each process of etcdplay that works on the host's files, and of its children, which
// receive the binary. A number of bytes follows: what the process has read, plus its resident memory, since a database is
// mapped. The counters of the threads leave out children that have exited. The brackets keep the script from finding itself.
const readersScript = `cd /proc || exit
for found in $(grep -ls 'on-hos[t]' [0-9]*/cmdline); do
	parent=${found%/*}
	[ -z "$SANDBOX_ROOT" ] || grep -qsF "SANDBOX_ROOT=$SANDBOX_ROOT" "$parent/environ" || continue
	for pid in "$parent" $(cat "$parent"/task/*/children); do
		cat "$pid"/task/*/io "$pid/status" |
			awk -v pid="$pid" '/^(rchar|read_bytes):/ { n += $2 } /^VmRSS:/ { n += $2 * 1024 } END { printf "%s %.0f\n", pid, n }'
	done
done`

// MeasureReaders returns, by PID, a number of bytes that grows while a process of etcdplay reads data on the host.
func (h Host) MeasureReaders(ctx context.Context) map[int]int64 {
	all := map[int]int64{}
	for _, line := range h.query(ctx, readersScript) {
		var pid int
		var bytes int64
		if _, err := fmt.Sscan(line, &pid, &bytes); err == nil {
			all[pid] = bytes
		}
	}
	return all
}
