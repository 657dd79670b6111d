package journal

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The note says why a journal could not be written. It has its place on the disk from the
// beginning, so that it can be written when the disk is full.
const (
	noteName = "note"
	noteSize = 1024 // bytes; what is unused is blank
)

// Note returns why the journal in dir could not be written by the last process that had it
// open; "" if it could, or if that is not known.
func Note(dir string) string {
	text, err := os.ReadFile(filepath.Join(dir, noteName))
	if err != nil || len(text) > noteSize {
		return ""
	}
	return strings.TrimSpace(string(text))
}

func clearNote(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, noteName), os.O_CREATE|os.O_WRONLY, 0o600) // keeps its place on the disk
	if err != nil {
		return err
	}
	_, err = f.WriteAt(bytes.Repeat([]byte(" "), noteSize), 0)
	return errors.Join(err, f.Close())
}

// writeNote writes the note over the old one. Without it the run only looks as if its process
// had died, so an error changes nothing.
func writeNote(dir string, cause error) {
	f, err := os.OpenFile(filepath.Join(dir, noteName), os.O_WRONLY, 0)
	if err != nil {
		return
	}
	text := cause.Error()
	_, err = f.WriteAt([]byte(text[:min(len(text), noteSize)]), 0)
	_ = errors.Join(err, f.Sync(), f.Close())
}

// giveUpSpace frees the space that a finished run no longer needs. An error only leaves it in
// use. The reserve stays as an empty file with its time, which is when the run was created.
func giveUpSpace(dir string) {
	_ = os.Remove(filepath.Join(dir, noteName))
	path := filepath.Join(dir, reserveName)
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && os.Truncate(path, 0) == nil {
		_ = os.Chtimes(path, time.Time{}, info.ModTime())
	}
}

// GiveUpSpace frees the space that a run in dir still keeps, if the run is over: it has ended, or
// its process died before the first record. A run that can be
// resumed or aborted keeps it, since that has to be possible on a full disk.
func GiveUpSpace(dir string) {
	info, err := os.Lstat(filepath.Join(dir, reserveName))
	if err != nil || info.Size() == 0 {
		return
	}
	if last, ok := lastLine(dir); ok && (recordType(last) == "end" || len(last) == 0 && !InUse(dir)) {
		giveUpSpace(dir)
	}
}

// lastLine returns the payload of the journal's last line without any checks, and nothing for an
// empty journal; false if it cannot be read, or is too long to be looked at in passing.
func lastLine(dir string) (payload []byte, ok bool) {
	f, err := openFile(dir, os.O_RDONLY)
	if err != nil {
		return nil, false
	}
	defer f.Close() // read only
	info, err := f.Stat()
	if err != nil {
		return nil, false
	}
	end := make([]byte, min(info.Size(), 64<<10))
	if _, err := f.ReadAt(end, info.Size()-int64(len(end))); err != nil || len(end) == 0 {
		return nil, err == nil
	}
	text, whole := bytes.CutSuffix(end, []byte("\n"))
	_, last, hasSeveral := bytes.CutLast(text, []byte("\n"))
	if !whole || !hasSeveral {
		return nil, false
	}
	parts := bytes.SplitN(last, []byte(" "), 3)
	return parts[len(parts)-1], true
}
