package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// partsAhead is how many parts are read after that of the goal. The TTL of a lease and the hash of a revision are
// recorded a little after that revision.
const partsAhead = 3

// collector gathers the records that a build needs, and finds the revision of its goal.
type collector struct {
	goal goal
	base segment.Base
	to   io.Writer

	found     Moment              // the last revision so far that is not after the goal; at first the backup's
	ends      map[int64]time.Time // when the last revision of each part arrived. Hashes are recorded for those
	isReached bool                // no later part can have such a revision
	ahead     int                 // parts that were read since
	// unsure has the first and the last revision that arrived after the goal's time, but may have been written before it.
	unsure      [2]segment.Revision
	staysUnsure bool // the last revision that was read is such a one
}

func newCollector(g goal, base segment.Base, to io.Writer) *collector {
	c := &collector{goal: g, base: base, to: to, found: Moment{base.Revision, base.Taken}, ends: map[int64]time.Time{}}
	c.isReached = base.Revision >= g.lastPossible()
	return c
}

// lastPossible returns the highest revision that the goal can stand for.
func (g goal) lastPossible() int64 { return cmp.Or(g.Revision, g.steady.Last) }

// includes reports whether a revision belongs into the snapshot.
func (g goal) includes(r segment.Revision) bool {
	if g.Revision != 0 || r.Number > g.steady.Last {
		return r.Number <= g.Revision
	}
	return r.Number <= g.steady.After || r.Arrived <= g.Time.UnixNano()
}

// mayInclude reports whether a revision that arrived after the goal's time may have been written well before it.
func (g goal) mayInclude(r segment.Revision) bool {
	return g.Revision == 0 && r.Number <= g.steady.Last && r.IsLate() && r.NotBefore < g.Time.UnixNano()
}

// take is that of a partReader.
func (c *collector) take(h segment.Header, compressed []byte) (wantsMore bool, err error) {
	wasReached := c.isReached
	if wasReached && !c.staysUnsure {
		c.ahead++
	}
	for record, err := range segment.ReadRecords(bytes.NewReader(compressed)) {
		var r segment.Revision
		if err == nil && record.Kind == segment.RevisionKind {
			r, err = segment.Decode[segment.Revision](record)
		}
		switch {
		case err != nil && wasReached: // the part is not needed
			return false, nil
		case err != nil:
			return false, fmt.Errorf("part %d of chain %s is not what a recorder stores, although it matches its checksum: %w", h.Number, h.ID, err)
		case r.Number == 0:
		case r.Number <= c.base.Revision && !c.goal.includes(r):
			return false, errors.New("its revision was recorded after the wanted time")
		default:
			c.addRevision(r)
		}
	}
	c.ends[c.found.Revision] = c.found.Time
	hasTime := c.goal.Revision == 0 && isWithin(c.goal.Time, h.From, h.Until)
	isBeyond := h.Last > c.found.Revision
	c.isReached = wasReached || hasTime || isBeyond || h.Last >= c.goal.lastPossible()
	if _, err := c.to.Write(compressed); err != nil {
		return false, err
	}
	if c.goal.lastPart != 0 {
		return h.Number < c.goal.lastPart, nil
	}
	return c.ahead < partsAhead, nil
}

func (c *collector) addRevision(r segment.Revision) {
	c.staysUnsure = false
	switch {
	case c.goal.includes(r):
		if r.Number >= c.base.Revision {
			c.found = Moment{r.Number, time.Unix(0, r.Arrived).UTC()}
		}
	case c.goal.mayInclude(r):
		c.unsure = [2]segment.Revision{cmp.Or(c.unsure[0], r), r}
		c.staysUnsure = true
	}
}

// describeUnsure returns the doubt on a time at which the recorder was not watching; "" if it was.
func (c *collector) describeUnsure() string {
	first, last := c.unsure[0], c.unsure[1]
	if first.Number == 0 {
		return ""
	}
	return fmt.Sprintf("the recorder was not watching from %s to %s, so it is not known whether %s came before or after %s. The snapshot ends before, at revision %d",
		ShowTime(time.Unix(0, first.NotBefore)), ShowTime(time.Unix(0, first.Arrived)), describeRevisions(first.Number, last.Number), ShowTime(c.goal.Time), c.found.Revision)
}
