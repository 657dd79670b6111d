package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// judgeTLSFiles has one finding for all hosts whose TLS files do not work.
func (j *judge) judgeTLSFiles() {
	var hosts []string
	p := TLSFilesUnusable{ByHost: map[string][]string{}}
	level := Warning
	for _, h := range j.Hosts {
		problems := j.listUnreportedProblems(h)
		if len(problems) == 0 {
			continue
		}
		hosts = append(hosts, h.Name)
		p.ByHost[h.Name] = problems
		m := j.Cluster.OnHost(h.Name)
		if !j.Cluster.Known {
			level = Critical
		} else if m != nil && m.Health != world.Healthy {
			level = max(level, j.levelDown(*m))
		}
	}
	if len(hosts) == 0 {
		return
	}
	f := j.addShared(level, "certificate-unusable", hosts, p).require(NeedCertificate, hosts...)
	areOnlyExpired := j.allHosts(func(h *facts.Host) bool { return len(h.Certificates.Other) == 0 && len(h.Certificates.Names) == 0 })
	switch {
	case areOnlyExpired:
		j.offerRenewal(f)
	case j.anyHost(func(h *facts.Host) bool { return h.Certificates.TooEarly }):
		j.offerResume(f.advise(RevertTLSFiles))
	default:
		j.offerResume(f.advise(ReplaceTLSFiles))
	}
}

// listUnreportedProblems leaves out what the findings on the certificates that the member presents have said.
func (j *judge) listUnreportedProblems(h *facts.Host) []string {
	presented := j.PresentedOn(h.Name)
	problems := slices.Clone(h.Certificates.Other)
	if !slices.ContainsFunc(presented, j.hasExpired) {
		problems = append(problems, h.Certificates.Expired...)
	}
	if !slices.ContainsFunc(presented, func(c trust.Certificate) bool { return c.WrongName != "" }) {
		problems = append(problems, h.Certificates.Names...)
	}
	return problems
}

// judgeLoadedCAs is for a member that runs with other CA certificates than its files have.
func (j *judge) judgeLoadedCAs(h *facts.Host) {
	serves := j.ServingOn(h.Name) != nil
	refusesPeers := len(h.Certificates.Refuses) > 0
	var restart Remedy
	switch {
	case h.HasCertificateProblems(): // it would not come back
		return
	case refusesPeers && serves:
		restart = j.newRemedy(LosesNothing, "restart-member", "member="+h.Name)
	case refusesPeers:
		restart = j.startMembers(h.Name)
	case len(h.Certificates.Unloaded) > 0 && serves:
		restart = j.upkeep("restart-member", "member="+h.Name)
	default:
		return
	}
	j.addOn(Warning, "authority-not-loaded", h, CANotLoaded{}).offer(restart)
}

// mayRefuseForOldCA reports whether the member refuses etcdplay, and has not loaded CA files that are in order.
func (j *judge) mayRefuseForOldCA(h *facts.Host) bool {
	m := j.Cluster.OnHost(h.Name)
	refuses := j.Status == RefusesAccess || (m != nil && m.Refused)
	hasOtherFinding := h.HasCertificateProblems() || len(h.Certificates.Refuses) > 0 || j.explainsRefusal(j.PresentedOn(h.Name))
	return refuses && h.Runs() && len(h.Certificates.Unloaded) > 0 && !hasOtherFinding
}

// judgeReplacedCA has one finding for all such members. No playbook restarts a member that it cannot ask.
func (j *judge) judgeReplacedCA() {
	hosts := j.hostsThat(j.mayRefuseForOldCA)
	if len(hosts) > 0 {
		j.addShared(Warning, "authority-not-loaded", hosts, CAReplaced{}).require(NeedCertificate, hosts...)
	}
}
