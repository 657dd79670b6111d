package conn

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
)

// Stream reads a regular file of any size on the host of r. It does not notice if the file is
// replaced meanwhile: the caller compares the checksum. The host compresses the file if that is faster.
// After a lost connection, the stream continues where it was. Close must be called, and ends a read that is waiting.
func Stream(ctx context.Context, r Reader, path string) io.ReadCloser {
	return StreamFrom(ctx, r, path, 0)
}

// StreamFrom is Stream without the bytes before an offset.
func StreamFrom(ctx context.Context, r Reader, path string, offset int64) io.ReadCloser {
	if IsLocalhost(r) {
		return openLocalFile(ctx, path, offset)
	}
	ctx, cancel := context.WithCancel(ctx)
	return &stream{ctx: ctx, cancel: cancel, host: r, path: path, method: newMethodChooser(), offset: offset}
}

// stream reads a file in a few parts, each with one command: see methodChooser.
type stream struct {
	ctx    context.Context
	cancel func()
	host   Reader
	path   string
	method methodChooser

	reading sync.Mutex
	part    *part // nil between two parts
	offset  int64 // of the next byte
	wasLost bool  // the connection, and nothing has arrived since
	err     error
}

func (s *stream) Read(b []byte) (n int, err error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	for n == 0 && s.err == nil && len(b) > 0 {
		if s.part == nil {
			s.part = s.request(s.method.next())
		}
		n, err = s.part.read(b)
		s.offset += int64(n)
		s.wasLost = s.wasLost && n == 0
		if err != nil {
			s.err = s.endPart(err)
		}
	}
	if n > 0 {
		return n, nil
	}
	return 0, s.err
}

// endPart returns nil if another part follows the one that has ended with err.
func (s *stream) endPart(err error) error {
	p := s.part
	s.part = nil
	p.close()
	switch {
	case s.ctx.Err() != nil:
		return s.ctx.Err()
	case errors.Is(err, ErrUnreachable) && !s.wasLost:
		s.wasLost = true
		return nil
	case errors.Is(err, ErrUnreachable):
		return err
	case err != io.EOF && p.isCompressed: // the host has no compressor, or else a plain part gets the reason
		s.method.keepPlain()
		return nil
	case err != io.EOF:
		return err
	case p.length == toEnd || p.received < p.length:
		return io.EOF
	case !p.wasBuffered: // else the connection limits the output of a command, so the length stays
		s.method.note(p.received, p.waited)
	}
	return nil
}

func (s *stream) Close() error {
	s.cancel()
	s.reading.Lock()
	defer s.reading.Unlock()
	if s.part != nil {
		s.part.close()
	}
	s.part, s.err = nil, errors.New("the file is closed")
	return nil
}

// printCompressed is hostshell.PrintRange with the fastest compressor of the host.
const printCompressed = `{ ` + hostshell.PrintRange + ` || echo failed >&2; } | if command -v zstd >/dev/null; then zstd -1qc; else gzip -1; fi`

const firstByteOfGzip = 0x1f

// part is a range of a file that one command prints.
type part struct {
	method
	pipe    *io.PipeReader
	content io.Reader // nil before the first byte
	stop    func()    // ends the command, and waits for it
	release func()    // of the decompressor

	received    int64
	waited      time.Duration // for all but the first byte, so that it tells of the link and not of the command's start
	wasBuffered bool          // the connection has ignored Command.Stdout
}

func (s *stream) request(m method) *part {
	script, count := "exec "+hostshell.PrintRange, ""
	if m.isCompressed {
		script = printCompressed
	}
	if m.length != toEnd {
		count = fmt.Sprint("count=", m.length)
	}
	from, to := io.Pipe()
	c := Command{Argv: []string{"/bin/sh", "-c", script, "sh", s.path, fmt.Sprint(s.offset), count}, Stdout: to}
	ctx, cancel := context.WithCancel(s.ctx)
	context.AfterFunc(ctx, func() { from.CloseWithError(ctx.Err()) }) // a write must not outlast the query
	ended := make(chan struct{})
	p := &part{method: m, pipe: from, release: func() {}}
	p.stop = func() {
		cancel()
		<-ended
	}
	go func() {
		defer close(ended)
		res, err := s.host.Query(ctx, c)
		hasFailed := res.ExitCode != 0 || (m.isCompressed && len(res.Stderr) > 0)
		switch {
		case err == nil && hasFailed:
			err = s.explain(ctx, res)
		case err == nil && len(res.Stdout) > 0:
			p.wasBuffered = true
			_, err = to.Write(res.Stdout)
		}
		to.CloseWithError(err)
	}()
	return p
}

// explain returns the error of a command that could not print the file.
func (s *stream) explain(ctx context.Context, res Result) error {
	if _, err := s.host.Stat(ctx, s.path); err != nil {
		return err
	}
	line, _, _ := bytes.Cut(res.Stderr, []byte("\n"))
	err := fmt.Errorf("on %s: %s", s.host.Name(), bytes.ToValidUTF8(line, []byte("?")))
	return &fs.PathError{Op: "read", Path: s.path, Err: err}
}

func (p *part) read(b []byte) (int, error) {
	if p.content == nil {
		if err := p.awaitContent(); err != nil {
			return 0, err
		}
	}
	begun := time.Now()
	n, err := p.content.Read(b)
	p.received += int64(n)
	p.waited += time.Since(begun)
	return n, err
}

// awaitContent waits for the first byte, which shows the format of a compressed part.
func (p *part) awaitContent() error {
	sent := bufio.NewReader(p.pipe)
	first, err := sent.Peek(1)
	switch {
	case err == io.EOF && p.isCompressed:
		return io.ErrUnexpectedEOF
	case err != nil:
		return err
	case !p.isCompressed:
		p.content = sent
		return nil
	case first[0] == firstByteOfGzip:
		p.content, err = gzip.NewReader(sent)
		return err
	}
	z, err := zstd.NewReader(sent, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8<<20))
	if err == nil {
		p.content, p.release = z, z.Close
	}
	return err
}

func (p *part) close() {
	p.stop()
	p.release()
}
