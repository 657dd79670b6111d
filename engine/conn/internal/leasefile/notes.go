package leasefile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

const (
	maxNote = 16 << 10 // bytes of one file; notes() in ssh/host.sh has the same limit

	// MaxNotes is how many bytes of all notes of a host are read.
	MaxNotes = 4 << 20
)

var noteName = lazyregexp.New(`^\w[\w.-]{0,63}$`)

// NotesDir returns the directory of the run notes for the user of this process. It survives a reboot.
func NotesDir() (string, error) {
	if os.Geteuid() == 0 {
		return "/var/lib/etcdplay/notes", nil
	}
	dir, err := Dir()
	return filepath.Join(filepath.Dir(dir), "notes"), err
}

// CheckNotes returns an error unless each key is a plain file name, and each value is one short line.
func CheckNotes(changes map[string]string) error {
	for name, line := range changes {
		if !noteName.MatchString(name) {
			return fmt.Errorf("%q is not a valid name for a run note", name)
		}
		if len(line) >= maxNote || strings.ContainsAny(line, "\n\x00") {
			return fmt.Errorf("the run note %s is not one line of less than %d bytes", name, maxNote)
		}
	}
	return nil
}

// ExchangeNotes stores each line of changes in dir under its name, or removes that file if the line is empty. It
// returns the first lines of all files afterwards. Without changes, it creates nothing.
func ExchangeNotes(ctx context.Context, dir string, changes map[string]string) ([]string, error) {
	if err := cmp.Or(ctx.Err(), CheckNotes(changes)); err != nil {
		return nil, err
	}
	if len(changes) > 0 {
		if err := changeNotes(dir, changes); err != nil {
			return nil, err
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var lines []string
	size := 0
	for _, e := range entries {
		isNote := e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".")
		if !isNote || size > MaxNotes {
			continue
		}
		if line := readNote(filepath.Join(dir, e.Name())); line != "" {
			lines = append(lines, line)
			size += len(line)
		}
	}
	return lines, nil
}

// readNote returns "" for a file that cannot be read, so that one damaged file does not hide the others.
func readNote(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()                                   // read only
	data, _ := io.ReadAll(io.LimitReader(f, maxNote)) // the caller rejects an incomplete line
	line, _, _ := strings.Cut(string(data), "\n")
	return line
}

func changeNotes(dir string, changes map[string]string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	var failed error
	for name, line := range changes {
		failed = cmp.Or(failed, changeNote(dir, name, line))
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(failed, d.Sync(), d.Close())
}

func changeNote(dir, name, line string) error {
	path := filepath.Join(dir, name)
	if line == "" {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	return journal.ReplaceFile(path, []byte(line+"\n"))
}
