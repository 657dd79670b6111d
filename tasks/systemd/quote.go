package systemd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// Limits for the lines of a unit's journal that an error quotes.
const (
	quotedLines   = 3
	maxQuotedLine = 300 // bytes per line
	searchedLines = 500 // lines searched for errors: after a panic, Go prints the stacks of all goroutines
)

// entriesAfterStart returns the entries that belong to the unit's current start, or to
// failed attempts since the start was requested. Older output is not the cause of a new
// failure. before is the InvocationID when the start was requested; systemd drops that
// of a stopped unit.
func entriesAfterStart(entries []conn.JournalEntry, before, now string) []conn.JournalEntry {
	if before == now {
		return entries // the start was already running
	}
	for i, e := range slices.Backward(entries) {
		if before != "" && e.Invocation == before {
			return entries[i+1:]
		}
	}
	if i := firstEntry(entries, now); i >= 0 { // the one before may have been stopped before its first line
		return entries[i:]
	}
	if before != "" {
		return entries
	}
	// If a start fails at once, its process may end before the journal has found out
	// the InvocationID, and its lines have none.
	unknown := len(entries)
	for unknown > 0 && entries[unknown-1].Invocation == "" {
		unknown--
	}
	if unknown < len(entries) {
		return entries[unknown:]
	}
	return entries
}

// firstEntry returns the index of the invocation's first entry; -1 if it has none.
func firstEntry(entries []conn.JournalEntry, invocation string) int {
	return slices.IndexFunc(entries, func(e conn.JournalEntry) bool { return e.Invocation == invocation && invocation != "" })
}

// notActiveError adds the unit's state and the last lines of its journal to err, the
// error of a start. Lines of an earlier start are left out.
func notActiveError(ctx context.Context, l engine.Look, unit string, begun time.Time, before string, err error) error {
	pick := func(entries []conn.JournalEntry, now string) []conn.JournalEntry {
		return entriesAfterStart(entries, before, now)
	}
	return withJournal(ctx, l, unit, notActive, begun, pick, err)
}

// notActive is the failure of a start.
const notActive = "did not become active"

// withJournal is notActiveError for any failure, with the lines of the last minute that pick selects. pick
// gets the unit's InvocationID.
func withJournal(ctx context.Context, l engine.Look, unit, failure string, begun time.Time, pick func([]conn.JournalEntry, string) []conn.JournalEntry, err error) error {
	late := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)
	// The task's time may be over; reading the cause gets a few seconds of its own.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	u, uerr := l.Host.Unit(ctx, unit)
	if uerr != nil {
		return fmt.Errorf("%s: %w", unit, err)
	}
	text := unit + " " + failure
	if late {
		text += fmt.Sprintf(" within %s", elapsedSince(begun))
	}
	text += fmt.Sprintf("; it is %q", u.ActiveState+" ("+u.SubState+")")
	entries, jerr := l.Host.Journal(ctx, conn.JournalQuery{Unit: unit, Since: begun.Add(-time.Minute), Lines: searchedLines})
	entries = pick(entries, u.InvocationID)
	if jerr != nil || len(entries) == 0 {
		return fmt.Errorf("%s: %w", text, err)
	}
	return engine.Tag(errors.New(text+". Last lines of its journal:\n\n  "+strings.Join(linesToQuote(entries), "\n  ")+"\n"), err)
}

// linesToQuote returns the lines that say best why a process ended: those that name the cause,
// then the newest other errors, in their order. Without any, it returns the newest lines.
func linesToQuote(entries []conn.JournalEntry) []string {
	var lines, errorLines []string
	var causes []bool // of errorLines
	for _, e := range entries {
		text := plainMessage(e.Message)
		cause := namesCause(e, text)
		if len(text) > maxQuotedLine { // the cause is mostly at the end
			text = strings.ToValidUTF8(text[:maxQuotedLine/2], "") + " … " + strings.ToValidUTF8(text[len(text)-maxQuotedLine/2:], "")
		}
		lines = append(lines, text)
		if !cause && !isErrorLine(e, 3) {
			continue
		}
		if i := slices.Index(errorLines, text); i >= 0 { // each attempt to start repeats it
			errorLines, causes = slices.Delete(errorLines, i, i+1), slices.Delete(causes, i, i+1)
		}
		errorLines, causes = append(errorLines, text), append(causes, cause)
	}
	for len(errorLines) > quotedLines {
		i := max(0, slices.Index(causes, false))
		errorLines, causes = slices.Delete(errorLines, i, i+1), slices.Delete(causes, i, i+1)
	}
	if len(errorLines) > 0 {
		return errorLines
	}
	return lines[max(0, len(lines)-quotedLines):]
}

// causeText is in lines that name the reason for the end of etcd without being errors: those of
// a Go program that panics, of a member that was removed from its cluster, of settings that
// etcd refuses, and of systemd if it cannot start the program. etcd 3.4 marks its last line with C.
var causeText = lazyregexp.New(`^\s*panic: |^fatal error: |member has been permanently removed|data-dir used by this member must be removed|` +
	`^flag provided but not defined: |^invalid (boolean )?value .* for (flag )?-|^failed to verify flags: |` +
	`: Failed at step [A-Z_]+ spawning |: Failed to load environment files: |^\S+ \S+ C \| `)

// namesCause reports whether a line names the reason why its process ended.
func namesCause(e conn.JournalEntry, text string) bool {
	z, ok := parseZapLine(e.Message)
	return causeText.MatchString(text) || ok && (z.Level == "fatal" || z.Level == "panic")
}

// zapLine is a line of etcd's log: a JSON object, at any priority.
type zapLine struct {
	Level string `json:"level"`
	Msg   string `json:"msg"`
	Error string `json:"error"`
}

func parseZapLine(message string) (z zapLine, ok bool) {
	if !strings.HasPrefix(message, "{") {
		return z, false
	}
	return z, json.Unmarshal([]byte(message), &z) == nil && z.Level != ""
}

// plainMessage returns the message of a line without the JSON of etcd's log.
func plainMessage(message string) string {
	z, ok := parseZapLine(message)
	switch {
	case !ok:
	case z.Error != "" && z.Error != z.Msg:
		message = z.Msg + ": " + z.Error
	default:
		message = z.Msg
	}
	return secret.Mask(message) // before it is shortened, after which a secret may not look like one
}

// isErrorLine reports whether a line is an error: its priority is worst or more severe,
// or etcd logged it at level error or worse.
func isErrorLine(e conn.JournalEntry, worst int) bool {
	if e.Priority <= worst {
		return true
	}
	z, ok := parseZapLine(e.Message)
	return ok && (z.Level == "error" || z.Level == "fatal" || z.Level == "panic" || z.Level == "dpanic")
}
