package save

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// relayHost is this machine. It counts what is read from the relay, and shows each address to a stranger first.
type relayHost struct {
	conn.Reader
	read  *atomic.Int64
	limit int64 // the line breaks after so many bytes; 0 for never
	t     *testing.T
}

func (h relayHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	stranger, err := snaptest.Dialer(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer stranger.Close()
	const wordSize = 26
	fmt.Fprint(stranger, strings.Repeat("A", wordSize))
	if got, _ := io.ReadAll(stranger); len(got) > wordSize {
		h.t.Errorf("a stranger got %d bytes", len(got))
	}
	c, err := snaptest.Dialer(ctx, addr)
	return relayLine{c, h}, err
}

type relayLine struct {
	net.Conn
	host relayHost
}

func (c relayLine) Read(b []byte) (int, error) {
	if c.host.limit > 0 && c.host.read.Load() > c.host.limit {
		return 0, io.EOF
	}
	n, err := c.Conn.Read(b[:min(len(b), 100)])
	c.host.read.Add(int64(n))
	return n, err
}

// farConn delays each request.
type farConn struct{ net.Conn }

func (c farConn) Write(b []byte) (int, error) {
	time.Sleep(farLine)
	return c.Conn.Write(b)
}

// TestSaveThroughRelay saves over a far line: compressed, and directly if the relay fails.
func TestSaveThroughRelay(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), nil)
	c := s.Dial(t)
	const keys = leastRelayed/1_000_000 + 2
	for i := range keys {
		if _, err := c.Put(snaptest.Within(t, time.Minute), fmt.Sprint("key/", i), strings.Repeat("value", 200_000)); err != nil {
			t.Fatal(err)
		}
	}
	s.Etcd.Server.Backend().ForceCommit()
	for name, test := range map[string]struct {
		limit      int64
		cannotOpen bool
	}{"relayed": {}, "the line breaks": {limit: 1000}, "no relay": {cannotOpen: true}} {
		t.Run(name, func(t *testing.T) {
			var relayed, unrelayed atomic.Int64
			unrelayed.Store(1 << 20) // slowConn is fast from here on
			q := saveRequest{Source: direct.Source{Endpoint: s.Client}, Path: filepath.Join(t.TempDir(), "backup.db"), Run: snaptest.RunID}
			q.Relay = func(ctx context.Context, order relayOrder) (heavy.Stream, error) {
				host := relayHost{snaptest.Here(t), &relayed, test.limit, t}
				tool, err := onhost.Find(ctx, host)
				if err != nil || test.cannotOpen {
					return nil, errors.Join(err, errors.New("no SSH"))
				}
				return startRelay(ctx, host, tool, q.Source, order)
			}
			dial := func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := snaptest.Dialer(ctx, addr)
				return farConn{slowConn{c, &unrelayed}}, err
			}
			r, err := saveSnapshot(snaptest.Within(t, 2*time.Minute), "", q, dial, func(int64, int64) {}, readPages)
			isCompressed := relayed.Load()+unrelayed.Load() < r.Size/10
			if err != nil || r.TotalKeys != keys || isCompressed != (name == "relayed") || (relayed.Load() == 0) != test.cannotOpen {
				t.Errorf("got %d keys and %d bytes, of which %d relayed and %d directly, %v", r.TotalKeys, r.Size, relayed.Load(), unrelayed.Load(), err)
			}
		})
	}
}
