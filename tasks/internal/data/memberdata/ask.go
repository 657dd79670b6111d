package memberdata

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
)

// ReadOnHost reads a data directory on a host. log is the directory of its log; "" for the default.
// With skipPages, it takes no time however large the database is.
func ReadOnHost(ctx context.Context, r conn.Reader, dir, log string, skipPages bool) (h Observation, err error) {
	a, err := Ask(ctx, r, Request{DataDir: dir, WALDir: log, SkipPages: skipPages})
	return a.Observation, err
}

// ReadMember reads the data of the member on a host, without checking its pages.
func ReadMember(ctx context.Context, l engine.Look, host string) (h Observation, err error) {
	if l.Host, err = l.At(ctx, host); err != nil {
		return h, err
	}
	l.Cluster = l.Cluster.On(host)
	wal, err := layout.LogOutside(ctx, l)
	if err != nil {
		return h, err
	}
	return ReadOnHost(ctx, l.Host, l.Cluster.DataDir, wal, true)
}

// Ask runs Read on a host.
func Ask(ctx context.Context, r conn.Reader, q Request) (a Answer, err error) {
	t, err := onhost.Find(ctx, r)
	if err != nil {
		return a, err
	}
	err = t.Ask(ctx, r, "data-dir", q, &a)
	return a, err
}
