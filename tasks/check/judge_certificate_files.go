package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/clientcert"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// hostCertificates is the files for TLS of a host, and what is wrong with them.
type hostCertificates struct {
	files *etcd.CertificateFiles
	etcd.CertificateProblems
}

// compareCertificates sets the certificateProblems of the hosts. A host on which the cluster has no
// member, and which has no data, is left out.
func compareCertificates(hosts []HostFacts, specs []engine.HostSpec, e etcd.Examination, own engine.TLS, now time.Time) {
	shown := (&judge{Facts: Facts{Examination: e, InventoryHosts: specs}}).shown()
	var compared []*HostFacts
	var all []etcd.HostCertificates
	for i := range hosts {
		h := &hosts[i]
		if e.Cluster.Known && e.Cluster.OnHost(h.Host) == nil && h.NoData {
			continue
		}
		compared = append(compared, h)
		all = append(all, etcd.HostCertificates{Host: specs[i], Files: h.details().certificates.files, Shown: shownOn(shown, h.Host)})
	}
	for i, found := range etcd.CompareCertificates(all, own, now) {
		compared[i].details().certificates.CertificateProblems = found
		compared[i].details().certificateProblems = slices.Concat(found.Other, found.Expired, found.Names)
	}
}

// shownOn is the certificates that the member on a host shows.
func shownOn(all []shownBy, host string) []etcd.Certificate {
	own := lists.Filter(all, func(by shownBy) bool { return by.host == host })
	return lists.FlatMap(own, func(by shownBy) []etcd.Certificate { return by.certificates })
}

// judgeCertificateFiles has one finding for all hosts whose files for TLS do not work. It leaves out
// what the findings on the certificates that members show have said.
func (j *judge) judgeCertificateFiles() {
	var hosts, texts []string
	on := map[string][]string{} // hosts by the problem
	level := Warning
	for _, h := range j.Hosts {
		j.judgeLoadedAuthorities(h)
		shown := shownOn(j.shown(), h.Host)
		expired := slices.ContainsFunc(shown, j.hasExpired)
		misnamed := slices.ContainsFunc(shown, func(c etcd.Certificate) bool { return c.WrongName != "" })
		for _, text := range h.details().certificateProblems {
			if expired && slices.Contains(h.details().certificates.Expired, text) || misnamed && slices.Contains(h.details().certificates.Names, text) {
				continue
			}
			hosts, texts, on[text] = lists.AppendNew(hosts, h.Host), lists.AppendNew(texts, text), append(on[text], h.Host)
			if m := j.Cluster.OnHost(h.Host); !j.Cluster.Known || m != nil && m.Health != world.Healthy && j.levelDown(*m) == Critical {
				level = Critical
			}
		}
	}
	if len(hosts) == 0 {
		return
	}
	causes := lists.Map(texts, func(text string) string { return fmt.Sprintf("On %s, %s.", j.names(on[text]), text) })
	cure := "Put the right certificates and keys into these files before a member restarts. " +
		"etcd reads them for each new connection, but reads the CA file only at startup."
	if slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return h.details().certificates.TooEarly }) {
		cure = "Put the previous certificates back, and restart the members one at a time, so that they trust the new CA. Install the new certificates after that."
	}
	f := j.add(level, "certificate-unusable", j.names(hosts), strings.Join(causes, " "), cure).require(NeedCertificate, hosts...)
	if slices.ContainsFunc(j.Hosts, func(h HostFacts) bool {
		return len(h.details().certificateProblems) > len(h.details().certificates.Expired)
	}) {
		f.Cure += " If etcdplay replaced a file, the previous version is next to it as FILE.before-RUN. If rotate-ca was aborted, run it again with the same values."
		j.offerResume(f)
		return
	}
	f.Cure = "Renew the certificates."
	j.offerRenewal(f)
}

// judgeLoadedAuthorities is for a member that runs with other authorities than its files have.
func (j *judge) judgeLoadedAuthorities(h HostFacts) {
	refused, unloaded := h.details().certificates.Refuses, h.details().certificates.Unloaded
	m := j.Cluster.OnHost(h.Host)
	serves := m != nil && m.Health == world.Healthy
	if len(refused) == 0 && len(unloaded) > 0 && serves && len(h.details().certificateProblems) == 0 {
		j.add(Warning, "authority-not-loaded", h.Host,
			fmt.Sprintf("etcd on %s was started before %s changed. It still trusts the previous CA certificates, and only until they expire.", h.Host, prose.List(unloaded)), "Restart the member.",
		).offer(j.upkeep("restart-member", "member="+h.Host))
	}
	if len(refused) == 0 || len(h.details().certificateProblems) > 0 {
		return
	}
	restart := j.newRemedy(costsNothing, "restart-member", "member="+h.Host)
	if !serves {
		restart = j.startMembers(h.Host)
	}
	j.add(Warning, "authority-not-loaded", h.Host,
		fmt.Sprintf("etcd on %s refuses the certificate of %s. Its CA file contains the issuer, but etcd reads that file only at startup.", h.Host, prose.List(refused)), "Restart the member.",
	).offer(restart)
}

// noteClientCertificates notes the certificates with which this program logs in from the hosts. It returns the
// end of the last one, which is the one that counts; zero if there is none.
func noteClientCertificates(hosts []HostFacts, found map[string]clientcert.Found) (until time.Time) {
	for i := range hosts {
		if own := found[hosts[i].Host]; own.Chain != nil {
			d := hosts[i].details()
			if d.clientFile, d.clientUntil = own.Files.CertFile, own.Chain[0].NotAfter; d.clientUntil.After(until) {
				until = d.clientUntil
			}
		}
	}
	return until
}
