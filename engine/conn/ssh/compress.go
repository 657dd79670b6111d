package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// A large file is compressed while it is sent, since x/crypto/ssh cannot compress a connection. The
// compressed size is not known beforehand, so the payload is in pieces, each after a line with its
// length: see pieces in files.sh.

const (
	minCompressed = 1 << 20 // bytes; a smaller file is sent as it is
	blockSize     = 1 << 20 // bytes that are compressed apart from the others, so that hosts can share the result
	pieceSize     = 1 << 20 // compressed bytes; the host starts a process for each piece
)

// compressor is a format whose compressed blocks, one after the other, are a valid file.
type compressor struct {
	name     string
	compress func(block []byte) []byte
}

var (
	withZstd = &compressor{"zstd", func(block []byte) []byte { return zstdEncoder().EncodeAll(block, nil) }}
	withGzip = &compressor{"gzip", compressGzip}
)

var zstdEncoder = sync.OnceValue(func() *zstd.Encoder {
	// The options are valid. The host compares the SHA-256, so a second checksum would only take time.
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false),
		zstd.WithEncoderConcurrency(2))
	return z
})

func compressGzip(block []byte) []byte {
	var out bytes.Buffer
	z, _ := gzip.NewWriterLevel(&out, 2) // the level is valid, and a buffer takes everything
	_, _ = z.Write(block)
	_ = z.Close()
	return out.Bytes()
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

// compressInPieces returns a writer that compresses to w, and a function that ends the payload.
func compressInPieces(w io.Writer, c *compressor) (io.Writer, func() error) {
	pieces := bufio.NewWriterSize(pieceWriter{w}, pieceSize)
	blocks := bufio.NewWriterSize(blockWriter{pieces, c}, blockSize)
	return blocks, func() error {
		if err := cmp.Or(blocks.Flush(), pieces.Flush()); err != nil {
			return err
		}
		_, err := io.WriteString(w, "0\n")
		return err
	}
}

// blockWriter compresses each slice apart from the others.
type blockWriter struct {
	to   io.Writer
	with *compressor
}

func (w blockWriter) Write(b []byte) (int, error) {
	if _, err := w.to.Write(recentBlocks.compress(w.with, b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// pieceWriter writes each slice after a line with its length.
type pieceWriter struct{ to io.Writer }

func (w pieceWriter) Write(b []byte) (int, error) {
	if _, err := fmt.Fprintf(w.to, "%d\n", len(b)); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}
