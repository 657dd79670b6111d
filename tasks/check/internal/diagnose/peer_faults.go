package diagnose

import (
	"net/netip"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// ChoosePeerURLs returns by host the listed peer URLs of the members that run. It returns nil if these all serve and are
// connected, so that there is nothing to try.
func ChoosePeerURLs(f facts.Facts) map[string][]string {
	j := &judge{Facts: f}
	j.ID = j.findClusterID()
	running := lists.Filter(j.listMembers(), func(m world.Member) bool {
		h := j.Host(m.Host)
		return h.WasRead() && !h.Frozen && (h.Runs() || m.Version != "")
	})
	isSuspect := func(m world.Member) bool { return m.Health != world.Healthy || j.isDisconnected(m) }
	if len(running) < 2 || !slices.ContainsFunc(running, isSuspect) {
		return nil
	}
	urls := map[string][]string{}
	for _, m := range running {
		urls[m.Host] = lists.Filter(m.PeerURLs, facts.IsRemote)
	}
	return urls
}

// PeerFault is why one member cannot connect to another.
type PeerFault struct {
	facts.PeerProbe
	ListensElsewhere bool         // the etcd on To has not opened that address and port
	Lost             *LostAddress // nil unless To lacks the address of the URL
	RejectedSource   netip.Addr   // valid if From connects from this address, and its peer certificate lacks it
}

// IsInListener reports whether another value of listen-peer-urls on To ends the fault.
func (p PeerFault) IsInListener() bool { return p.ListensElsewhere || p.Result == facts.OtherScheme }

// hostToFix returns the host on which the fault can be ended.
func (p PeerFault) hostToFix() string {
	if p.RejectedSource.IsValid() {
		return p.From
	}
	return p.To
}

func (p PeerFault) need() Need {
	switch {
	case p.IsInListener(), p.Lost != nil:
		return NeedSettings
	case p.Result.IsAboutCertificate(), p.RejectedSource.IsValid():
		return NeedCertificate
	}
	return NeedNetwork
}

// listPeerFaults leaves out a member that is reached at another of its URLs.
func (j *judge) listPeerFaults() (faults []PeerFault) {
	for _, p := range j.PeerProbes {
		mayWork := j.hasProbe(p.From, p.To, func(r facts.PeerResult) bool { return !r.HasFailed() })
		if p.From == p.To || mayWork {
			continue
		}
		if fault := j.explainProbe(p); fault != nil {
			faults = append(faults, *fault)
		}
	}
	return append(faults, lists.FlatMap(j.members, j.listRejectedBy)...)
}

// listRejectedBy returns the connections that a member rejects for their source address. Only its log shows these, because
// a probe presents no certificate. A changed address and unusable TLS files have findings of their own.
func (j *judge) listRejectedBy(to world.Member) (faults []PeerFault) {
	if !j.Host(to.Host).Runs() {
		return nil
	}
	for _, source := range j.Host(to.Host).Journal.RejectedSources {
		owners := lists.Filter(j.members, func(m world.Member) bool { return slices.Contains(j.Host(m.Host).Addresses, source) })
		if len(owners) != 1 { // as behind a NAT
			continue
		}
		from := owners[0]
		hasOwnFinding := j.hasMoved(from) || j.Host(from.Host).HasCertificateProblems()
		if from.Host != to.Host && !hasOwnFinding {
			probe := facts.PeerProbe{From: from.Host, To: to.Host, Result: facts.PeerAccepts}
			faults = append(faults, PeerFault{PeerProbe: probe, RejectedSource: source})
		}
	}
	return faults
}

func (j *judge) hasProbe(from, to string, fits func(facts.PeerResult) bool) bool {
	return slices.ContainsFunc(j.PeerProbes, func(p facts.PeerProbe) bool { return p.From == from && p.To == to && fits(p.Result) })
}

// explainProbe compares a failure with what the host of the URL shows. It returns nil if another finding has the cause,
// or if etcd may be about to open its ports.
func (j *judge) explainProbe(p facts.PeerProbe) *PeerFault {
	h, m, address := j.Host(p.To), j.memberOn(p.To), facts.AddressOf(p.URL)
	hasTLSFinding := j.anyHost(func(h *facts.Host) bool { return h.HasCertificateProblems() || len(h.Certificates.Refuses) > 0 })
	hasOpenedPorts := h.Listening != "" || j.answersOn(h)
	switch {
	case m == nil || j.hasMoved(*m):
		return nil
	case p.Result.IsAboutCertificate() && hasTLSFinding:
		return nil
	case p.Result.IsConnected(), j.hasProbe(p.To, p.To, facts.PeerResult.IsConnected):
	case h.LacksAddress(address) && j.Spec(p.To).Address != address.String(): // else SSH has got there, through a NAT
		return &PeerFault{PeerProbe: p, Lost: j.newLostAddress(h, address)}
	case listensElsewhere(h, p.URL):
		return &PeerFault{PeerProbe: p, ListensElsewhere: true}
	case p.Result == facts.PortRefused && !hasOpenedPorts:
		return nil
	}
	return &PeerFault{PeerProbe: p}
}

// listensElsewhere goes by the setting if the SSH user cannot see the sockets. A published port or a NAT may lead to any listener.
func listensElsewhere(h *facts.Host, url string) bool {
	p := h.Process
	if p == nil || (p.Contained && !h.Supervisor().HasHostNetwork) || h.LacksAddress(facts.AddressOf(url)) {
		return false
	}
	listeners := slices.Concat(p.Listeners, inspect.ParseListeners(p.ListenPeerURLs.Value))
	return len(listeners) > 0 && !inspect.Covers(listeners, url)
}

func (j *judge) listFaultsOf(host string) []PeerFault {
	return lists.Filter(j.peerFaults, func(p PeerFault) bool { return p.From == host || p.To == host })
}

// isCutOff reports whether the host lacks a connection to another member that runs. A fault at one peer URL is not
// enough, because etcd then uses the connections of the other direction. A certificate is verified in both.
func (j *judge) isCutOff(h *facts.Host) bool {
	faults := j.listFaultsOf(h.Name)
	isMutual := func(p PeerFault) bool {
		isReverse := func(o PeerFault) bool { return o.From == p.To && o.To == p.From }
		return p.Result.IsAboutCertificate() || slices.ContainsFunc(faults, isReverse)
	}
	return len(j.findCutHosts(h)) > 0 || slices.ContainsFunc(faults, isMutual)
}

// advisePeerFaults replaces the general advice of a finding, if the probes have found the cause.
func (j *judge) advisePeerFaults(f *Finding, faults []PeerFault) {
	if len(faults) == 0 {
		return
	}
	if need := faults[0].need(); need != NeedNetwork || f.Need != NeedNetwork {
		f.require(need, listTargets(faults, func(p PeerFault) bool { return p.need() == need })...)
	}
	reported := lists.FlatMap(j.Findings, func(other *Finding) []PeerFault { return other.PeerFaults })
	f.PeerFaults = lists.Filter(faults, func(p PeerFault) bool { return !slices.Contains(reported, p) })
	f.advise(FixPeerFaults)
	if f.Need != NeedNetwork { // there, a changed /etc/hosts or unit may still be the cause
		f.Clues = nil
	}

	if moved := listTargets(f.PeerFaults, func(p PeerFault) bool { return p.Lost != nil }); len(moved) > 0 {
		f.show(j.changeAddresses(moved, nil))
	}
	hosts := listTargets(f.PeerFaults, PeerFault.IsInListener)
	if len(hosts) > 0 && j.canResetListeners(hosts) {
		reset := j.changeAddresses(hosts, nil).leaveToPerson() // somebody may have meant the change, such as to TLS
		f.advise(ResetListeners).show(reset).offer(reset)
		return
	}
	for _, host := range lists.Filter(hosts, j.servesOn) {
		f.show(j.upkeep("restart-member", "member="+host))
	}
	if waiting := slices.DeleteFunc(hosts, j.servesOn); len(waiting) > 0 {
		f.show(j.startMembers(waiting...))
	}
}

func listTargets(faults []PeerFault, fits func(PeerFault) bool) []string {
	return lists.Union(lists.Map(lists.Filter(faults, fits), PeerFault.hostToFix))
}

// canResetListeners reports whether change-address would let these hosts listen at their listed peer URLs.
func (j *judge) canResetListeners(hosts []string) bool {
	staying := len(j.Hosts) - len(hosts)
	if !j.HasQuorum() && staying >= world.Quorum(len(j.Hosts)) {
		return false
	}
	return !slices.ContainsFunc(hosts, func(host string) bool { return !j.statesListener(host) })
}

// statesListener reports whether etcd can serve its listed peer URL with the listeners of the inventory.
func (j *judge) statesListener(host string) bool {
	stated, listed := j.Spec(host).Member, j.memberOn(host).PeerURLs[0]
	if isHTTPS(listed) && j.Host(host).Start.PeerCertFile == "" {
		return false
	}
	return slices.Contains(stated.PeerURLs, listed) && slices.ContainsFunc(stated.ListenPeerURLs, func(u string) bool {
		return isHTTPS(u) == isHTTPS(listed) && inspect.Covers(inspect.ParseListeners(u), listed)
	})
}
