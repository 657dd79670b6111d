// Package plantest gives tests of plans and guards a modelled cluster. It must not know task types.
package plantest

import (
	"errors"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Unit is that of each member.
const Unit = "etcd-member.service"

// Planning is a plan for the second host.
func Planning(w *world.World) engine.Planning {
	return engine.Planning{World: w, Host: "demo-etcd-2", Observed: true}
}

// Cluster has a voter for each argument.
func Cluster(healthy ...bool) *world.World {
	w := &world.World{Cluster: world.Cluster{Known: true, ID: "cdf818194e3a8c32", Unit: Unit}}
	for i, h := range healthy {
		name := "demo-etcd-" + string(rune('1'+i))
		m := world.Member{ID: string(rune('a' + i)), Name: name, Host: name, PeerURLs: []string{"http://10.240.0." + string(rune('1'+i)) + ":2380"}}
		if h {
			m.Health = world.Healthy
		}
		w.Cluster.Members = append(w.Cluster.Members, m)
	}
	return w
}

// ListFailed returns the IDs of the checks that refuse.
func ListFailed(v world.Verdict) (ids []string) {
	if r, ok := errors.AsType[*world.Refusal](v.Err()); ok {
		for _, c := range r.Failed {
			ids = append(ids, c.ID)
		}
	}
	return ids
}
