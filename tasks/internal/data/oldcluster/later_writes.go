package oldcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// WritesRequest is the request of the verb data-dir-later-writes.
type WritesRequest struct {
	WALDir string      `json:"wal_dir"`
	After  world.Cover `json:"after"`
	// Within is the age above which a WAL has no later writes. Unlike a time of day, this does not need the clocks of two
	// machines to agree.
	Within time.Duration `json:"within_ns"`
}

// LaterWrites is its answer.
type LaterWrites struct {
	Count int64        `json:"count"` // at most
	End   world.WALEnd `json:"end"`   // zero if the WAL was not read
}

// hostWrites is the later writes on a host, or why they are not known.
type hostWrites struct {
	LaterWrites
	host string
	err  error
}

// coveredAt is when a host had no writes beyond the consent that has ended at until. An older WAL need not be read again.
type coveredAt struct{ until, at time.Time }

// FindLaterWrites returns the writes on these hosts that l.Consent does not cover. It compares each WAL with the end that
// the operator was asked about, so it also finds the writes of members that have served and are stopped again.
func FindLaterWrites(ctx context.Context, l engine.Look, hosts []string) engine.Loss {
	c := l.Consent
	if c == nil {
		return engine.Loss{}
	}
	if c.IsOfThisProcess {
		hosts = lists.Filter(hosts, func(host string) bool { return slices.Contains(c.Counted, host) })
	}
	found := lists.MapParallel(hosts, func(host string) hostWrites {
		since, asked := c.CoversFilesBefore, time.Now()
		if earlier, ok := memo.Get[coveredAt](l.Kept, host); ok && earlier.until.Equal(c.Until) {
			since = earlier.at
		}
		later, err := askHost[LaterWrites](ctx, l, host, "data-dir-later-writes", func(dirs rawformat.Dirs) any {
			return WritesRequest{WALDir: dirs.WAL, After: c.Cover, Within: time.Since(since)}
		})
		if err == nil && later.Count == 0 {
			memo.Put(l.Kept, host, coveredAt{until: c.Until, at: asked})
		}
		return hostWrites{later, host, err}
	})
	return describeLaterWrites(*c, found, l.RunID)
}

func describeLaterWrites(c engine.Consent, found []hostWrites, run string) engine.Loss {
	var most int64
	var unread []string
	covers := world.Cover{WALs: slices.Clone(c.WALs)}
	for _, h := range found {
		most = max(most, h.Count)
		if h.End.IsAfter(covers.EndOf(h.End.ClusterID)) {
			covers.WALs = append(covers.WALs, h.End)
		}
		if h.err != nil && !errors.Is(h.err, conn.ErrUnreachable) { // Q12 refuses the task while a host is unreachable
			unread = append(unread, h.host+": "+prose.OneLine(h.err.Error()))
		}
	}
	what, detail := "up to "+prose.Count(int(most), "write"), "The members have accepted writes that the earlier confirmation does not cover. Any further ones are lost too, until the members are stopped."
	switch {
	case len(unread) > 0:
		what, detail = "any writes", fmt.Sprintf("These writes cannot be counted (%s).", strings.Join(unread, "; "))
	case most == 0:
		return engine.Loss{}
	}
	since := " since the run was interrupted"
	if c.IsCounted() {
		since = " since the loss was counted"
	}
	return engine.Loss{
		What:   what + since,
		Detail: detail + " To keep them, close the run with " + advice.Inline("abort", run) + ".",
		// The text has no number, which would be out of date before a script could repeat it.
		Typed:  "lose the writes since " + c.Until.UTC().Format(time.RFC3339),
		Covers: &covers,
	}
}
