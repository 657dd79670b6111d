package save

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// slowConn counts what it reads. Its first megabyte comes with at most 8 MB a second.
type slowConn struct {
	net.Conn
	read *atomic.Int64
}

func (c slowConn) Read(b []byte) (int, error) {
	if c.read.Load() < 1<<20 {
		time.Sleep(time.Millisecond)
		b = b[:min(len(b), 8<<10)]
	}
	n, err := c.Conn.Read(b)
	c.read.Add(int64(n))
	return n, err
}

// TestSaveOverSlowLine gets a compressed snapshot from each release that can send one.
func TestSaveOverSlowLine(t *testing.T) {
	for version, compresses := range map[string]bool{"3.4": false, "3.5": true, "3.7": true} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			c := snaptest.RunEtcd(t, filepath.Join(snaptest.Genuine(t, version), "etcd"), filepath.Join(dir, "old"))
			for i := range 20 {
				if _, err := c.Put(snaptest.Within(t, time.Minute), fmt.Sprint("key/", i), strings.Repeat("value", 200_000)); err != nil {
					t.Fatal(err)
				}
			}
			var read atomic.Int64
			dial := func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := snaptest.Dialer(ctx, addr)
				return slowConn{c, &read}, err
			}
			q := saveRequest{Source: direct.Source{Endpoint: c.Endpoints()[0]}, Path: filepath.Join(dir, "backup.db"), Run: "run", LineTrial: time.Nanosecond}
			r, err := saveSnapshot(snaptest.Within(t, time.Minute), "", q, dial, func(int64, int64) {}, readPages)
			if err != nil || r.TotalKeys != 20 || (read.Load() < r.Size) != compresses {
				t.Errorf("got %d keys and %d bytes for %d on the line, %v", r.TotalKeys, r.Size, read.Load(), err)
			}
		})
	}
}
