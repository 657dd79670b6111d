package ssh

import (
	"hash/maphash"
	"sync"
	"time"
)

// recentBlocks is shared by all hosts: a file that goes to several at the same time is compressed once.
// A host that is too far behind the others has its blocks compressed again.
var recentBlocks = blockCache{limit: 8 << 20}

// blockCache keeps the blocks that were compressed last.
type blockCache struct {
	limit int // compressed bytes

	mu     sync.Mutex
	blocks map[blockKey]func() encodedBlock
	done   []blockKey // the oldest first
	size   int        // of those
}

type encodedBlock struct {
	bytes []byte
	took  time.Duration // to compress it; the same for all hosts, so that they come to the same conclusion
}

// blockKey names a block by its content. The host compares the SHA-256 of the whole file.
type blockKey struct {
	format string
	sum    uint64
}

var blockSeed = maphash.MakeSeed()

// compress returns the compressed block, which must not be changed. It does not keep block.
func (c *blockCache) compress(with *compressor, block []byte) encodedBlock {
	key := blockKey{with.name, maphash.Bytes(blockSeed, block)}
	c.mu.Lock()
	result, known := c.blocks[key]
	if !known {
		result = sync.OnceValue(func() encodedBlock {
			begun := time.Now()
			compressed := with.compress(block)
			return encodedBlock{compressed, time.Since(begun)}
		})
		if c.blocks == nil {
			c.blocks = map[blockKey]func() encodedBlock{}
		}
		c.blocks[key] = result
	}
	c.mu.Unlock()
	packed := result()
	if !known {
		c.keep(key, cap(packed.bytes))
	}
	return packed
}

// keep counts a block that was compressed, and drops the oldest ones beyond the limit.
func (c *blockCache) keep(key blockKey, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.done, c.size = append(c.done, key), c.size+size
	for c.size > c.limit {
		c.size -= cap(c.blocks[c.done[0]]().bytes)
		delete(c.blocks, c.done[0])
		c.done = c.done[1:]
	}
}
