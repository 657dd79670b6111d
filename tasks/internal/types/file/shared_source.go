package file

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"
)

const (
	sourceWindow = 16 << 20 // bytes that a target may be behind the first
	sourceBlock  = 1 << 20  // bytes that are read at a time
	// lagPatience is how long the other targets wait for one that reads nothing. They do keep pace with one that is
	// only slow, since the task waits for all targets anyway.
	lagPatience = 3 * time.Second
)

// openFunc opens a file at an offset. The file can be read until ctx ends.
type openFunc func(ctx context.Context, offset int64) (io.ReadCloser, error)

// sharedSources lets the uploads of a command read a file once for all targets that it goes to at the same time.
// No target sends the file to another, because hosts need no such access otherwise.
type sharedSources struct {
	mu     sync.Mutex
	latest map[string]*sharedSource // by what identifies the file and its content
}

// join returns a reader of a file of about this size, which opens nothing before its first read. It must be closed.
func (all *sharedSources) join(ctx context.Context, key string, size int64, open openFunc) io.ReadCloser {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := &sourceReader{open: open}
	r.ctx, r.cancel = context.WithCancel(ctx)
	if s := all.latest[key]; s != nil && s.admit(r) {
		return r
	}
	s := &sharedSource{window: min(size+1, sourceWindow), changed: make(chan struct{})}
	s.admit(r)
	if all.latest == nil {
		all.latest = map[string]*sharedSource{}
	}
	all.latest[key] = s
	return r
}

// sharedSource is one pass over a file. It keeps the latest bytes, for the readers that have not had them.
type sharedSource struct {
	window int64 // the length of ring

	mu         sync.Mutex
	readers    []*sourceReader
	ring       []byte        // has the byte at an offset at that offset modulo window
	start, end int64         // the offsets in the file between which ring is valid
	err        error         // follows end
	changed    chan struct{} // closed and replaced at each change
	stop       func()        // ends the pass; nil before it has begun
	isOver     bool          // the last reader has left
}

// admit adds a reader, unless the beginning of the file is gone.
func (s *sharedSource) admit(r *sourceReader) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	hasFailed := s.err != nil && s.err != io.EOF
	if s.start > 0 || s.isOver || hasFailed {
		return false
	}
	r.shared = s
	s.readers = append(s.readers, r)
	return true
}

func (s *sharedSource) leave(r *sourceReader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers = slices.DeleteFunc(s.readers, func(other *sourceReader) bool { return other == r })
	s.announce()
	if len(s.readers) > 0 {
		return
	}
	s.isOver, s.ring = true, nil
	if s.stop != nil {
		s.stop()
	}
}

func (s *sharedSource) announce() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// awaitChange releases the lock while it waits. It returns false if ctx ends first.
func (s *sharedSource) awaitChange(ctx context.Context) bool {
	changed := s.changed
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-changed:
		return true
	case <-ctx.Done():
		return false
	}
}

// errLagged says that the bytes which a reader needs next are gone.
var errLagged = errors.New("the reader has lagged")

// take copies the reader's next bytes to b.
func (s *sharedSource) take(r *sourceReader, b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop == nil {
		var ctx context.Context
		ctx, s.stop = context.WithCancel(context.WithoutCancel(r.ctx)) // the pass may outlast this reader
		s.ring = make([]byte, s.window)
		go s.readAll(ctx, r.open)
	}
	for r.offset == s.end {
		if s.err != nil {
			return 0, s.err
		}
		if !s.awaitChange(r.ctx) {
			return 0, r.ctx.Err()
		}
	}
	if r.offset < s.start {
		return 0, errLagged
	}
	n := copy(b, s.slice(r.offset, s.end-r.offset))
	r.offset += int64(n)
	s.announce()
	return n, nil
}

// slice returns the place in the ring for at most so many bytes from an offset.
func (s *sharedSource) slice(offset, length int64) []byte {
	at := offset % s.window
	return s.ring[at:min(at+length, s.window)]
}

func (s *sharedSource) readAll(ctx context.Context, open openFunc) {
	file, err := open(ctx, 0)
	if err != nil {
		s.add(0, err)
		return
	}
	defer file.Close()
	for err == nil {
		free := s.makeRoom(ctx)
		if free == nil {
			return
		}
		n := 0
		for err == nil && n < len(free) { // io.ReadFull would hide whose ErrUnexpectedEOF it returns
			var more int
			more, err = file.Read(free[n:])
			n += more
		}
		s.add(n, err)
	}
}

// add notes that so many bytes were read into the ring, and the error that follows them.
func (s *sharedSource) add(n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end += int64(n)
	s.err = err
	s.announce()
}

// makeRoom returns the place for the next block; nil if the last reader has left. It waits until no reader needs what is
// there, or until one has waited too long for the block.
func (s *sharedSource) makeRoom(ctx context.Context) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isOver {
		return nil
	}
	free := s.slice(s.end, sourceBlock)
	start := max(0, s.end+int64(len(free))-s.window)
	needsOld := func(r *sourceReader) bool { return s.start <= r.offset && r.offset < start }
	needsNew := func(r *sourceReader) bool { return r.offset == s.end }
	for slices.ContainsFunc(s.readers, needsOld) && !slices.ContainsFunc(s.readers, needsNew) && s.awaitChange(ctx) {
	}
	ctx, cancel := context.WithTimeout(ctx, lagPatience)
	defer cancel()
	for slices.ContainsFunc(s.readers, needsOld) && s.awaitChange(ctx) {
	}
	s.start = start
	return free
}

// sourceReader is one target's view of a file. It may be closed during a read, because a write to a host can fail while
// its sender still waits for content.
type sourceReader struct {
	ctx    context.Context
	cancel func()
	open   openFunc
	shared *sharedSource
	offset int64 // of its next byte; guarded by shared.mu

	reading sync.Mutex
	own     io.ReadCloser // after it has lagged
}

func (r *sourceReader) Read(b []byte) (int, error) {
	r.reading.Lock()
	defer r.reading.Unlock()
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	if r.own == nil {
		n, err := r.shared.take(r, b)
		if err != errLagged {
			return n, err
		}
		r.shared.leave(r)
		if r.own, err = r.open(r.ctx, r.offset); err != nil {
			return 0, err
		}
	}
	return r.own.Read(b)
}

func (r *sourceReader) Close() error {
	r.cancel()
	r.reading.Lock()
	defer r.reading.Unlock()
	r.shared.leave(r)
	if r.own != nil {
		return r.own.Close()
	}
	return nil
}
