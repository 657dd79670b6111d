package ssh

import "time"

const (
	trialBlocks = 16  // many more than the connection buffers
	cycleBlocks = 256 // from one trial to the next, since the data and the link may change
)

// compressionGain finds out whether blocks get to the host faster with compression or without. That depends on the link,
// the data and the processors at both ends, so it tries both in each cycle, and keeps the faster way for the rest.
type compressionGain struct {
	block int // of the cycle; the next one

	compressing, sending time.Duration // the cycle's first trialBlocks
	sendingPlain         time.Duration // the blocks after those, for as long as they are faster
}

func (g *compressionGain) shouldCompress() bool {
	isLimitedByLink := g.sending > 4*g.compressing // so compressing costs little, and a plain trial may cost much
	plainIsSlower := g.sendingPlain > g.compressing+g.sending
	return g.block < trialBlocks || isLimitedByLink || plainIsSlower
}

// note takes a block that was sent as shouldCompress said.
func (g *compressionGain) note(compressing, sending time.Duration) {
	switch {
	case g.block < trialBlocks:
		g.compressing += compressing
		g.sending += sending
	case g.block < 2*trialBlocks && !g.shouldCompress():
		g.sendingPlain += sending
	}
	if g.block++; g.block == cycleBlocks {
		*g = compressionGain{}
	}
}
