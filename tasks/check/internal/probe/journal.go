package probe

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// LastStart returns a host whose journal lacks what a unit has said in earlier starts. While a process of the unit
// runs, that start has not ended yet, so nothing is left out.
func LastStart(r conn.Reader, u conn.Unit) conn.Reader {
	if u.MainPID != 0 {
		return r
	}
	return lastStart{r, u.InvocationID}
}

type lastStart struct {
	conn.Reader
	invocation string
}

func (l lastStart) Journal(ctx context.Context, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	entries, err := l.Reader.Journal(ctx, q)
	return dropEarlierStarts(entries, l.invocation), err
}

// dropEarlierStarts keeps entries without an invocation, which are those of a process that has ended at once.
func dropEarlierStarts(entries []conn.JournalEntry, invocation string) []conn.JournalEntry {
	for i, e := range slices.Backward(entries) {
		if invocation != "" && e.Invocation != "" && e.Invocation != invocation {
			return entries[i+1:]
		}
	}
	return entries
}

// ReadHistory reads the journal, and the times of the files that the start depends on.
func (h Host) ReadHistory(ctx context.Context) (found facts.Journal) {
	entries, _ := h.Reader.Journal(ctx, conn.JournalQuery{Unit: h.Unit.Name, Lines: 2000}) // then there are none
	for _, e := range entries {
		if strings.Contains(e.Message, "ready to serve client requests") {
			found.Served = e.Time
		}
	}
	found.Errors = listErrors(dropEarlierStarts(entries, h.Unit.InvocationID))
	found.Result, found.Changed = h.readResult(ctx), h.listChanged(ctx, found.Served)
	found.Missing = h.query(ctx, `for f; do [ -e "$SANDBOX_ROOT${f#-}" ] || echo "${f#-}"; done`, h.Unit.EnvironmentFiles...)
	return found
}

// listErrors returns at most three. A member without a quorum also logs each request that has timed out, and one
// that stops each listener. That explains nothing.
func listErrors(entries []conn.JournalEntry) (texts []string) {
	var seen []string
	for _, e := range slices.Backward(entries) {
		var line struct{ Level, Msg, Error string }
		if json.Unmarshal([]byte(e.Message), &line) != nil { // etcd 3.4: DATE TIME LEVEL | PACKAGE: TEXT
			if head, text, _ := strings.Cut(e.Message, " | "); len(head) == 28 && strings.Contains("WEC", head[27:]) {
				line.Msg, line.Error, _ = strings.Cut(text, ": ")
			}
		}
		isEffect := strings.Contains(line.Error, "context ") || strings.Contains(line.Error, "request timed out") || strings.Contains(line.Error, "use of closed")
		isCause := line.Error != "" && line.Level != "info" && !isEffect
		if isCause && len(texts) < 3 && !slices.Contains(seen, line.Msg) {
			seen, texts = append(seen, line.Msg), append(texts, fmt.Sprintf("%.250s", secret.Mask(line.Msg+": "+line.Error)))
		}
	}
	return texts
}

// readResult also finds it during the next start, at which systemd has forgotten it.
func (h Host) readResult(ctx context.Context) (result string) {
	switch u := h.Unit; {
	case u.Result == "exit-code" || u.Result == "signal":
		return fmt.Sprint(u.Result, " ", u.ExecMainStatus)
	case u.Result != "success":
		return u.Result
	case u.NRestarts == 0 || u.ActiveState != "activating":
		return ""
	}
	entries, _ := h.Reader.Journal(ctx, conn.JournalQuery{Unit: h.Unit.Name, PID1: true, Lines: 10}) // then there are none
	for _, e := range entries {
		if _, quoted, ok := strings.Cut(e.Message, "Failed with result "); ok {
			result = strings.Trim(quoted, "'.")
		}
	}
	return result
}

// listChanged goes by the time of the inode, which also a new owner, mode or name sets.
func (h Host) listChanged(ctx context.Context, since time.Time) (changed []string) {
	files := slices.Concat([]string{h.Unit.FragmentPath, h.Start.Program(), h.Start.Argv[0], "/etc/hosts", "/etc/hostname", "/etc/fstab"},
		h.Unit.DropInPaths, h.Unit.EnvironmentFiles)
	for _, flag := range h.Start.Flags() {
		if set, _ := h.Start.Setting(flag); strings.HasSuffix(flag, "-file") {
			files = append(files, h.Start.HostPath(set.Value))
		}
	}
	const script = `for f; do f=${f#-}; [ ! -f "$SANDBOX_ROOT$f" ] || echo "$(stat -Lc %.3Z "$SANDBOX_ROOT$f") $f"; done | sort -ru`
	for i, line := range h.query(ctx, script, files...) {
		seconds, file, _ := strings.Cut(line, " ")
		if at, err := strconv.ParseFloat(seconds, 64); err == nil && time.UnixMilli(int64(at*1e3)).After(since) && (i == 0 || !since.IsZero()) {
			changed = append(changed, file)
		}
	}
	return changed
}
