package etcdunit_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// busyHost runs etcd as process 7, and takes long to list it.
type busyHost struct {
	host
	takes time.Duration
}

func (busyHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{Name: "etcd.service", LoadState: "loaded", ActiveState: "active", MainPID: 7}, nil
}

func (h busyHost) Query(ctx context.Context, _ conn.Command) (conn.Result, error) {
	select {
	case <-time.After(h.takes):
		return conn.Result{Stdout: []byte("complete\nprocess 7" + strings.Repeat(" 0", 20) + "\nargv etcd\nend\n")}, nil
	case <-ctx.Done():
		return conn.Result{}, ctx.Err()
	}
}

// TestSlowProcessList: the list is awaited as long as the caller can spare, and one that hangs leaves it time for the rest.
func TestSlowProcessList(t *testing.T) {
	for name, c := range map[string]struct {
		limit, takes, want time.Duration
	}{
		"a task on a busy host":  {2 * time.Minute, 8 * time.Second, 8 * time.Second},
		"a task on a dead disk":  {time.Hour, time.Hour, 20 * time.Second},
		"a check on a slow host": {5 * time.Second, 2 * time.Second, 2 * time.Second},
		"a check on a dead disk": {5 * time.Second, time.Hour, 3 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.limit)
			defer cancel()
			begun := time.Now()
			h, err := etcdunit.ReadHost(ctx, busyHost{takes: c.takes}, "etcd.service", nil)
			if took := time.Since(begun); err != nil || took != c.want || (h.Process != nil) != (c.takes == c.want) {
				t.Errorf("%s: after %s, got the process %v and the error %v", name, took, h.Process, err)
			}
		})
	}
}
