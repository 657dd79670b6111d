//go:build !companion

package memberdata

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// segment is one file of a WAL.
type segment struct {
	path     string
	sequence uint64
	first    uint64 // the index of its first entry
}

// listSegments returns the files of a WAL, the oldest first. If there is none, the error is wal.ErrFileNotFound.
func listSegments(dir string) (all []segment, err error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if sequence, first, ok := rawformat.ParseWALName(f.Name()); ok {
			all = append(all, segment{filepath.Join(dir, f.Name()), sequence, first})
		}
	}
	if len(all) == 0 {
		return nil, wal.ErrFileNotFound
	}
	return all, nil
}

// walReader reads the records of consecutive segments.
type walReader struct {
	segments []segment
	files    []*os.File
	current  int32 // the position of the segment that is being read
}

// openSegments leaves out the oldest segments if a running etcd has removed them meanwhile. The caller has to call close.
func openSegments(all []segment) (*walReader, error) {
	w := &walReader{}
	for _, s := range all {
		f, err := os.Open(s.path)
		if errors.Is(err, fs.ErrNotExist) && len(w.files) == 0 {
			continue
		}
		if err != nil {
			w.close()
			return nil, err
		}
		w.segments = append(w.segments, s)
		w.files = append(w.files, f)
	}
	if len(w.files) == 0 {
		return nil, wal.ErrFileNotFound
	}
	return w, nil
}

func (w *walReader) close() {
	for _, f := range w.files {
		_ = f.Close() // nothing was written
	}
}

// segmentReader notes in its walReader that it is being read.
type segmentReader struct {
	fileutil.FileReader
	of       *walReader
	position int32
	ahead    *bufio.Reader // shared by all segments: the decoder itself reads 4 KiB at a time
}

func (s segmentReader) Read(b []byte) (int, error) {
	if s.of.current != s.position {
		s.of.current = s.position
		s.ahead.Reset(io.NewSectionReader(s.of.files[s.position], 0, math.MaxInt64))
	}
	return s.ahead.Read(b)
}

// rewind returns the input of a decoder, from the beginning.
func (w *walReader) rewind() (readers []fileutil.FileReader) {
	w.current = -1
	ahead := bufio.NewReaderSize(nil, 64<<10)
	for i, f := range w.files {
		readers = append(readers, segmentReader{fileutil.NewFileReader(f), w, int32(i), ahead})
	}
	return readers
}

// errEnough ends a walk early, and without an error.
var errEnough = errors.New("no further record is needed")

// walk calls visit for each record that is not a checksum. Only the last record of the last segment may be
// incomplete, since etcd has not acknowledged it then. Anywhere else, that would hide the entries after it.
func (w *walReader) walk(d recordDecoder, visit func(*walpb.Record) error) error {
	for r := new(walpb.Record); ; {
		err := d.Decode(r)
		isInLastSegment := int(w.current) == len(w.files)-1
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF) && isInLastSegment:
			return nil
		case err != nil:
			return err
		case r.GetType() == wal.CrcType:
			if last := d.LastCRC(); last != 0 && r.Validate(last) != nil {
				return wal.ErrCRCMismatch
			}
			d.UpdateCRC(r.GetCrc())
			continue
		}
		switch err := visit(r); {
		case errors.Is(err, errEnough):
			return nil
		case err != nil:
			return err
		}
	}
}
