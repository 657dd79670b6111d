package wording

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// compareClusters gives the members and the keys of each cluster, after a space. It is "" unless the finding is about
// several clusters.
func (w Writer) compareClusters(f *diagnose.Finding) string {
	switch p := f.Problem.(type) {
	case diagnose.OtherClusters:
	case diagnose.MemberInOtherCluster:
	case diagnose.StrayEtcd:
		if p.State != diagnose.StrayServes {
			return ""
		}
	default:
		return ""
	}
	var ids, texts []string
	add := func(id string, members []string, use string) {
		ids = append(ids, id)
		texts = append(texts, fmt.Sprintf("Cluster %s has %s (%s), and %s.", id, prose.Count(len(members), "member"), strings.Join(members, ", "), use))
	}
	for _, i := range w.Rivals {
		add(i.ID, lists.Map(i.Members, func(m memberlist.Member) string { return world.Member{ID: m.ID, Name: m.Name}.Label() }), describeUse(i))
	}
	for _, h := range w.Hosts {
		if o := h.Outline(); o != nil && h.Data.Cluster != "" && !slices.Contains(ids, h.Data.Cluster) {
			add(h.Data.Cluster, lists.Map(o.Members, func(m memberdata.OutlineMember) string { return world.Member{ID: m.ID, Name: m.Name}.Label() }), describeStoredUse(h))
		}
	}
	return when(len(texts) > 1, " "+strings.Join(texts, " "))
}

// describeStoredUse is describeUse for a cluster that does not answer.
func describeStoredUse(h *facts.Host) string {
	if revision := h.Outline().Revision; revision > 1 {
		return fmt.Sprintf("is at revision %d on %s", revision, h.Name)
	}
	return "has no keys in its database on " + h.Name
}
