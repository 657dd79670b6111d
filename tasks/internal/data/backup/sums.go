package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
)

func (s Sum) String() string { return fmt.Sprintf("%d bytes with sha256 %s", s.Size, s.SHA256) }

// ComputeChecksum returns Record.Checksum. Its text is part of the format.
func (r Record) ComputeChecksum() string {
	text := fmt.Appendln(nil, r.ClusterID, r.MemberID, r.Revision, r.TotalKeys, r.Version, r.Snapshot.Size, r.Snapshot.SHA256)
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// counter computes the Sum of what is written to it.
type counter struct {
	hash hash.Hash
	size int64
}

func NewCounter() *counter { return &counter{hash: sha256.New()} }

func (c *counter) Write(b []byte) (int, error) {
	c.size += int64(len(b))
	return c.hash.Write(b)
}

func (c *counter) Sum() Sum { return Sum{c.size, hex.EncodeToString(c.hash.Sum(nil))} }

// Source reads from a file until ctx ends, and computes the Sum of what it has read.
type Source struct {
	*counter
	ctx      context.Context
	from     io.Reader
	progress func(read int64)
	err      error // why it could not be read
}

func NewSource(ctx context.Context, from io.Reader, progress func(read int64)) *Source {
	return &Source{counter: NewCounter(), ctx: ctx, from: from, progress: progress}
}

func (s *Source) Read(b []byte) (int, error) {
	if s.err = s.ctx.Err(); s.err != nil {
		return 0, s.err
	}
	n, err := s.from.Read(b)
	_, _ = s.counter.Write(b[:n]) // it never fails
	s.progress(s.size)
	if err != io.EOF {
		s.err = err
	}
	return n, err
}
