package examine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/pace"
)

// Meter measures the speed of members for package check. It writes no key.
type Meter struct{ access *etcdclient.Cluster }

// NewMeter returns the Meter of the cluster at these endpoints. The error is for credentials that cannot be read.
func NewMeter(l engine.Look, endpoints []string) (Meter, error) {
	a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: endpoints})
	return Meter{a}, err
}

// ReadCounters reads the metrics of a member, which it also serves without a quorum.
func (meter Meter) ReadCounters(ctx context.Context, m world.Member) (pace.Counters, error) {
	url := m.Endpoint
	if url == "" && len(m.ClientURLs) > 0 {
		url = m.ClientURLs[0]
	}
	got, err := findMetrics(ctx, meter.access, url, m.Host)
	if err != nil {
		return pace.Counters{}, err
	}
	if !slices.Contains(got.metrics.labelsOfSet("etcd_server_id", "server_id"), m.ID) {
		return pace.Counters{}, fmt.Errorf("another member answers at %s", url)
	}
	return got.metrics.counters(got.clock.after), nil
}

// TimeWrite returns how long a member takes for a request that goes the way of a write, and changes nothing. It makes
// every member fsync its WAL, so an idle cluster can be measured too. After a timeout, it returns how long it has waited.
func (meter Meter) TimeWrite(ctx context.Context, c world.Cluster, m world.Member) (time.Duration, error) {
	if slices.ContainsFunc(c.Members, IsHarmedByEmptyWrites) {
		return 0, errors.New("test requests are not safe with this etcd version")
	}
	began := time.Now()
	err := SendEmptyWrite(ctx, meter.access, m.Endpoint)
	return time.Since(began), err
}

// TimeRoundTrip returns the shortest time that the member took for a request that it answers by itself; zero if it
// answered none.
func (meter Meter) TimeRoundTrip(ctx context.Context, m world.Member) time.Duration {
	const tries = 2
	var took []time.Duration
	for range tries {
		began := time.Now()
		if _, err := meter.access.ReadStatus(ctx, m.Endpoint); err == nil {
			took = append(took, time.Since(began))
		}
	}
	if len(took) == 0 {
		return 0
	}
	return slices.Min(took)
}

// SendEmptyWrite asks for the list of alarms. etcd passes that request through the raft log like a write.
func SendEmptyWrite(ctx context.Context, a *etcdclient.Cluster, endpoint string) error {
	return a.ReadFrom(ctx, endpoint, func(c *etcdclient.Client) error {
		_, err := c.Maintain().AlarmList(c.RequestCtx)
		return err
	})
}

// IsHarmedByEmptyWrites reports whether the member has the bug of etcd issue 14382: if a list of alarms is the last entry
// before a raft snapshot, the member does not start after a crash. Every member applies that entry.
func IsHarmedByEmptyWrites(m world.Member) bool {
	version, _, _ := strings.Cut(m.Version, "-")
	return version == "3.5.3" || version == "3.5.4"
}

func (m metrics) counters(at time.Time) pace.Counters {
	count := func(name string) int64 { return int64(m.value(name)) }
	c := pace.Counters{
		At:              at,
		Started:         m.value("process_start_time_seconds"),
		Applied:         uint64(m.value("etcd_server_proposals_applied_total")),
		Committed:       uint64(m.value("etcd_server_proposals_committed_total")),
		Fsync:           m.histogram("etcd_disk_wal_fsync_duration_seconds"),
		Commit:          m.histogram("etcd_disk_backend_commit_duration_seconds"),
		LeaderChanges:   count("etcd_server_leader_changes_seen_total"),
		LateHeartbeats:  count("etcd_server_heartbeat_send_failures_total"),
		SlowApplies:     count("etcd_server_slow_apply_total"),
		Requests:        map[string]int64{},
		SentBytes:       count("etcd_network_client_grpc_sent_bytes_total"),
		CPU:             durationOf(m.value("process_cpu_seconds_total")),
		Pending:         count("etcd_server_proposals_pending"),
		Watchers:        count("etcd_debugging_mvcc_watcher_total"),
		SlowWatchers:    count("etcd_debugging_mvcc_slow_watcher_total"),
		SendsSnapshotTo: m.labelsOfSet("etcd_network_snapshot_send_inflights_total", "To"),
	}
	for _, one := range m["grpc_server_started_total"].GetMetric() {
		for _, label := range one.Label {
			calls := int64(one.GetCounter().GetValue())
			if label.GetName() == "grpc_method" && calls > 0 {
				c.Requests[label.GetValue()] += calls
			}
		}
	}
	return c
}
