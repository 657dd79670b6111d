package ssh

import "time"

const (
	trialBytes  = 16 << 20 // that are sent in a trial; many more than the connection buffers
	cycleBlocks = 512      // from one trial to the next, since the data and the link may change
	leastGain   = 0.2      // share of the time that plain blocks have to save; they load the network, and trials vary
)

// compressionGain finds out whether blocks get to the host faster with compression or without. That depends on the link,
// the data and the processors at both ends, so it tries both in each cycle, and keeps the faster way for the rest.
type compressionGain struct {
	blocks            int // of the cycle
	compressed, plain trial
}

// trial sums up the blocks that were sent in one way.
type trial struct {
	blocks, bytes        int
	compressing, sending time.Duration
}

func (t trial) isOver() bool { return t.bytes >= trialBytes }

func (g *compressionGain) shouldCompress() bool {
	c := g.compressed
	if !c.isOver() {
		return true
	}
	isLimitedByLink := c.sending > 4*c.compressing // so compressing costs little, and a plain trial may cost much
	timeToBeat := (1 - leastGain) * (c.compressing + c.sending).Seconds() / float64(c.blocks) * trialBytes / blockSize
	return isLimitedByLink || g.plain.sending.Seconds() > timeToBeat
}

// note takes a block that was sent as shouldCompress said.
func (g *compressionGain) note(bytes int, compressing, sending time.Duration) {
	switch {
	case !g.compressed.isOver():
		g.compressed.add(bytes, compressing, sending)
	case !g.plain.isOver() && !g.shouldCompress():
		g.plain.add(bytes, compressing, sending)
	}
	if g.blocks++; g.blocks == cycleBlocks {
		*g = compressionGain{}
	}
}

func (t *trial) add(bytes int, compressing, sending time.Duration) {
	t.blocks++
	t.bytes += bytes
	t.compressing += compressing
	t.sending += sending
}
