package diagnose

import (
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// Days that a certificate should still be valid for.
const expiryWarning, expiryCritical = world.ExpiryWarningDays, 7

func (j *judge) judgeCertificates() {
	for _, p := range j.ListPresented() {
		j.judgeAutomatic(p)
		j.judgeNames(p)
	}
	expiring := j.judgeExpiry()
	j.judgeCAs()
	j.judgeKeyUsage()
	if j.Client.TLS.OnHosts {
		j.judgeClientCertificatesOnHosts(expiring)
	} else {
		j.judgeClientCertificate()
	}
	for _, h := range j.Hosts {
		j.judgeLoadedCAs(h)
	}
	j.judgeReplacedCA()
	j.judgeTLSFiles()
}

// judgeExpiry has one finding for all certificates that expire soon, because they are usually renewed together. It
// returns their hosts.
func (j *judge) judgeExpiry() (expiring []string) {
	var soon []trust.Certificate
	var members, expired []string
	for _, p := range j.ListPresented() {
		for _, c := range p.Certificates {
			if c.Automatic || !j.expiresSoon(c.Until) {
				continue
			}
			soon = append(soon, c)
			members = lists.AppendNew(members, p.By)
			expiring = lists.AppendNew(expiring, p.Hosts...)
			if c.Until.Before(j.Now) {
				expired = lists.AppendNew(expired, p.Hosts...)
			}
		}
	}
	if len(soon) == 0 {
		return nil
	}
	first := slices.MinFunc(soon, func(a, b trust.Certificate) int { return a.Until.Compare(b.Until) })
	f := j.addShared(expiryLevel(first.Until, j.Now), "certificate-expires", members, CertificatesExpire{len(soon), first})
	if first.Until.Before(j.Now) {
		f.require(NeedCertificate, expired...)
	}
	j.offerRenewal(f)
	return expiring
}

// judgeCAs has one finding for each CA that expires soon.
func (j *judge) judgeCAs() {
	var expired []string // hosts
	ends := map[string]time.Time{}
	for _, p := range j.ListPresented() {
		for _, c := range p.Certificates {
			if c.Automatic || c.AuthorityUntil.IsZero() {
				continue
			}
			ends[c.Authority] = c.AuthorityUntil
			if j.hasExpiredCA(c) {
				expired = lists.AppendNew(expired, p.Hosts...)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(ends)) {
		until := ends[name]
		if !j.expiresSoon(until) {
			continue
		}
		f := j.add(expiryLevel(until, j.Now), "authority-expires", wholeCluster, CAExpires{name, until})
		if until.Before(j.Now) {
			f.require(NeedCertificate, expired...)
		}
		j.offerRotation(f)
	}
}

// judgeKeyUsage leaves out peer certificates, because etcd itself accepts a CA without key usage.
func (j *judge) judgeKeyUsage() {
	var names []string
	for _, p := range j.ListPresented() {
		for _, c := range p.Certificates {
			if !c.Peer && c.CAWithoutKeyUsage != "" {
				names = lists.AppendNew(names, c.CAWithoutKeyUsage)
			}
		}
	}
	for _, name := range names {
		j.add(Note, "ca-key-usage", wholeCluster, CALacksKeyUsage{name})
	}
}

// judgeAutomatic is for certificates that etcd has generated itself. No playbook renews them.
func (j *judge) judgeAutomatic(p facts.Presented) {
	for _, c := range p.Certificates {
		if c.Automatic && j.expiresSoon(c.Until) {
			j.add(Note, "certificate-expires", p.By, AutomaticCertificateExpires{c})
		}
	}
}

// judgeNames has one finding for all addresses of a member that its certificates do not fit.
func (j *judge) judgeNames(p facts.Presented) {
	var wrong CertificateMisnamed
	for _, c := range p.Certificates {
		if c.WrongName != "" && !slices.Contains(wrong.URLs, c.URL) {
			wrong.URLs = append(wrong.URLs, c.URL)
			wrong.ValidFor = c.Names
		}
	}
	if len(wrong.URLs) > 0 {
		j.add(Warning, "certificate-name", p.By, wrong).require(NeedCertificate, p.Hosts...)
	}
}

// judgeClientCertificate is a warning until the certificate has expired, since the cluster serves others.
func (j *judge) judgeClientCertificate() {
	if j.ClientUntil.IsZero() || !j.expiresSoon(j.ClientUntil) {
		return
	}
	f := j.add(Warning, "client-certificate-expires", wholeCluster, ClientCertificateExpires{j.Client.TLS.CertFile, j.ClientUntil})
	if j.ClientUntil.Before(j.Now) {
		f.Level = Critical
		f.require(NeedCertificate)
	}
	j.offerRenewal(f)
}

// judgeClientCertificatesOnHosts leaves out the hosts on which the tool that runs the cluster is to renew all
// certificates anyway.
func (j *judge) judgeClientCertificatesOnHosts(renewed []string) {
	hosts := j.hostsThat(func(h *facts.Host) bool {
		isRenewedAnyway := j.Manager().Name != "" && slices.Contains(renewed, h.Name)
		return !h.ClientUntil.IsZero() && j.expiresSoon(h.ClientUntil) && !isRenewedAnyway
	})
	if len(hosts) == 0 {
		return
	}
	first := slices.MinFunc(lists.Map(hosts, j.Host), func(a, b *facts.Host) int { return a.ClientUntil.Compare(b.ClientUntil) })
	f := j.addShared(Warning, "client-certificate-expires", hosts, ClientCertificateExpires{first.ClientFile, first.ClientUntil})
	if j.ClientUntil.Before(j.Now) { // on all hosts
		f.Level = Critical
		f.require(NeedCertificate, hosts...)
	}
	j.offerRenewal(f)
}

// explainsRefusal reports whether one of these certificates, or etcdplay's own, is a
// reason for the refusal. It has a finding of its own then.
func (j *judge) explainsRefusal(certificates []trust.Certificate) bool {
	ownHasExpired := !j.ClientUntil.IsZero() && j.ClientUntil.Before(j.Now)
	return ownHasExpired || slices.ContainsFunc(certificates, func(c trust.Certificate) bool {
		return !c.Peer && (c.WrongName != "" || j.hasExpired(c))
	})
}

// explainsSilence reports whether one of these certificates has expired that a member shows
// the others. It has a finding of its own then: they refuse the member, which does not serve
// clients before it has reached them.
func (j *judge) explainsSilence(certificates []trust.Certificate) bool {
	return slices.ContainsFunc(certificates, func(c trust.Certificate) bool { return c.Peer && j.hasExpired(c) })
}

func (j *judge) hasExpired(c trust.Certificate) bool {
	return (c.Until.Before(j.Now) && !c.Automatic) || j.hasExpiredCA(c)
}

func (j *judge) hasExpiredCA(c trust.Certificate) bool {
	return !c.AuthorityUntil.IsZero() && c.AuthorityUntil.Before(j.Now)
}

func (j *judge) expiresSoon(until time.Time) bool { return DaysLeft(until, j.Now) < expiryWarning }

// DaysLeft counts whole days; it is -1 for any time in the past.
func DaysLeft(until, now time.Time) int {
	left := until.Sub(now)
	if left < 0 {
		return -1
	}
	return int(left.Hours() / 24)
}

func expiryLevel(until, now time.Time) Level {
	if DaysLeft(until, now) < expiryCritical {
		return Critical
	}
	return Warning
}
