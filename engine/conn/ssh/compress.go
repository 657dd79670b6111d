package ssh

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// A large file is compressed while it is sent, since x/crypto/ssh cannot compress a connection. The
// compressed size is not known beforehand, so the payload ends with the shell's stdin.

const (
	minCompressed = 1 << 20 // bytes; a smaller file is sent as it is
	blockSize     = 1 << 20 // bytes that are compressed apart from the others, so that hosts can share the result
)

// compressor is a format whose blocks, one after the other, are a valid file.
type compressor struct {
	name     string
	compress func(block []byte) []byte
	store    func(to *bytes.Buffer, block []byte) // writes the block in this format, without compressing it
}

var (
	withZstd = &compressor{"zstd", func(block []byte) []byte { return zstdEncoder().EncodeAll(block, nil) }, storeZstd}
	withGzip = &compressor{"gzip", compressGzip, func(to *bytes.Buffer, block []byte) { writeGzip(to, block, gzip.NoCompression) }}
)

var zstdEncoder = sync.OnceValue(func() *zstd.Encoder {
	// The options are valid. The host compares the SHA-256, so a second checksum would only take time.
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false),
		zstd.WithEncoderConcurrency(2))
	return z
})

// storeZstd writes a frame of raw blocks (RFC 8878, 3.1.1), which the library has no option for.
func storeZstd(to *bytes.Buffer, block []byte) {
	const magicAndWindow, longestRaw = "\x28\xb5\x2f\xfd\x00\x38", 128 << 10
	to.WriteString(magicAndWindow)
	for len(block) > 0 {
		n := min(len(block), longestRaw)
		header := n << 3
		if n == len(block) {
			header |= 1 // the last one
		}
		to.Write([]byte{byte(header), byte(header >> 8), byte(header >> 16)})
		to.Write(block[:n])
		block = block[n:]
	}
}

func compressGzip(block []byte) []byte {
	var out bytes.Buffer
	writeGzip(&out, block, 2)
	return out.Bytes()
}

func writeGzip(to *bytes.Buffer, block []byte, level int) {
	z, _ := gzip.NewWriterLevel(to, level) // the level is valid, and a buffer takes everything
	_, _ = z.Write(block)
	_ = z.Close()
}

// chooseCompressor returns how to compress f, and the line of shell that says so to put in files.sh.
// It returns nil to send f as it is. It may replace f.Content by a reader of the same bytes.
func (h *Host) chooseCompressor(ctx context.Context, f *conn.File) (c *compressor, line string, err error) {
	switch {
	case f.Size < minCompressed:
		return nil, "", nil
	case len(f.Unpacker) > 0:
		return withZstd, "packed=" + quote(quote(f.Unpacker...)) + "\n", checkWords(f.Unpacker)
	}
	content := bufio.NewReaderSize(f.Content, minCompressed)
	head, err := content.Peek(minCompressed)
	if err != nil && err != io.EOF { // sending reports a content that is too short
		return nil, "", err
	}
	if f.Content = content; !shrinks(head) { // gzip on the host would only be slower than a fast network
		return nil, "", nil
	}
	a, err := h.runReadOnly(ctx, "command -v gzip", 256)
	if err != nil || a.status != 0 {
		return nil, "", err
	}
	return withGzip, "packed=gzip\n", nil
}

// shrinks reports whether compressing saves a tenth of b.
func shrinks(b []byte) bool { return len(compressGzip(b)) < len(b)/10*9 }

// blockWriter writes each slice as a block, and compresses it if that is faster.
type blockWriter struct {
	to     io.Writer
	with   *compressor
	gain   compressionGain
	stored bytes.Buffer
}

func (w *blockWriter) Write(block []byte) (int, error) {
	encoded := w.encode(block)
	begun := time.Now()
	if _, err := w.to.Write(encoded.bytes); err != nil {
		return 0, err
	}
	w.gain.note(len(encoded.bytes), encoded.took, time.Since(begun))
	return len(block), nil
}

func (w *blockWriter) encode(block []byte) encodedBlock {
	if w.gain.shouldCompress() {
		return recentBlocks.compress(w.with, block)
	}
	w.stored.Reset()
	w.with.store(&w.stored, block)
	return encodedBlock{bytes: w.stored.Bytes()}
}
