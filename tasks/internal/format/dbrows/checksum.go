package dbrows

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"sync"
)

// A snapshot has the pages of a database, followed by the SHA-256 of these pages. The size of a page is a multiple
// of Sector, so a file with the checksum is SumSize bytes longer than such a multiple.
const (
	Sector  = 512
	SumSize = sha256.Size
)

// HasSum reports whether a file of this size ends with a checksum.
func HasSum(size int64) bool { return size%Sector == SumSize }

// ReadSum returns the checksum at the end of a file in hex, without verifying it; "" if the file has none.
func ReadSum(file io.ReaderAt, size int64) (string, error) {
	if !HasSum(size) {
		return "", nil
	}
	sum := make([]byte, SumSize)
	_, err := file.ReadAt(sum, size-SumSize)
	return hex.EncodeToString(sum), err
}

// Sums has the SHA-256 sums of a file, in hex.
type Sums struct {
	File string // of all bytes
	// Stated is the checksum at the end, and Pages is the sum of what is before it. Both are "" without a checksum.
	Stated, Pages string
}

// VerifySum refuses a file whose content does not match its checksum. A file without a checksum passes.
func VerifySum(ctx context.Context, file io.ReaderAt, size int64, name string) (Sums, error) {
	s, err := ComputeSums(ctx, file, size)
	if err == nil && s.Pages != s.Stated {
		err = refuse(Corrupt, name, "its content has sha256 %s, but the checksum at its end is %s", s.Pages, s.Stated)
	}
	return s, err
}

// ComputeSums reads a file once.
func ComputeSums(ctx context.Context, file io.ReaderAt, size int64) (Sums, error) {
	h, length := NewHasher(), min(size, 2<<20)
	buffer, other := make([]byte, length), make([]byte, length) // one is read while the other is hashed
	var hashing sync.WaitGroup
	for at := int64(0); at < size && ctx.Err() == nil; at += length {
		part := buffer[:min(length, size-at)]
		if n, err := file.ReadAt(part, at); n < len(part) {
			return Sums{}, err
		}
		hashing.Wait()
		hashing.Go(func() { h.Add(part) })
		buffer, other = other, buffer
	}
	hashing.Wait()
	return h.Finish(), ctx.Err()
}

// AppendSum makes a snapshot of a database that is open at its beginning. It returns the new size and Sums.File.
func AppendSum(database io.ReadWriter) (size int64, fileSum string, err error) {
	h := sha256.New()
	if size, err = io.Copy(h, database); err != nil {
		return 0, "", err
	}
	_, err = io.MultiWriter(database, h).Write(h.Sum(nil))
	return size + SumSize, hex.EncodeToString(h.Sum(nil)), err
}

// Hasher computes the Sums of a file that arrives in parts.
type Hasher struct {
	sum  hash.Hash
	last []byte // the last SumSize bytes, which are not hashed yet
	size int64
}

// NewHasher returns the Hasher of an empty file.
func NewHasher() *Hasher { return &Hasher{sum: sha256.New()} }

// Add takes the next part, and does not keep it.
func (h *Hasher) Add(part []byte) {
	h.size += int64(len(part))
	if len(part) < SumSize {
		part = append(h.last, part...)
	} else {
		h.sum.Write(h.last)
	}
	end := max(0, len(part)-SumSize)
	h.sum.Write(part[:end])
	h.last = append(h.last[:0], part[end:]...)
}

// Write is Add.
func (h *Hasher) Write(part []byte) (int, error) {
	h.Add(part)
	return len(part), nil
}

// Finish returns the sums. The Hasher cannot be used afterwards.
func (h *Hasher) Finish() (s Sums) {
	if HasSum(h.size) {
		s.Stated, s.Pages = hex.EncodeToString(h.last), hex.EncodeToString(h.sum.Sum(nil))
	}
	h.sum.Write(h.last)
	s.File = hex.EncodeToString(h.sum.Sum(nil))
	return s
}
