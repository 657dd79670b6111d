// Package examine finds out how the members of a running cluster are doing: their metrics, space, history and data, and what
// is wrong with them. A Session sends further requests with the inventory's login. The package must not know task types, nor
// how a request reaches a member, which etcdclient does. Begin reading at Examine.
package examine

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/compaction"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// Examination is the state of a cluster, with what each member says of itself.
type Examination struct {
	Cluster world.Cluster
	Members []MemberFacts // in the order of Cluster.Members
	Data    *Comparison   // nil if the data was not compared
	// Certificates is what is shown at the endpoints and at the members' peer URLs in the inventory, if
	// the members are not known. Else each member has its own.
	Certificates []trust.Certificate
	SimpleTokens bool // see HasSimpleTokens
	LoginUnused  bool // the inventory has a user, and etcd has said that authentication is off

	History  compaction.History `json:",omitzero"` // its old revisions, and who compacts them
	Database DatabaseFacts      `json:",omitzero"` // of the leader
	Leases   Leases             `json:",omitzero"`
}

// MemberFacts is what a member says of itself, beside its state in the survey. A value
// that could not be read is zero.
type MemberFacts struct {
	ID  string // as in the survey
	URL string // the client URL at which it answered

	Size  int64 // of the database file, in bytes
	InUse int64 // the part of Size that has data; the rest is left from deleted data
	Quota int64 // the size from which on the cluster refuses writes

	Memory        int64 // resident, in bytes
	Watchers      int64 // if WatchersKnown
	WatchersKnown bool

	Certificates []trust.Certificate

	// Connected has the IDs of the members to which it has a connection, if ConnectedKnown. A member that is
	// cut off knows that it has none. Of one that hangs, nothing is known, and the others lose it within 5 s.
	Connected      []string
	ConnectedKnown bool

	// ClockMin and ClockMax are the limits between which its clock is ahead of the clock of
	// this machine. Both are zero if it is not known.
	ClockMin, ClockMax time.Duration

	// The following count since the process of the member started.

	NoMetrics     string        // why they could not be read; "" if they were
	Running       time.Duration // for how long the process runs
	Fsync         Latency       // of writes to the log
	Commit        Latency       // of writes to the database
	Peers         map[string]Latency
	LeaderChanges int
	Keys          int64 // in the database
	Revisions     int64 // since the last compaction, so that their history is kept

	History     compaction.History `json:"-"`
	addedLeases int64              // granted, less those that were revoked or have expired
}

// Latency is how long something takes.
type Latency struct {
	P99   time.Duration // 99 of 100 were not slower
	Count uint64        // how many were measured
}

// Examine surveys the cluster and asks all its members at once about themselves. It
// compares their data if that is wanted, if they have raised the alarm CORRUPT, or if there
// is little of it. The error is for credentials that cannot be read.
func Examine(ctx context.Context, l engine.Look, endpoints []string, compare bool) (Examination, error) {
	return examine(ctx, l, endpoints, func(*etcdclient.Cluster, world.Cluster) bool { return compare })
}

// ExamineUrgently is Examine with compare, but leaves out a long comparison unless a member is known to have other data.
func ExamineUrgently(ctx context.Context, l engine.Look, endpoints []string) (Examination, error) {
	return examine(ctx, l, endpoints, func(a *etcdclient.Cluster, c world.Cluster) bool {
		return len(c.Lacking()) > 0 || !HeavyOf(a).IsLong(ctx, c)
	})
}

func examine(ctx context.Context, l engine.Look, endpoints []string, compares func(*etcdclient.Cluster, world.Cluster) bool) (Examination, error) {
	if l.Kept == nil {
		l.Kept = &engine.Kept{} // the connections of the survey serve for the other requests too
		defer l.Kept.Close()
	}
	a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: endpoints})
	if err != nil {
		return Examination{}, err
	}
	a.AwaitHosts(ctx)
	a.AcceptsSplit = true
	e := Examination{Cluster: a.SurveyWithRetries(ctx, 1, 2)}
	if !e.Cluster.Known {
		peerURLs := lists.FlatMap(l.Cluster.Members, func(host string) []string { return l.Cluster.PeerURLs[host] })
		e.Certificates = readCertificates(ctx, a, certificateTimeout, a.Endpoints, peerURLs)
		return e, nil
	}
	var all sync.WaitGroup
	version := e.Cluster.Version // of those that answer
	if slices.ContainsFunc(e.Cluster.Members, func(m world.Member) bool { return m.Version == "" }) {
		all.Go(func() { version = a.ReadClusterVersion(ctx, e.Cluster) })
	}
	all.Go(func() { e.SimpleTokens = etcdclient.HasSimpleTokens(ctx, l, e.Cluster) })
	token, loggedIn := etcdclient.KeptToken(l).Read()
	e.LoginUnused = loggedIn && token == "" && l.Cluster.Auth.Username != ""
	all.Go(func() { e.Data, e.Database = examineData(ctx, a, e.Cluster, compares(a, e.Cluster)) })
	e.Members = lists.MapParallel(e.Cluster.Members, func(m world.Member) MemberFacts { return examineMember(ctx, a, m) })
	all.Go(func() { e.Leases = countLeases(ctx, a, e.Cluster, e.Members) })
	e.History = examineHistory(ctx, a, e.Members)
	all.Wait()
	e.Cluster.Version = version
	confirmApart(ctx, a, e.Cluster, e.Members)
	return e, nil
}

// certificateTimeout limits how long a member that does not serve is asked for its certificates.
const certificateTimeout = time.Second

// examineMember observes one member. Of one that the survey has found silent, it
// reads only its connections, and the certificates for other members, since these refuse an
// expired one. It takes no longer than a request of the survey.
func examineMember(ctx context.Context, a *etcdclient.Cluster, m world.Member) MemberFacts {
	if m.Silent || (m.Version == "" && !m.Refused) {
		observation := MemberFacts{ID: m.ID}
		var asking sync.WaitGroup
		if m.Silent {
			asking.Go(func() { askForConnected(ctx, a, m, &observation) })
		}
		shown := readCertificates(ctx, a, certificateTimeout, nil, m.PeerURLs)
		asking.Wait()
		observation.Certificates = shown
		return observation
	}
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	var shown []trust.Certificate
	var all sync.WaitGroup
	all.Go(func() { shown = readCertificates(ctx, a, a.ReadTimeout, m.ClientURLs, m.PeerURLs) })
	observation := MemberFacts{}
	if m.Version != "" {
		observation = ObserveMember(ctx, a, m)
	}
	all.Wait()
	observation.ID, observation.Certificates = m.ID, shown
	return observation
}

// ObserveMember asks where the member has answered the survey, and else at the endpoints.
func ObserveMember(ctx context.Context, a *etcdclient.Cluster, m world.Member) MemberFacts {
	for _, urls := range [][]string{etcdclient.URLsOf(m), a.Endpoints} {
		answers := make(chan MemberFacts, len(urls))
		for _, u := range urls {
			go func() { answers <- askAt(ctx, a, u, m) }()
		}
		for range urls {
			if got := <-answers; got.URL != "" {
				return got
			}
		}
	}
	return MemberFacts{NoMetrics: "it does not answer at its client URLs"}
}

// askAt reads status and metrics at one URL. The result has no URL if that is not the
// member's.
func askAt(ctx context.Context, a *etcdclient.Cluster, url string, m world.Member) MemberFacts {
	var f MemberFacts
	var all sync.WaitGroup
	all.Go(func() {
		got, err := findMetrics(ctx, a, url, m.Host)
		f.readMetrics(got.metrics, got.clock)
		f.Quota = cmp.Or(f.Quota, got.configuredQuota)
		if err != nil {
			f.NoMetrics = etcdclient.DescribeConnectError(err)
		}
	})
	status, err := a.ReadStatus(ctx, url)
	all.Wait()
	if err != nil || memberlist.HexID(status.Header.MemberId) != m.ID {
		return MemberFacts{}
	}
	f.URL, f.Size, f.InUse = url, status.DbSize, status.DbSizeInUse
	f.Quota = cmp.Or(f.Quota, status.DbSizeQuota) // which etcd before 3.6 does not have
	return f
}

// readMetrics takes the values from metrics, and from the clock of their answer.
func (f *MemberFacts) readMetrics(m metrics, clock clocks) {
	if !clock.host.IsZero() { // the host's clock was cut to the second
		f.ClockMin, f.ClockMax = clock.host.Sub(clock.after), clock.host.Add(time.Second).Sub(clock.before)
	}
	if m == nil {
		return
	}
	if start := m.value("process_start_time_seconds"); start > 0 {
		f.Running = clock.host.Sub(time.Unix(int64(start), 0))
	}
	f.Quota = m.quota()
	f.readConnected(m)
	f.Fsync, f.Commit = m.latency("etcd_disk_wal_fsync_duration_seconds"), m.latency("etcd_disk_backend_commit_duration_seconds")
	f.LeaderChanges = int(m.value("etcd_server_leader_changes_seen_total"))
	f.readHistory(m)
	f.readUsage(m)
	for _, one := range m["etcd_network_peer_round_trip_time_seconds"].GetMetric() {
		for _, label := range one.Label {
			if label.GetName() == "To" {
				if f.Peers == nil {
					f.Peers = map[string]Latency{}
				}
				f.Peers[label.GetValue()] = latencyOf(histogramOf(one.GetHistogram()))
			}
		}
	}
}
