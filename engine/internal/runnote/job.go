package runnote

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Describe returns the note of a run that is about to change the cluster. Of the values of variables, it has only names
// of hosts and true, so that it cannot have a secret. plan is nil for a run that has none.
func Describe(p *engine.Program, plan *planner.Plan, s *history.State, live *world.Cluster) lease.Note {
	n := lease.Note{
		Playbook: p.Name, Job: DigestJob(p), HostVars: map[string][]string{}, Process: s.ProcessCount,
		ClusterID: cmp.Or(s.Began, live.ID), HasHooks: len(p.Hooks) > 0,
		HasSiteSteps: len(p.Changes) > 0 || strings.HasSuffix(s.Head.Invocation.Playbook, ".hcl"),
	}
	for _, in := range p.Inputs {
		if in.Sensitive || in.Value.ContainsMarked() {
			continue
		}
		if in.Value.RawEquals(cty.True) {
			n.TrueVars = append(n.TrueVars, in.Name)
		}
		if hosts := keepHosts(p, evaluate.ListKnownTexts(history.NameHosts(in.Value))); len(hosts) > 0 {
			n.HostVars[in.Name] = hosts
			n.Members = append(n.Members, hosts...)
		}
	}
	if plan != nil {
		n.Intent = describeIntent(p.Cluster, plan.Entries)
		n.Members = append(n.Members, listChangedHosts(plan)...)
	}
	n.Members = keepHosts(p, lists.Union(n.Members))
	if !s.WasAnySent() { // else an earlier process may have changed the voters
		n.Voters = listVoters(p, live)
	}
	return n
}

func listChangedHosts(plan *planner.Plan) (hosts []string) {
	for _, e := range plan.Entries {
		isChange := e.Effect == engine.Change || e.Effect == engine.Destroy
		if isChange && e.Needed && e.Place == engine.InPhase {
			hosts = append(hosts, e.Host)
		}
	}
	return hosts
}

func listVoters(p *engine.Program, live *world.Cluster) (hosts []string) {
	for _, h := range p.Hosts {
		isVoter := slices.ContainsFunc(live.Members, func(m world.Member) bool {
			return !m.Learner && world.SharesAddress(m.PeerURLs, h.Member.PeerURLs)
		})
		if isVoter {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}

// keepHosts returns those of the texts that are names of hosts in the inventory.
func keepHosts(p *engine.Program, texts []string) []string {
	return lists.Filter(texts, func(text string) bool {
		return slices.ContainsFunc(p.Hosts, func(h engine.HostSpec) bool { return h.Name == text })
	})
}

// DigestJob returns Note.Job, which is equal if the same command is typed on two machines.
func DigestJob(p *engine.Program) string {
	var given []string
	for _, in := range p.Inputs {
		isSecret := in.Sensitive || in.Value.ContainsMarked()
		if in.Source != "default" && !in.IsTimeout && !isSecret {
			given = append(given, in.Name+"="+history.NameHosts(in.Value).GoString())
		}
	}
	slices.Sort(given)
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q", p.Name, given)))
}
