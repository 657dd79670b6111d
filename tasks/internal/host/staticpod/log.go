package staticpod

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// logScript prints the ends of the last two logs, each after an empty line. Together they fit into
// conn.MaxOutput.
const logScript = `list_logs | tail -n 2 | while read -r log; do echo; tail -n "$1" "$log" | tail -c 500000; done`

// ReadLog returns what etcd has written in its last two starts, or with q.PID1 what kubelet says of the
// pod. kubelet removes the logs of a pod soon after its manifest is parked.
func ReadLog(ctx context.Context, r conn.Reader, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	lines := cmp.Or(q.Lines, 1000)
	if q.PID1 {
		all, err := r.Journal(ctx, conn.JournalQuery{Unit: kubelet, Since: q.Since})
		all = slices.DeleteFunc(all, func(e conn.JournalEntry) bool { return !strings.Contains(e.Message, etcdPod) })
		return all[max(0, len(all)-lines):], err
	}
	result, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", processesScript + logScript, "sh", strconv.Itoa(lines)}, Unaffected: true})
	all := slices.DeleteFunc(parseLog(string(result.Stdout)), func(e conn.JournalEntry) bool { return e.Time.Before(q.Since) })
	return all[max(0, len(all)-lines):], err
}

// parseLog reads lines in the form of container runtimes: time, stream, F or P for a full or a partial
// line, and the text. The logs have no process IDs, so each start gets a number in their place.
func parseLog(text string) (all []conn.JournalEntry) {
	start, partial := 0, ""
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" {
			start, partial = start+1, ""
		}
		fields := strings.SplitN(line, " ", 4)
		at, err := time.Parse(time.RFC3339Nano, fields[0])
		if err != nil || len(fields) < 4 {
			continue
		}
		if partial += fields[3]; fields[2] != "P" {
			all = append(all, conn.JournalEntry{Time: at, Priority: 6, PID: start, Message: strings.ToValidUTF8(partial, "?")})
			partial = ""
		}
	}
	return all
}
