package render

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestTimeLeft(t *testing.T) {
	var l live
	begin := time.Now()
	for _, c := range []struct {
		seconds     time.Duration
		done, total int64
		want        string
	}{
		{0, 10, 100, ""},
		{10, 40, 100, "  about 20s left"},
		{20, 100, 100, ""},
		{30, 0, 1000, ""}, // the next file
		{40, 100, 1000, "  about 1m30s left"},
	} {
		now := begin.Add(c.seconds * time.Second)
		l.takeProgress(runs.Event{Time: now, Done: c.done, Total: c.total}, &Screen{Live: true})
		if got := l.describeRest(now); got != c.want {
			t.Errorf("%d of %d bytes: got %q, want %q", c.done, c.total, got, c.want)
		}
	}
}
