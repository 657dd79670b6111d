package examine

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/pace"
)

// metrics is the figures that a member publishes for monitoring, by name.
type metrics map[string]*dto.MetricFamily

// metricsAnswer is the answer of a member to a request for its metrics.
type metricsAnswer struct {
	metrics metrics
	clock   clocks // when the answer began; its host is zero if the answer has no date
	// configuredQuota is the quota in the settings of its host, if there are no metrics; else 0.
	configuredQuota int64
}

// clocks is the time by the host's clock and by this machine's.
type clocks struct {
	host          time.Time // to the second
	before, after time.Time // this machine's, before and after the host was asked
}

// quota is the limit of the database in bytes; 0 if it is not known, and negative if there is none.
func (got metricsAnswer) quota() int64 { return cmp.Or(got.metrics.quota(), got.configuredQuota) }

// maxMetrics is more than any member publishes; etcd has about 200 kB.
const maxMetrics = 16 << 20

// readMetrics reads the metrics at a URL such as http://10.0.0.1:2379: a client URL, or
// one of the settings listen-metrics-urls and listen-client-http-urls. With an error, the
// answer may still have the member's clock.
func readMetrics(ctx context.Context, a *etcdclient.Cluster, dial etcdclient.Dialer, url string) (got metricsAnswer, err error) {
	got.clock.before = time.Now()
	response, err := a.GetThrough(ctx, dial, strings.TrimSuffix(url, "/")+"/metrics")
	if err != nil {
		return got, err
	}
	defer response.Body.Close()
	got.clock.after = time.Now()
	got.clock.host, _ = http.ParseTime(response.Header.Get("Date")) // else zero
	if response.StatusCode != http.StatusOK {
		return got, fmt.Errorf("%s answers %s", response.Request.URL, response.Status)
	}
	if got.metrics, err = parseMetrics(io.LimitReader(response.Body, maxMetrics)); err != nil {
		return got, fmt.Errorf("%s: %w", response.Request.URL, err)
	}
	return got, nil
}

// usedMetrics is how the names begin of what this package reads. A member publishes ten times as much, and to
// parse all of it takes longer than the rest of a check.
var usedMetrics = []string{
	"etcd_debugging_lease_granted_total",
	"etcd_debugging_lease_revoked_total",
	"etcd_debugging_mvcc_compact_revision",
	"etcd_debugging_mvcc_current_revision",
	"etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
	"etcd_debugging_mvcc_keys_total",
	"etcd_debugging_mvcc_slow_watcher_total",
	"etcd_debugging_mvcc_watcher_total",
	"etcd_disk_backend_commit_duration_seconds",
	"etcd_disk_wal_fsync_duration_seconds",
	"etcd_network_active_peers",
	"etcd_network_client_grpc_sent_bytes_total",
	"etcd_network_peer_round_trip_time_seconds",
	"etcd_network_snapshot_send_inflights_total",
	"etcd_server_heartbeat_send_failures_total",
	"etcd_server_id",
	"etcd_server_is_learner",
	"etcd_server_leader_changes_seen_total",
	"etcd_server_proposals_",
	"etcd_server_quota_backend_bytes",
	"etcd_server_slow_apply_total",
	"go_memstats_heap_released_bytes",
	"go_memstats_sys_bytes",
	"grpc_server_started_total",
	"process_cpu_seconds_total",
	"process_resident_memory_bytes",
	"process_start_time_seconds",
}

// parseMetrics parses the text format of Prometheus, as far as it is used.
func parseMetrics(text io.Reader) (metrics, error) {
	var used bytes.Buffer
	lines := bufio.NewScanner(text)
	for lines.Scan() {
		line := lines.Bytes()
		name := line
		if comment, ok := bytes.CutPrefix(line, []byte("# ")); ok { // its first word is HELP or TYPE
			_, name, _ = bytes.Cut(comment, []byte(" "))
		}
		isUsed := slices.ContainsFunc(usedMetrics, func(u string) bool { return bytes.HasPrefix(name, []byte(u)) })
		if isUsed || bytes.Contains(line, []byte(hashLabel)) {
			used.Write(line)
			used.WriteByte('\n')
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	m, err := parser.TextToMetricFamilies(&used)
	if err == nil && len(m) == 0 {
		err = errors.New("there are no metrics")
	}
	return m, err
}

// value is the value of a gauge or a counter without labels; 0 if there is none.
func (m metrics) value(name string) float64 {
	family := m[name]
	if family == nil || len(family.Metric) == 0 {
		return 0
	}
	return valueOf(family.Metric[0])
}

func valueOf(one *dto.Metric) float64 {
	return one.GetGauge().GetValue() + one.GetCounter().GetValue() + one.GetUntyped().GetValue()
}

// labelsOfSet returns the values of a label, of the gauges of this name that are above zero.
func (m metrics) labelsOfSet(name, label string) (values []string) {
	for _, one := range m[name].GetMetric() {
		for _, l := range one.Label {
			if l.GetName() == label && one.GetGauge().GetValue() > 0 {
				values = append(values, l.GetValue())
			}
		}
	}
	return values
}

// quota is the limit of the database in bytes; 0 if the member does not publish it. A
// quota that is set to 0 is the default of 2 GiB.
func (m metrics) quota() int64 { return int64(m.value("etcd_server_quota_backend_bytes")) }

// histogramOf converts a histogram of seconds, which may be nil.
func histogramOf(h *dto.Histogram) pace.Histogram {
	converted := pace.Histogram{Count: h.GetSampleCount(), Sum: durationOf(h.GetSampleSum())}
	for _, bucket := range h.GetBucket() {
		if !math.IsInf(bucket.GetUpperBound(), 1) {
			converted.Buckets = append(converted.Buckets, pace.Bucket{Bound: durationOf(bucket.GetUpperBound()), Count: bucket.GetCumulativeCount()})
		}
	}
	return converted
}

func durationOf(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}

func latencyOf(h pace.Histogram) Latency { return Latency{P99: h.P99(), Count: h.Count} }

// histogram returns one without labels; zero if there is none.
func (m metrics) histogram(name string) pace.Histogram {
	if family := m[name]; family != nil && len(family.Metric) > 0 {
		return histogramOf(family.Metric[0].GetHistogram())
	}
	return pace.Histogram{}
}

// latency is the latency that a histogram without labels has.
func (m metrics) latency(name string) Latency { return latencyOf(m.histogram(name)) }
