// Package journal writes and reads the append-only record of one run: lines chained
// by a checksum, each on disk before Append returns. It knows files and bytes, and
// how values are encoded. It must not know what the records mean. ReplaceFile writes
// other local files that must survive a power cut.
//
// A line is
//
//	SEQ SP CRC SP PAYLOAD LF
//
// SEQ counts from 1 in decimal. CRC is eight lower-case hex digits, CRC-32C over
// the four bytes (big-endian) of the line before's CRC, zero for the first, and
// the payload. PAYLOAD is one JSON object without a line feed. The chain shows
// torn, changed, swapped, doubled and missing lines. It is not a signature: everyone
// who can write the file can forge it, so only its owner may have access.
//
// Begin with Create, Open and Append; Load is the check of the format.
package journal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const (
	// Version is the format that this package writes. The first payload holds it
	// as "v".
	Version = 1

	// Reserve is the size in bytes of a file that is deleted when the disk is full, to
	// make room for the last records.
	Reserve = 256 << 10

	fileName    = "journal"
	reserveName = "reserve"

	// lockPatience is how long to wait for the lock. InUse holds it for an instant
	// while it checks whether a run does.
	lockPatience = 300 * time.Millisecond
)

var (
	// ErrLocked says that another process has the journal open for writing.
	ErrLocked = errors.New("run journal is in use by another etcdplay")
	// ErrEnded says that the run is over and its journal closed.
	ErrEnded = errors.New("run journal has ended")
	// ErrPerms says that other users may have changed the journal.
	ErrPerms = errors.New("run journal is not private to this user")
	// ErrVersion says that another version of etcdplay wrote the journal.
	ErrVersion = errors.New("run journal has an unsupported format")
)

// file is the part of *os.File that a Journal uses.
type file interface {
	io.Writer
	Sync() error
	Truncate(size int64) error
	Close() error
}

// Journal is a run's journal, open for writing. It is not safe for concurrent use.
type Journal struct {
	// Mirror, if not nil, gets each payload that is on disk here, and returns once a second store
	// has it for good. An error means that the store may not have it, or has refused it because the
	// run is no longer this writer's.
	Mirror func(payload []byte) error

	f       file
	dir     string
	seq     uint64
	crc     uint32
	size    int64
	ended   bool
	failure error // of an earlier write; nothing is written after it
}

// Create creates the folder dir, which must not exist, and an empty, locked journal
// in it. The journal and all folders above it are on disk when Create returns.
func Create(dir string) (*Journal, error) {
	parent := filepath.Dir(dir)
	if err := MakeDir(parent); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, fileName), os.O_CREATE|os.O_EXCL|os.O_RDWR|os.O_APPEND|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := lockForWriting(f); err != nil {
		return nil, closeAfter(f, err)
	}
	if err := os.WriteFile(filepath.Join(dir, reserveName), make([]byte, Reserve), 0o600); err != nil {
		return nil, closeAfter(f, err)
	}
	if err := clearNote(dir); err != nil {
		return nil, closeAfter(f, err)
	}
	if err := f.Sync(); err != nil {
		return nil, closeAfter(f, err)
	}
	for _, d := range []string{dir, parent} {
		if err := SyncDir(d); err != nil {
			return nil, closeAfter(f, err)
		}
	}
	return &Journal{f: f, dir: dir}, nil
}

// Repair says that the journal's last line was torn and has been cut off.
type Repair struct {
	Copy string // path of a copy of the file as it was found
	Lost int    // bytes cut off
}

// Open opens the journal in dir for writing and returns its payloads. A line
// that was not written to its end is cut off, after the whole file has been
// copied to journal.broken.N; any other damage is a *CorruptError and changes
// nothing.
func Open(dir string) (*Journal, []json.RawMessage, *Repair, error) {
	if err := checkDir(dir); err != nil {
		return nil, nil, nil, err
	}
	f, err := openFile(dir, os.O_RDWR|os.O_APPEND)
	if err != nil {
		return nil, nil, nil, err
	}
	if err := lockForWriting(f); err != nil {
		return nil, nil, nil, closeAfter(f, err)
	}
	count := readCount(dir)
	data, err := io.ReadAll(f)
	if err != nil {
		return nil, nil, nil, closeAfter(f, err)
	}
	l, err := loadCounted(data, count)
	if err != nil {
		return nil, nil, nil, closeAfter(f, err)
	}
	j := &Journal{f: f, dir: dir, seq: uint64(len(l.Payloads)), crc: l.crc, size: int64(len(data))}
	repair, err := j.repair(data, l)
	if err != nil {
		return nil, nil, nil, closeAfter(f, err)
	}
	if n := len(l.Payloads); n > 0 {
		j.ended = recordType(l.Payloads[n-1]) == "end"
	}
	if !j.ended {
		_ = clearNote(dir) // the reserve may still help a run on a full disk
	}
	return j, l.Payloads, repair, nil
}

// Read returns the payloads of the journal in dir, without locking or changing
// it; a torn end is left out. It may be used while another process writes.
func Read(dir string) ([]json.RawMessage, error) {
	if err := checkDir(dir); err != nil {
		return nil, err
	}
	f, err := openFile(dir, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close() // read only
	count := readCount(dir)
	data, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	l, err := loadCounted(data, count)
	return l.Payloads, err
}

// InUse reports whether a process has the journal in dir open for writing.
func InUse(dir string) bool {
	f, err := openFile(dir, os.O_RDONLY)
	if err != nil {
		return false
	}
	defer f.Close() // releases the lock as well
	return errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

// Append writes a record, which must encode to a JSON object, and returns once it is
// on disk and with the Mirror. After an error every further call fails, because it is not known what the
// disk holds, and another attempt would hide that. There is one exception: when the
// disk is full for the first time, the reserve is deleted and the write is repeated.
// A record whose "t" is "end" is the last one; then the reserve is given up.
func (j *Journal) Append(record any) error {
	switch {
	case j.ended:
		return ErrEnded
	case j.failure != nil:
		return j.failure
	}
	line, crc, err := j.renderLine(record)
	if err != nil {
		return err
	}
	err = j.writeLine(line)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = j.retryWithReserve(line, err)
	}
	if err == nil && j.Mirror != nil {
		err = j.Mirror(bytes.TrimSuffix(payloadOf(line), []byte("\n")))
	}
	if err != nil {
		j.failure = fmt.Errorf("journal: %w", err)
		writeNote(j.dir, err)
		return j.failure
	}
	j.seq, j.crc, j.size = j.seq+1, crc, j.size+int64(len(line))
	noteCount(j.dir, j.seq)
	if j.ended = recordType(payloadOf(line)) == "end"; j.ended {
		giveUpSpace(j.dir)
	}
	return nil
}

// Reopen lets records follow an "end". The run stays over for every reader, since it has that record.
func (j *Journal) Reopen() { j.ended = false }

// Tear writes only the first half of the line that Append would write, like a process
// that is killed during the write. It exists for tests.
func (j *Journal) Tear(record any) error {
	line, _, err := j.renderLine(record)
	if err != nil {
		return err
	}
	_, err = j.f.Write(line[:len(line)/2])
	return err
}

// Close releases the lock.
func (j *Journal) Close() error { return j.f.Close() }

func (j *Journal) renderLine(record any) ([]byte, uint32, error) {
	payload, err := json.Marshal(record)
	if err != nil {
		return nil, 0, fmt.Errorf("journal: %w", err)
	}
	line, crc := renderRecord(j.seq+1, j.crc, payload)
	return line, crc, nil
}

func (j *Journal) writeLine(line []byte) error {
	if _, err := j.f.Write(line); err != nil {
		return err
	}
	return j.f.Sync()
}

// retryWithReserve deletes the reserve and writes the line once more.
func (j *Journal) retryWithReserve(line []byte, cause error) error {
	if err := os.Remove(filepath.Join(j.dir, reserveName)); err != nil {
		return cause
	}
	if err := j.f.Truncate(j.size); err != nil {
		return err
	}
	return j.writeLine(line)
}

// repair cuts off a torn last line, or adds a missing last line feed. l describes the
// bytes data of the file.
func (j *Journal) repair(data []byte, l Loaded) (*Repair, error) {
	switch {
	case l.Unended:
		if err := j.writeLine([]byte("\n")); err != nil {
			return nil, err
		}
		j.size++
		return nil, nil
	case l.Good == len(data):
		return nil, nil
	}
	name, err := keepCopy(j.dir, data)
	if err != nil {
		return nil, err
	}
	if err := j.f.Truncate(int64(l.Good)); err != nil {
		return nil, err
	}
	if err := j.f.Sync(); err != nil {
		return nil, err
	}
	j.size = int64(l.Good)
	return &Repair{Copy: name, Lost: len(data) - l.Good}, nil
}

func keepCopy(dir string, data []byte) (string, error) {
	for n := 1; ; n++ {
		name := filepath.Join(dir, fmt.Sprintf("%s.broken.%d", fileName, n))
		f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		if err != nil {
			return "", err
		}
		_, err = f.Write(data)
		if err := cmp.Or(err, f.Sync(), f.Close()); err != nil {
			return "", err
		}
		return name, SyncDir(dir)
	}
}

func recordType(payload []byte) string {
	var r struct {
		T string `json:"t"`
	}
	if json.Unmarshal(payload, &r) != nil {
		return ""
	}
	return r.T
}

// closeAfter closes f after the error err and returns err. An error of Close would
// only hide it.
func closeAfter(f io.Closer, err error) error {
	_ = f.Close()
	return err
}
