package gather

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// readingHost has a process that reads a megabyte a second until some time.
type readingHost struct {
	slowHost
	until time.Time
}

func (h readingHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if strings.Contains(strings.Join(c.Argv, " "), "rchar|read_bytes") {
		return conn.Result{Stdout: fmt.Appendln(nil, 7, min(time.Now().Unix(), h.until.Unix())*1e6)}, nil
	}
	return h.slowHost.Query(ctx, c)
}

func TestDataNotRead(t *testing.T) {
	for name, c := range map[string]struct {
		repetition   int
		takes, reads time.Duration // before the connection is lost
		want         facts.UnreadCause
		advances     bool
	}{
		"a lost connection":          {want: facts.Unreachable},
		"a slow reading":             {takes: time.Minute, want: facts.TimedOut},
		"a repetition has more time": {repetition: 1, takes: time.Minute, want: facts.Unreachable},
		"a reading that advances":    {repetition: 1, takes: time.Hour, reads: time.Hour, want: facts.TimedOut, advances: true},
		"a reading that has stalled": {repetition: 1, takes: time.Hour, reads: 25 * time.Second, want: facts.TimedOut},
	} {
		synctest.Test(t, func(t *testing.T) {
			host := readingHost{slowHost{word: "etcdutl version", takes: c.takes, err: conn.ErrUnreachable}, time.Now().Add(c.reads)}
			l := engine.Look{Cluster: healthy(1).Client, At: func(context.Context, string) (conn.Reader, error) { return host, nil }}
			g := &Reading{look: l, options: Options{Hosts: []engine.HostSpec{{Name: "a"}}, Repetition: c.repetition}}
			g.readHosts(t.Context(), l)
			h := g.Facts.Hosts[0]
			h.DataDir, h.NoData = "/data", false
			g.examineHosts(t.Context(), facts.Focus{})
			got := h.FindNotRead(facts.MemberData)
			if got == nil || got.Cause != c.want || g.Facts.IsAdvancing(*got) != c.advances {
				t.Errorf("%s: got %+v, advancing: %t", name, got, h.ReadingAdvances)
			}
		})
	}
}

func TestSlowDestinationIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := engine.Look{
			Cluster: engine.Cluster{Name: "demo", Backups: []engine.BackupPlace{{Name: "nas", Host: "nas", Directory: "/backups"}}},
			At: func(ctx context.Context, _ string) (conn.Reader, error) {
				engine.Sleep(ctx, 2*backupsTimeout)
				return slowHost{}, ctx.Err()
			},
		}
		var b Backups
		if got := b.listDestinations(t.Context(), l, false)[0].NotRead; got == nil || !got.HasTimedOut() {
			t.Errorf("got %+v, want a timeout", got)
		}
		if got := b.listDestinations(t.Context(), l, true)[0].NotRead; got != nil {
			t.Errorf("got %+v in the repetition, want an empty destination", got)
		}
	})
}
