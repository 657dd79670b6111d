package conn

import "time"

// method says how a part of a file is requested.
type method struct {
	length       int64 // in bytes, or toEnd
	isCompressed bool
}

const toEnd = -1

const (
	longestPlainTrial      = 64 << 20 // bytes
	longestCompressedTrial = 16 << 20
	shortestTrial          = 500 * time.Millisecond
	fastLink               = 200e6 // bytes a second; no compressor on a host is much faster
)

// methodChooser finds out whether a file arrives faster plain or compressed. That depends on the link, the data, and
// the host's processor and compressor, so it tries both: plain parts of growing length until one takes long enough to
// be measured, then a compressed part. The rest of the file is one part. The first part is short, since many callers
// need no more.
type methodChooser struct {
	method    method
	plainRate float64 // bytes a second
}

func newMethodChooser() methodChooser { return methodChooser{method: method{length: MaxOutput}} }

func (c *methodChooser) next() method { return c.method }

// note takes the result of a trial: the whole part has arrived within this time.
func (c *methodChooser) note(bytes int64, waited time.Duration) {
	rate := float64(bytes) / waited.Seconds()
	switch {
	case c.method.isCompressed:
		c.method = method{length: toEnd, isCompressed: rate > 1.1*c.plainRate}
	case waited < shortestTrial && bytes < longestPlainTrial:
		c.method.length *= 4
	case rate >= fastLink:
		c.keepPlain()
	default:
		c.plainRate = rate
		c.method = method{length: min(bytes, longestCompressedTrial), isCompressed: true}
	}
}

func (c *methodChooser) keepPlain() { c.method = method{length: toEnd} }
