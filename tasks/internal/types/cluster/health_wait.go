package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func (a HealthArgs) checkWait() error {
	switch wait := plans.ValueOr(a.WaitFor, ""); {
	case a.AsBefore != nil && wait != "serving":
		return &engine.ArgError{Arg: "as_before", Text: `this argument needs wait_for = "serving".`}
	case wait == "" && (a.Members != nil || cmp.Or(a.ClusterID, a.Version, a.Release) != nil || a.AllowAlarms):
		return &engine.ArgError{Arg: "wait_for", Text: `members, cluster_id, version, release and allow_alarms say what to wait for. Write wait_for = "healthy", or remove them.`}
	}
	return nil
}

// watchHealth follows the members that the task names, or else all but those that did not serve before.
func watchHealth(a HealthArgs) engine.Watcher {
	if a.WaitFor == nil {
		return nil
	}
	names := slices.Clone(a.Members)
	for _, m := range a.AsBefore {
		if m.Serves && a.Members == nil {
			names = append(names, m.ID)
		}
	}
	return examine.WatchMembers(a.Reach, names...)
}

// awaitHealth says what the cluster lacks of that which the task waits for.
func awaitHealth(a HealthArgs, r HealthResults) error {
	if a.ClusterID != nil && r.ClusterID != memberlist.CanonicalID(*a.ClusterID) {
		return engine.Tag(fmt.Errorf("cluster %s answers, not the restored cluster %s: etcd does not use the data in the inventory's data_dir. "+
			"Find the data directory that its unit uses, set it as data_dir in the inventory, and restore again", r.ClusterID, *a.ClusterID), engine.ErrStop)
	}
	for _, name := range a.Members {
		if !slices.ContainsFunc(r.Members, func(m examine.MemberHealth) bool { return m.IsCalled(name) }) {
			return fmt.Errorf("the cluster has no member %s", name)
		}
	}
	if *a.WaitFor == "healthy" {
		return cmp.Or(a.awaitHealthy(r), a.awaitVersions(r))
	}
	return cmp.Or(a.awaitServing(r), a.awaitVersions(r))
}

func (a HealthArgs) awaitVersions(r HealthResults) error {
	isOther := func(version string) bool { return a.Release != nil && !strings.HasPrefix(version, *a.Release+".") }
	for _, m := range r.Members {
		switch {
		case a.Version != nil && m.Version != *a.Version && (a.Members == nil || slices.ContainsFunc(a.Members, m.IsCalled)):
			return fmt.Errorf("%s should run etcd %s, but runs %s", m.Name, *a.Version, cmp.Or(m.Version, "an unknown version"))
		case isOther(r.Version), m.StorageVersion != "" && isOther(m.StorageVersion): // data has a version only from 3.6 on
			return fmt.Errorf("the cluster version should be %s, but is still %s, and the storage version of %s is %s. Check the etcd log of the leader, %s",
				*a.Release, r.Version, m.Name, cmp.Or(m.StorageVersion, "unknown"), r.Leader)
		}
	}
	return nil
}

func (a HealthArgs) awaitHealthy(r HealthResults) error {
	same := plans.ValueOr(r.HashEqual, true)
	switch {
	case len(r.Lacking) > 0, len(r.Alarms) > 0 && !a.AllowAlarms && same:
		return engine.Tag(r.reportUnhealthy(), engine.ErrStop)
	case !r.OK && (len(r.Alarms) == 0 || slices.ContainsFunc(r.Members, func(m examine.MemberHealth) bool { return !m.Serves })):
		return r.reportUnhealthy()
	case !same:
		return r.reportDifferent()
	case a.Members != nil && len(r.Members) != len(a.Members):
		return fmt.Errorf("the cluster has %s, and should have only %s", memberlist.Count(len(r.Members), "member"), strings.Join(a.Members, ", "))
	}
	return nil
}

func (a HealthArgs) awaitServing(r HealthResults) error {
	all := a.Members == nil && a.AsBefore == nil
	compares := a.hash() && a.AsBefore != nil
	hadAlarm := slices.ContainsFunc(a.AsBefore, func(m examine.MemberHealth) bool { return m.Serves && !m.Healthy })
	waits := (all || a.AsBefore != nil) && r.Lag > world.MaxLag
	var copies, witnesses []string // IDs: of the new members, and of those that can vouch for their data
	for _, m := range r.Members {
		before := plans.ValueOr(lists.Find(a.AsBefore, func(b examine.MemberHealth) bool { return b.ID == m.ID }), examine.MemberHealth{})
		named, lacks := slices.ContainsFunc(a.Members, m.IsCalled), slices.Contains(r.Lacking, m.Name)
		switch {
		case compares && lacks && (named || before.Healthy):
			return engine.Tag(r.reportUnhealthy(), engine.ErrStop)
		case named:
			copies = append(copies, m.ID)
		case before.Serves && !m.Learner && !lacks:
			witnesses = append(witnesses, m.ID)
		}
		isAwaited := all || named || before.Serves
		mustBeHealthy := compares && !hadAlarm
		isReady := m.Serves && (m.Healthy || !mustBeHealthy)
		if isAwaited && !isReady {
			waits = true
		}
	}
	switch {
	case waits:
		return r.reportUnhealthy()
	case compares && !r.confirmsCopies(copies, witnesses), !compares && !plans.ValueOr(r.HashEqual, true):
		return r.reportDifferent()
	}
	return nil
}

// confirmsCopies reports whether new members have the data of most witnesses. Their own hashes are no votes, since
// they have copied the data of the leader.
func (r HealthResults) confirmsCopies(copies, witnesses []string) bool {
	differs := func(id string) bool { return !slices.Contains(r.Agreeing, id) }
	agreeing := slices.DeleteFunc(slices.Clone(witnesses), differs)
	return !slices.ContainsFunc(copies, differs) && (2*len(agreeing) > len(witnesses) || len(copies) == len(r.Members))
}

func (r HealthResults) reportUnhealthy() error {
	return fmt.Errorf("the cluster is not healthy: %s", strings.Join(r.Problems, "; "))
}

func (r HealthResults) reportDifferent() error {
	return fmt.Errorf("the members hold different data. Do not write to the cluster: %s", strings.Join(r.Problems, "; "))
}
