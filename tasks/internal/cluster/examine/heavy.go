package examine

import (
	"context"
	"slices"

	dto "github.com/prometheus/client_model/go"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
)

// This file gives package heavy its way to the members.

func HeavyOf(a *etcdclient.Cluster) heavy.Cluster {
	s := &Session{access: a}
	return heavy.Cluster{
		Look: a.Look, Send: s.SendTo, AddLogin: s.AddLogin, Hosts: memberHosts{a.Look},
		ReadLoad: func(ctx context.Context, m world.Member) heavy.Load {
			if m.Size <= heavy.Tiny { // a search for the metrics on its host would take longer than a hash or a snapshot
				m.Host = ""
			}
			return readLoad(ctx, a, m)
		},
	}
}

// Heavy returns the way to the requests that clients can feel, such as hashes. It is for etcdplay's own task types.
func (s *Session) Heavy() heavy.Cluster { return HeavyOf(s.access) }

// readLoad ignores the metrics of a proxy or of another member. Without metrics, the host's settings may have the quota.
func readLoad(ctx context.Context, a *etcdclient.Cluster, member world.Member) heavy.Load {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	got, err := findMetrics(ctx, a, member.Endpoint, member.Host)
	m := got.metrics
	if err != nil || !slices.Contains(m.labelsOfSet("etcd_server_id", "server_id"), member.ID) {
		return heavy.Load{Quota: got.configuredQuota}
	}
	var facts MemberFacts
	facts.readHistory(m)
	ofGo := m.value("go_memstats_sys_bytes") - m.value("go_memstats_heap_released_bytes")
	return heavy.Load{
		Started: m.value("process_start_time_seconds"), Keys: facts.Keys, Revisions: facts.Revisions, Quota: m.quota(),
		Mapped:  int64(m.value("process_resident_memory_bytes") - ofGo),
		Hashing: m.countHashes("grpc_server_started_total") > m.countHashes("grpc_server_handled_total"),
	}
}

// hashLabel marks the lines of gRPC's metrics that count hashes. etcd counts a hash as handled when the work has ended,
// even if the client has left long before.
const hashLabel = `grpc_method="HashKV"`

func (m metrics) countHashes(name string) (count float64) {
	isOfHashes := func(l *dto.LabelPair) bool { return l.GetName() == "grpc_method" && l.GetValue() == "HashKV" }
	for _, one := range m[name].GetMetric() {
		if slices.ContainsFunc(one.Label, isOfHashes) {
			count += valueOf(one)
		}
	}
	return count
}

// ReadQuota returns the lowest quota of surveyed members in bytes, for a snapshot of any of them. It is zero if none is
// known, and negative if the members have none.
func ReadQuota(ctx context.Context, l engine.Look, members []world.Member) int64 {
	answered := lists.Filter(members, func(m world.Member) bool { return m.Endpoint != "" })
	a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: lists.FlatMap(answered, etcdclient.URLsOf)})
	if err != nil || len(answered) == 0 {
		return 0 // the snapshot fails with this error
	}
	quotas := lists.MapParallel(answered, func(m world.Member) int64 {
		if m.Quota != 0 {
			return m.Quota
		}
		return readLoad(ctx, a, m).Quota
	})
	if limited := lists.Filter(quotas, func(quota int64) bool { return quota > 0 }); len(limited) > 0 {
		return slices.Min(limited)
	}
	return slices.Min(quotas)
}
