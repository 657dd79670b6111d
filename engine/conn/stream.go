package conn

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"
	"time"
)

// streamAhead is the number of pieces that Stream requests at a time. They take 1 MiB each.
const streamAhead = 4

// gzip on the host is slower than a fast network. So a stream begins without it.
const (
	lineTrial = time.Second // how long a stream waits for pieces before it judges its line
	slowLine  = 40e6        // bytes a second; gzip does more
)

// Stream reads a regular file of any size on the host of r. It does not notice if the file is
// replaced meanwhile: the caller compares the checksum. Over a slow line, the host compresses it.
// Close must be called.
func Stream(ctx context.Context, r Reader, path string) io.ReadCloser {
	ctx, cancel := context.WithCancel(ctx)
	return &stream{ctx: ctx, cancel: cancel, host: r, path: path}
}

// stream reads a file in pieces of MaxOutput bytes, the limit for the output of a command.
type stream struct {
	ctx    context.Context
	cancel context.CancelFunc
	host   Reader
	path   string

	next int // the piece to request next
	come []chan piece
	have []byte
	err  error

	waited time.Duration // for pieces
	isSlow bool          // the line
	noGzip atomic.Bool   // the host lacks it, or it saves little
}

type piece struct {
	data []byte
	err  error
}

func (s *stream) Read(b []byte) (int, error) {
	for len(s.have) == 0 && s.err == nil {
		s.receive()
	}
	if len(s.have) == 0 {
		return 0, s.err
	}
	n := copy(b, s.have)
	s.have = s.have[n:]
	return n, nil
}

// receive waits for the next piece. The first one is requested alone, since most files have no more.
func (s *stream) receive() {
	for len(s.come) == 0 || s.next > 1 && len(s.come) < streamAhead {
		c, n, isSlow := make(chan piece, 1), s.next, s.isSlow && !IsLocalhost(s.host)
		go func() {
			if isSlow && !s.noGzip.Load() {
				if data, ok := s.readCompressed(n); ok {
					c <- piece{data: data}
					return
				}
			}
			data, err := s.read(n)
			c <- piece{data, err}
		}()
		s.come = append(s.come, c)
		s.next++
	}
	begun := time.Now()
	p := <-s.come[0]
	s.come, s.waited = s.come[1:], s.waited+time.Since(begun)
	received := (s.next - len(s.come)) * MaxOutput
	s.isSlow = s.isSlow || s.waited >= lineTrial && float64(received) < slowLine*s.waited.Seconds()
	if s.have, s.err = p.data, p.err; s.err == nil && len(p.data) < MaxOutput {
		s.err = io.EOF
	}
}

// printPiece is a command of the shell.
const printPiece = `dd if="$SANDBOX_ROOT$1" bs="$2" skip="$3" count=1 iflag=fullblock`

// askPiece runs a script with the arguments of printPiece.
func (s *stream) askPiece(n int, script string) (Result, error) {
	return s.host.Query(s.ctx, Command{Argv: []string{"/bin/sh", "-c", script, "sh", s.path, fmt.Sprint(MaxOutput), fmt.Sprint(n)}})
}

// readCompressed reads a piece through gzip. If that fails, read gets the piece, or the reason.
func (s *stream) readCompressed(n int) (data []byte, ok bool) {
	res, err := s.askPiece(n, "{ "+printPiece+" 2>/dev/null || echo failed >&2; } | gzip -1")
	if err == nil && res.ExitCode == 0 && len(res.Stderr) == 0 {
		if z, err := gzip.NewReader(bytes.NewReader(res.Stdout)); err == nil {
			data, err = io.ReadAll(io.LimitReader(z, MaxOutput+1))
			ok = err == nil && len(data) <= MaxOutput
		}
	}
	if !ok || len(res.Stdout) > MaxOutput/10*9 {
		s.noGzip.Store(true)
	}
	return data, ok
}

func (s *stream) read(n int) ([]byte, error) {
	if IsLocalhost(s.host) {
		return readLocalPiece(s.ctx, s.path, n)
	}
	res, err := s.askPiece(n, "exec "+printPiece)
	if err != nil {
		return nil, err
	}
	if res.ExitCode != 0 {
		if _, err := s.host.Stat(s.ctx, s.path); err != nil {
			return nil, err
		}
		line, _, _ := bytes.Cut(res.Stderr, []byte("\n"))
		err := fmt.Errorf("on %s: %s", s.host.Name(), bytes.ToValidUTF8(line, []byte("?")))
		return nil, &fs.PathError{Op: "read", Path: s.path, Err: err}
	}
	return res.Stdout, nil
}

func (s *stream) Close() error {
	s.cancel()
	for _, c := range s.come {
		<-c
	}
	s.come, s.have, s.err = nil, nil, errors.New("the file is closed")
	return nil
}
