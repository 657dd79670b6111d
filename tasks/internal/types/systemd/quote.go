package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/etcdlog"
)

// Limits for the lines of a unit's journal that an error quotes.
const (
	quotedLines   = 3
	maxQuotedLine = 300 // bytes per line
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
	entries, jerr := l.Host.Journal(ctx, conn.JournalQuery{Unit: unit, Since: begun.Add(-time.Minute), Lines: etcdlog.SearchedLines})
	entries = pick(entries, u.InvocationID)
	if jerr != nil || len(entries) == 0 {
		return fmt.Errorf("%s: %w", text, err)
	}
	return engine.Tag(errors.New(text+". Last lines of its journal:\n\n  "+strings.Join(linesToQuote(entries), "\n  ")+"\n"), err)
}

// linesToQuote returns the lines that say best why a process ended, each with its time: those that name the cause,
// then the newest other errors, in their order. Without any, it returns the newest lines.
func linesToQuote(entries []conn.JournalEntry) []string {
	type errorLine struct {
		text, quoted string
		isCause      bool
	}
	var lines []string
	var errorLines []errorLine
	for _, e := range entries {
		l := etcdlog.Parse(e)
		text := l.Text()
		if strings.HasPrefix(text, "Failed to detect schema version") && !l.NamesCause() {
			continue // every member logs that until it has data
		}
		if len(text) > maxQuotedLine { // the cause is mostly at the end
			text = strings.ToValidUTF8(text[:maxQuotedLine/2], "") + " … " + strings.ToValidUTF8(text[len(text)-maxQuotedLine/2:], "")
		}
		quoted := etcdlog.Stamp(e.Time, text)
		lines = append(lines, quoted)
		if !l.NamesCause() && !etcdlog.IsErrorLine(e, 3) {
			continue
		}
		errorLines = slices.DeleteFunc(errorLines, func(old errorLine) bool { return old.text == text }) // each attempt to start repeats it
		errorLines = append(errorLines, errorLine{text, quoted, l.NamesCause()})
	}
	for len(errorLines) > quotedLines {
		i := max(0, slices.IndexFunc(errorLines, func(l errorLine) bool { return !l.isCause }))
		errorLines = slices.Delete(errorLines, i, i+1)
	}
	if len(errorLines) > 0 {
		return lists.Map(errorLines, func(l errorLine) string { return l.quoted })
	}
	return lines[max(0, len(lines)-quotedLines):]
}
