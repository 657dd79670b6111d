package save

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// narrowConn reads at most 1 MB a second.
type narrowConn struct{ net.Conn }

func (c narrowConn) Read(b []byte) (int, error) {
	time.Sleep(10 * time.Millisecond)
	return c.Conn.Read(b[:min(len(b), 10_000)])
}

// churn overwrites a key with about 1 MB a second, and compacts it, until the test ends.
func churn(t *testing.T, c *clientv3.Client) {
	var writing sync.WaitGroup
	t.Cleanup(writing.Wait)
	writing.Go(func() {
		for engine.Sleep(t.Context(), 100*time.Millisecond) {
			if put, err := c.Put(t.Context(), "hot", strings.Repeat("x", 100_000)); err == nil {
				_, _ = c.Compact(t.Context(), put.Header.Revision) // the next compaction makes up for a failed one
			}
		}
	})
}

// TestSaveNearQuota has a line over which the snapshot takes half a minute, and clients that would fill the quota in that time.
func TestSaveNearQuota(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), func(c *embed.Config) { c.QuotaBackendBytes = 60e6 })
	c := s.Dial(t)
	const keys = 600
	for i := range keys {
		if _, err := c.Put(snaptest.Within(t, time.Minute), fmt.Sprint("key/", i), strings.Repeat("value", 10_000)); err != nil {
			t.Fatal(err)
		}
	}
	s.Etcd.Server.Backend().ForceCommit()
	churn(t, c)
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := snaptest.Dialer(ctx, addr)
		return narrowConn{c}, err
	}
	q := saveRequest{Source: direct.Source{Endpoint: s.Client}, Path: filepath.Join(t.TempDir(), "backup.db"), Run: snaptest.RunID}

	_, err := saveSnapshot(snaptest.Within(t, 2*time.Minute), "", q, dial, func(int64, int64) {}, readPages)
	if !errors.Is(err, heavy.ErrQuota) || !strings.Contains(err.Error(), "free-space") {
		t.Errorf("without a host: got %v, want that the snapshot is given up, and a remedy", err)
	}

	q.Relay = func(ctx context.Context, order relayOrder) (heavy.Stream, error) {
		host := relayHost{snaptest.Here(t), new(atomic.Int64), 0, t}
		tool, err := onhost.Find(ctx, host)
		if err != nil {
			return nil, err
		}
		return startRelay(ctx, host, tool, q.Source, order)
	}
	r, err := saveSnapshot(snaptest.Within(t, 2*time.Minute), "", q, dial, func(int64, int64) {}, readPages)
	if err != nil || r.TotalKeys != keys+1 {
		t.Errorf("with a host: got %d keys and %v, want %d", r.TotalKeys, err, keys+1)
	}
	if alarms := s.Etcd.Server.Alarms(); len(alarms) > 0 {
		t.Errorf("got the alarms %v", alarms)
	}
}
