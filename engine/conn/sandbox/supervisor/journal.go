//go:build linux

package supervisor

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// maxJournal is the size in bytes at which the journal file of a unit is rotated. One
// older file is kept, so a unit needs at most twice as much.
const maxJournal = 8 << 20

// journalRecord is one line of a journal file.
type journalRecord struct {
	Seq      uint64    `json:"seq"`
	Time     time.Time `json:"time"`
	Priority int       `json:"priority"`
	PID      int       `json:"pid"`
	PID1     bool      `json:"pid1,omitempty"` // a message of systemd about the unit
	Start    string    `json:"start,omitempty"`
	Message  string    `json:"message"`
}

// unitJournals writes and reads the journals of all units of one host: one file of JSON
// lines for each unit.
type unitJournals struct {
	dir   string
	mu    sync.Mutex
	files map[string]*journalFile
}

type journalFile struct {
	f    *os.File
	size int64
	seq  uint64
}

func newJournals(dir string) *unitJournals {
	return &unitJournals{dir: dir, files: map[string]*journalFile{}}
}

func (j *unitJournals) path(unit string) string { return filepath.Join(j.dir, unit+".jsonl") }

// add appends r. It ignores errors, since a unit must keep running if its journal cannot be
// written.
func (j *unitJournals) add(unit string, r journalRecord) {
	j.mu.Lock()
	defer j.mu.Unlock()
	file, err := j.open(unit)
	if err != nil {
		return
	}
	file.seq++
	r.Seq = file.seq
	r.Message = strings.ToValidUTF8(r.Message, "\uFFFD")
	line, err := json.Marshal(r)
	if err != nil {
		return
	}
	n, _ := file.f.Write(append(line, '\n'))
	file.size += int64(n)
	if file.size > maxJournal {
		file.f.Close()
		delete(j.files, unit)
		_ = os.Rename(j.path(unit), j.path(unit)+".old")
	}
}

// open returns the journal file of the unit. Its sequence numbers continue those of the
// existing files.
func (j *unitJournals) open(unit string) (*journalFile, error) {
	if file := j.files[unit]; file != nil {
		return file, nil
	}
	if err := os.MkdirAll(j.dir, 0o755); err != nil {
		return nil, err
	}
	file := &journalFile{}
	if err := j.scanRecords(unit, func(r journalRecord) { file.seq = r.Seq }); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(j.path(unit), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil {
		file.size = info.Size()
	}
	// A killed supervisor may have left an incomplete line. End it, so that the next record
	// is not lost with it.
	last := []byte("\n")
	if _, err := f.ReadAt(last, max(0, file.size-1)); err == nil && last[0] != '\n' {
		_, _ = f.WriteString("\n") // if that fails, so will the record after it
	}
	file.f = f
	j.files[unit] = file
	return file, nil
}

// scanRecords calls each for every record of a unit. It skips an incomplete line.
func (j *unitJournals) scanRecords(unit string, each func(journalRecord)) error {
	for _, p := range []string{j.path(unit) + ".old", j.path(unit)} {
		text, err := os.ReadFile(p) // about maxJournal bytes at most
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for line := range bytes.Lines(text) {
			var r journalRecord
			if json.Unmarshal(line, &r) == nil && r.Seq > 0 {
				each(r)
			}
		}
	}
	return nil
}

// query returns the entries that match q, oldest first.
func (j *unitJournals) query(q conn.JournalQuery) ([]conn.JournalEntry, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	limit := q.Lines
	if limit <= 0 {
		limit = 1000
	}
	var entries []conn.JournalEntry
	err := j.scanRecords(q.Unit, func(r journalRecord) {
		if r.PID1 != q.PID1 || r.Time.Before(q.Since) {
			return
		}
		entries = append(entries, conn.JournalEntry{
			Time: r.Time, Priority: r.Priority, PID: r.PID, Message: r.Message,
			Cursor: "s=" + strconv.FormatUint(r.Seq, 10), Invocation: r.Start,
		})
		if len(entries) > 2*limit {
			entries = append(entries[:0], entries[len(entries)-limit:]...)
		}
	})
	return entries[max(0, len(entries)-limit):], err
}
