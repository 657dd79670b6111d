package ssh

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// TestCompressionGain sends two cycles of blocks over modelled links. That must take little longer than the faster way.
func TestCompressionGain(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct{ compressing, sendingCompressed, sendingPlain time.Duration }{
		"10 Gbit/s":             {3 * ms, ms / 5, ms},
		"1 Gbit/s, three hosts": {5 * ms, 5 * ms, 25 * ms},
		"20 Mbit/s":             {5 * ms, 80 * ms, 400 * ms},
		"a slow disk":           {5 * ms, 7 * ms, 7 * ms},
		"a slow host":           {5 * ms, 15 * ms, 17 * ms},
	} {
		var g compressionGain
		var took time.Duration
		for range 2 * cycleBlocks {
			bytes, compressing, sending := blockSize, time.Duration(0), c.sendingPlain
			if g.shouldCompress() {
				bytes, compressing, sending = blockSize/5, c.compressing, c.sendingCompressed
			}
			g.note(bytes, compressing, sending)
			took += compressing + sending
		}
		best := 2 * cycleBlocks * min(c.compressing+c.sendingCompressed, c.sendingPlain)
		if took > best*14/10 {
			t.Errorf("%s: it takes %v, and the faster way %v", name, took, best)
		}
	}
}

func TestStoredBlocksAmongCompressed(t *testing.T) {
	t.Parallel()
	for c, open := range map[*compressor]func(io.Reader) (io.Reader, error){
		withZstd: func(r io.Reader) (io.Reader, error) { return zstd.NewReader(r, zstd.WithDecoderConcurrency(1)) },
		withGzip: func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) },
	} {
		var sent, want bytes.Buffer
		for _, size := range []int{1, 128 << 10, 128<<10 + 1, blockSize} {
			block := make([]byte, size)
			rand.NewChaCha8([32]byte{}).Read(block[:size/2])
			c.store(&sent, block)
			sent.Write(c.compress(block))
			want.Write(bytes.Repeat(block, 2))
		}
		r, err := open(&sent)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want.Bytes()) {
			t.Errorf("%s: got %d bytes, %v, want %d", c.name, len(got), err, want.Len())
		}
	}
}
