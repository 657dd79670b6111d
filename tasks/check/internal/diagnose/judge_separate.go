package diagnose

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// Choice is one way to make one cluster of several.
type Choice struct {
	Kept facts.Instance
	Runs []Remedy // in their order
}

// judgeSeparate reports whether the hosts have several clusters with the same IDs, and adds that finding. It offers no
// remedy, because only a person can choose the keys to keep.
func (j *judge) judgeSeparate() bool {
	if j.anyHost(func(h *facts.Host) bool { return j.findHolder(h) != nil }) {
		return false // a run is replacing the data
	}
	answering := j.hostsThat(j.hasEndpointOn)
	silent := lists.Without(j.hostsThat(hasDefaultData), answering...)
	var p Problem
	switch {
	case len(silent) > 0 && len(silent)+len(answering) > 1 && !j.hasGrown():
		p = SeparateData{Hosts: lists.Union(silent, answering), Silent: silent}
	case len(j.Instances) > 1:
		p = SeparateClusters{j.listChoices()}
	default:
		return false
	}
	j.add(Critical, "several-clusters", wholeCluster, p).require(NeedData)
	return true
}

// hasGrown reports whether a cluster of several members answers, so that a host's other data is no rival.
func (j *judge) hasGrown() bool { return j.Cluster.Known && len(j.Cluster.Members) > 1 }

func (j *judge) hasEndpointOn(h *facts.Host) bool {
	endpoints := lists.FlatMap(j.Instances, func(i facts.Instance) []string { return i.Endpoints })
	for _, m := range j.Cluster.Members {
		if m.Endpoint != "" {
			endpoints = append(endpoints, m.Endpoint)
		}
	}
	spec := j.Spec(h.Name)
	return spec != nil && facts.IsAnyOn(*spec, endpoints)
}

// hasDefaultData reports whether the host has the data of a single member with a default peer URL.
func hasDefaultData(h *facts.Host) bool {
	o := h.Outline()
	if o == nil || len(o.Members) != 1 {
		return false
	}
	isOfThatMember := h.Data.Member == "" || h.Data.Member == o.Members[0].ID
	return isOfThatMember && world.AreDefaultURLs(o.Members[0].PeerURLs)
}

// listChoices has a choice for each cluster that is worth keeping, if clear-package can clear all others.
func (j *judge) listChoices() (all []Choice) {
	isWorthKeeping := func(i facts.Instance) bool { return i.IsUsed() || len(i.Members) > 1 }
	areAllAlike := !slices.ContainsFunc(j.Instances, isWorthKeeping)
	for n, kept := range j.Instances {
		others := slices.Delete(slices.Clone(j.Instances), n, n+1)
		canClear := !slices.ContainsFunc(others, func(i facts.Instance) bool { return len(i.Members) != 1 || j.hostOfInstance(i) == "" })
		isCandidate := isWorthKeeping(kept) || (areAllAlike && n == 0)
		if isCandidate && canClear && j.hostOfInstance(kept) != "" {
			all = append(all, Choice{kept, j.listRunsToKeep(kept, others)})
		}
	}
	return all
}

func (j *judge) listRunsToKeep(kept facts.Instance, others []facts.Instance) []Remedy {
	runs := []Remedy{j.clearPackage(others...)}
	if len(kept.Members) > 1 {
		return runs // the next check knows whether a cleared host joins, or replaces its member
	}
	grow := []string{"new=" + listHosts(lists.Map(others, j.hostOfInstance))}
	if len(others) == 1 {
		grow = append(grow, "allow_two=true")
	}
	return append(runs, j.newRemedy(MovesMembers, "change-address", "hosts="+j.hostOfInstance(kept)), j.newRemedy(AddsVoter, "scale", grow...))
}

func (j *judge) clearPackage(all ...facts.Instance) Remedy {
	vars := []string{"hosts=" + listHosts(lists.Map(all, j.hostOfInstance))}
	if slices.ContainsFunc(all, func(i facts.Instance) bool { return i.IsUsed() || !i.HasDefaultIdentity() }) {
		vars = append(vars, "give_up=true")
	}
	return j.newRemedy(StopsUsedStray, "clear-package", vars...)
}

// hostOfInstance is hostOf for a cluster of one.
func (j *judge) hostOfInstance(i facts.Instance) string {
	if j.HasInventory() {
		return cmp.Or(i.Hosts...)
	}
	return i.NameAmong(lists.Map(j.Instances, func(o facts.Instance) etcdclient.Instance { return o.Instance }))
}

// judgeTwin is for a spare on which the package has started a cluster of its own.
func (j *judge) judgeTwin(s facts.Stray) {
	level := Note
	if s.Twin.IsUsed() {
		level = Warning
	}
	f := j.add(level, "stray-etcd", s.Host, SpareIsCluster{*s.Twin}).show(j.clearPackage(*s.Twin))
	if s.Twin.IsUsed() {
		f.require(NeedData, s.Host)
	}
}
