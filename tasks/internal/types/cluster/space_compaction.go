package cluster

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/compaction"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// settingsTimeout limits the wait for hosts whose settings serve only for advice.
const settingsTimeout = 5 * time.Second

// adviseCompaction returns sentences on how to keep the history from filling the database; "" if etcd or Kubernetes
// is seen to compact it.
func adviseCompaction(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) string {
	isManaged := etcdunit.TraitsOf(a.Look.Cluster.Unit).IsManaged
	if isManaged || servesKubernetes(ctx, a, c) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, settingsTimeout)
	defer cancel()
	settings := compaction.Settings(lists.MapParallel(c.Members, func(m world.Member) compaction.Member {
		return compaction.Member{Name: c.UniqueLabel(m), Leads: m.ID == c.Leader, Setting: readAutoCompaction(ctx, a.Look, m.Host)}
	}))
	if settings.OfCluster() == compaction.On {
		return ""
	}
	vars := []string{compaction.TurnOn}
	if c.Budget().Voters <= 2 {
		vars = append(vars, "allow_downtime=true")
	}
	return "Unless the history is compacted regularly, it fills the database again. " + settings.Describe() + " " +
		settings.Advise() + ": " + advice.Run("configure", vars...) + ". " + compaction.ChooseRetention
}

// servesKubernetes reports whether an API server compacts the history.
func servesKubernetes(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) bool {
	serving := lists.Filter(c.Members, func(m world.Member) bool { return m.Version != "" && !m.Learner })
	members := lists.MapParallel(serving, func(m world.Member) examine.MemberFacts {
		ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
		defer cancel()
		return examine.ObserveMember(ctx, a, m)
	})
	oldest := examine.FindOldest(members)
	h := oldest.History
	h.HasKubernetesKey = oldest.URL != "" && examine.HasKubernetesKey(ctx, a, oldest.URL)
	return h.IsCompactedByKubernetes()
}

// readAutoCompaction reads the setting of the etcd that runs on a host. host is "" if it is not known.
func readAutoCompaction(ctx context.Context, l engine.Look, host string) compaction.Setting {
	if l.At == nil || host == "" {
		return compaction.Unseen
	}
	r, err := l.At(ctx, host)
	if err != nil {
		return compaction.Unseen
	}
	seen, err := inspect.Read(ctx, r, l.Cluster.On(host))
	if err != nil {
		return compaction.Unseen
	}
	return compaction.SettingOf(seen.Now)
}
