package systemd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Journalctl returns the command that prints the entries that match q, for ParseJournal,
// which removes those before q.Since: with --since, journalctl of systemd 252 prints the
// oldest lines instead of the newest.
func Journalctl(q conn.JournalQuery) conn.Command {
	lines := q.Lines
	if lines <= 0 {
		lines = 1000
	}
	argv := []string{"journalctl", "--output=json", "--no-pager", "--quiet", "--lines=" + strconv.Itoa(lines)}
	if q.PID1 {
		argv = append(argv, "_PID=1", "UNIT="+q.Unit)
	} else {
		argv = append(argv, "_SYSTEMD_UNIT="+q.Unit)
	}
	return conn.Command{Argv: argv}
}

// ParseJournal parses the output of the command that Journalctl returned. It ignores an
// incomplete last line of a truncated output.
func ParseJournal(q conn.JournalQuery, r conn.Result) ([]conn.JournalEntry, error) {
	if r.ExitCode != 0 {
		return nil, fmt.Errorf("journalctl exited with code %d: %s", r.ExitCode, bytes.TrimSpace(r.Stderr))
	}
	var entries []conn.JournalEntry
	for line := range bytes.Lines(r.Stdout) {
		var raw struct {
			Cursor   string          `json:"__CURSOR"`
			Time     string          `json:"__REALTIME_TIMESTAMP"`
			Priority string          `json:"PRIORITY"`
			PID      string          `json:"_PID"`
			Message  json.RawMessage `json:"MESSAGE"`
			Start    string          `json:"_SYSTEMD_INVOCATION_ID"`
		}
		if !bytes.HasSuffix(line, []byte("\n")) && r.Truncated {
			break
		}
		if err := json.Unmarshal(line, &raw); err != nil {
			return nil, fmt.Errorf("journalctl printed invalid JSON: %w", err)
		}
		micros, err := strconv.ParseInt(raw.Time, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("journalctl printed the invalid time %q", raw.Time)
		}
		e := conn.JournalEntry{Time: time.UnixMicro(micros), Priority: 6, Cursor: raw.Cursor, Message: parseMessage(raw.Message), Invocation: raw.Start}
		if q.PID1 {
			e.Invocation = "" // it is that of systemd, not of the unit
		}
		if n, err := strconv.Atoi(raw.Priority); err == nil && n >= 0 && n <= 7 {
			e.Priority = n
		}
		// An entry without a PID keeps zero.
		e.PID, _ = strconv.Atoi(raw.PID)
		if !e.Time.Before(q.Since) {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// parseMessage returns a message as one line of UTF-8. journalctl prints a string, an
// array of bytes if the message is not UTF-8, or null if it is too long.
func parseMessage(raw json.RawMessage) string {
	var text string
	if json.Unmarshal(raw, &text) != nil {
		var octets []byte // a list of numbers
		if json.Unmarshal(raw, &octets) != nil {
			return ""
		}
		text = string(octets)
	}
	text = strings.ToValidUTF8(text, "\uFFFD")
	return strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", " ")
}
