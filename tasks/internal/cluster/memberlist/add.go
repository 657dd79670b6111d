package memberlist

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// AddResults is the results of a task that adds a member: the configuration with
// which the new member can join.
type AddResults struct {
	ID             string `play:"id" doc:"The ID of the new member, hex."`
	Name           string `play:"name" doc:"As given."`
	InitialCluster string `play:"initial_cluster" doc:"All members including the new one, \"a=u,b=u\", sorted by name."`
	State          string `play:"initial_cluster_state" doc:"Always \"existing\"."`
	AdvertiseURLs  string `play:"initial_advertise_peer_urls" doc:"Its peer URLs, separated by commas."`
}

func newAddResults(id string, c world.Cluster, add world.Addition) AddResults {
	others := slices.DeleteFunc(slices.Clone(c.Members), func(m world.Member) bool { return id != "" && m.ID == id })
	return AddResults{
		ID: id, Name: add.Name, State: "existing", AdvertiseURLs: strings.Join(add.PeerURLs, ","),
		InitialCluster: world.InitialCluster(append(others, world.Member{Given: add.Name, PeerURLs: slices.Sorted(slices.Values(add.PeerURLs))})),
	}
}

// PlanAdd predicts the results of an addition. The summary is up to the caller.
func PlanAdd(p engine.Planning, add world.Addition) (engine.Planned, AddResults) {
	planned := engine.Planned{Needed: true, Unknown: []string{"id"}}
	if !p.Unknown["name"] {
		planned.Action = engine.Action{Do: "add member", Whom: add.Name}
	}
	if !p.World.Cluster.Known || p.Unknown["name"] || p.Unknown["peer_urls"] {
		planned.Unknown = append(planned.Unknown, "initial_cluster")
	}
	if p.Unknown["name"] {
		planned.Unknown = append(planned.Unknown, "name")
	}
	if p.Unknown["peer_urls"] {
		planned.Unknown = append(planned.Unknown, "initial_advertise_peer_urls")
	}
	return planned, newAddResults("", p.World.Cluster, add)
}

// CheckFree is nil if a quorum agrees that no member has any of the peer URLs.
// removeType is the task type that the error recommends.
func (l List[M]) CheckFree(peerURLs []string, removeType string) error {
	if !l.Linear {
		return errors.New("no quorum agrees on the member list, so it is not known whether the member already exists")
	}
	exact, overlapping := l.FindByPeerURLs(peerURLs)
	if exact != nil {
		return fmt.Errorf("member %s has these peer URLs already; if it is dead or was never started, remove it first: %s with id = %q", exact.ID, removeType, exact.ID)
	}
	if overlapping != nil {
		return fmt.Errorf("member %s has one of the peer URLs already (%s)", overlapping.ID, strings.Join(overlapping.PeerURLs, ", "))
	}
	return nil
}

// FindAdded returns the member that an addition has made since the list before, or
// nil. It is the new member with exactly the given peer URLs. A member that has not
// started and is a learner when a voter was asked for, or the reverse, was added by
// somebody else.
func (l List[M]) FindAdded(before List[M], add world.Addition) *Member {
	m, _ := l.FindByPeerURLs(add.PeerURLs)
	if m == nil || before.Find(m.ID) != nil || (m.Learner != add.Learner && m.Name == "") {
		return nil
	}
	return m
}

// ResultsOfAdd is the configuration of the member that an addition has made since
// the list before.
func (l List[M]) ResultsOfAdd(inventory engine.Cluster, before List[M], add world.Addition) (AddResults, error) {
	m := l.FindAdded(before, add)
	if m == nil {
		return AddResults{}, fmt.Errorf("the member list has no new member with the peer URLs %s", strings.Join(add.PeerURLs, ", "))
	}
	return newAddResults(m.ID, l.Cluster(inventory), add), nil
}

// SettleAdd says what has become of an addition that began with this list. watch returns the first list for which
// arrived holds, or the last one once the addition can no longer arrive.
func (l List[M]) SettleAdd(inventory engine.Cluster, add world.Addition, watch func(arrived func(List[M]) bool) (List[M], error)) (engine.Settlement, AddResults, error) {
	isTaken := func(now List[M]) bool { return cmp.Or(now.FindByPeerURLs(add.PeerURLs)) != nil }
	if !l.Linear || isTaken(l) {
		return engine.Conflict, AddResults{}, nil // there was no reason to send anything
	}
	last, err := watch(isTaken)
	if err != nil || !isTaken(last) {
		return engine.NotDone, AddResults{}, err
	}
	// A playbook starts the new member only after this task. So a member that has
	// already started was added by somebody else.
	if m := last.FindAdded(l, add); m != nil && m.Name == "" {
		return engine.Done, newAddResults(m.ID, last.Cluster(inventory), add), nil
	}
	return engine.Conflict, AddResults{}, nil
}

// CheckJoin is nil if the configuration in r lets the new member join.
func (l List[M]) CheckJoin(inventory engine.Cluster, r AddResults) error {
	c := l.Cluster(inventory)
	c.Inventory = nil
	return c.MayJoin(r.Name, r.InitialCluster, r.State).Err()
}

// AdvanceAdd adds the member to the model. address is that of the task, by which
// the model knows a member that is only planned and has no ID yet.
func AdvanceAdd(address string, add world.Addition, r AddResults, w *world.World) {
	m := world.Member{ID: r.ID, Given: add.Name, PeerURLs: slices.Sorted(slices.Values(add.PeerURLs)), Learner: add.Learner}
	if r.ID == "" {
		m.Planned = address
	}
	if r.ID == "" || w.Cluster.Member(r.ID) == nil {
		w.AddMember(m)
	}
}
