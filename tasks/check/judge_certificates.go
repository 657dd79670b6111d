package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// Days that a certificate should still be valid for.
const expiryWarning, expiryCritical = world.ExpiryWarningDays, 7

// shownBy is the certificates that a member shows.
type shownBy struct {
	about        string
	host         string // "" if the inventory has none for it
	certificates []etcd.Certificate
}

// shown lists the certificates by member, or by endpoint if the members are not known.
func (j *judge) shown() []shownBy {
	all := lists.Map(j.Members, func(f MemberFacts) shownBy {
		by := shownBy{about: j.label(f.ID), certificates: f.Certificates}
		if m := j.Cluster.Member(f.ID); m != nil {
			by.host = m.Host
		}
		return by
	})
	for _, c := range j.Certificates {
		all = append(all, shownBy{c.URL, j.hostAt(c.URL), []etcd.Certificate{c}})
	}
	return all
}

// hostAt is the host of the inventory that has a client URL or peer URL; "" if there is none.
func (j *judge) hostAt(url string) string {
	for _, h := range j.InventoryHosts {
		if slices.Contains(h.Member.ClientURLs, url) || slices.Contains(h.Member.PeerURLs, url) {
			return h.Name
		}
	}
	return ""
}

// hosts is the host of the member as a list, which is empty if it has none.
func (by shownBy) hosts() []string { return strings.Fields(by.host) }

// judgeCertificates has one finding for all certificates that expire soon, because they
// are usually renewed together, and one for each authority.
func (j *judge) judgeCertificates() {
	var soon []etcd.Certificate
	var members, ending, expired, unauthorized []string // the last three are hosts
	authorities := map[string]time.Time{}
	for _, by := range j.shown() {
		for _, c := range by.certificates {
			if c.Automatic {
				j.judgeAutomatic(by, c)
				continue
			}
			if daysLeft(c.Until, j.Now) < expiryWarning {
				soon = append(soon, c)
				members, ending = lists.AppendNew(members, by.about), lists.AppendNew(ending, by.hosts()...)
			}
			if c.Until.Before(j.Now) {
				expired = lists.AppendNew(expired, by.hosts()...)
			}
			if !c.AuthorityUntil.IsZero() {
				authorities[c.Authority] = c.AuthorityUntil
				if c.AuthorityUntil.Before(j.Now) {
					unauthorized = lists.AppendNew(unauthorized, by.hosts()...)
				}
			}
		}
		j.judgeNames(by)
	}
	if len(soon) > 0 {
		first := slices.MinFunc(soon, func(a, b etcd.Certificate) int { return a.Until.Compare(b.Until) })
		cause := fmt.Sprintf("The certificate at %s %s.", first.URL, j.expiry(first.Until))
		cure := "Renew it."
		if len(soon) > 1 {
			end := "expire soon"
			if first.Until.Before(j.Now) {
				end = "have expired, or will soon"
			}
			cause = fmt.Sprintf("%d certificates of %s %s: the first, at %s, %s.", len(soon), j.names(members), end, first.URL, j.expiry(first.Until))
			cure = "Renew them."
		}
		f := j.add(expiryLevel(first.Until, j.Now), "certificate-expires", j.names(members), cause, cure)
		if first.Until.Before(j.Now) {
			f.require(NeedCertificate, expired...)
		}
		j.offerRenewal(f)
	}
	for name, until := range authorities {
		if daysLeft(until, j.Now) < expiryWarning {
			f := j.add(expiryLevel(until, j.Now), "authority-expires", wholeCluster, fmt.Sprintf("The CA %s %s. All certificates that it issued are refused from then on.", name, j.expiry(until)),
				"Create a new CA, and rotate to it. The run prints what clients need at each step."+j.pause())
			if until.Before(j.Now) {
				f.require(NeedCertificate, unauthorized...)
			}
			j.offerRotation(f)
		}
	}
	if j.Client.TLS.OnHosts {
		j.judgeClientCertificatesOnHosts(ending)
	} else if own := j.ClientUntil; !own.IsZero() && daysLeft(own, j.Now) < expiryWarning {
		level := Warning // the cluster serves others
		if own.Before(j.Now) {
			level = Critical
		}
		f := j.add(level, "client-certificate-expires", wholeCluster, fmt.Sprintf("etcdplay's client certificate, %s, %s.", j.Client.TLS.CertFile, j.expiry(own)), "Renew it.")
		if level == Critical {
			f.require(NeedCertificate)
		}
		j.offerRenewal(f)
	}
	j.judgeCertificateFiles()
}

// judgeAutomatic is for a certificate that etcd has made itself. No playbook renews it.
func (j *judge) judgeAutomatic(by shownBy, c etcd.Certificate) {
	if daysLeft(c.Until, j.Now) < expiryWarning {
		j.add(Note, "certificate-expires", by.about, fmt.Sprintf("The certificate at %s, which etcd generated itself, %s. The members do not verify it.", c.URL, j.expiry(c.Until)),
			"To generate a new certificate, remove the subdirectory fixtures from the data directory, and restart the member immediately.")
	}
}

// judgeClientCertificatesOnHosts leaves out the hosts on which the tool that runs the cluster is to renew all
// certificates anyway.
func (j *judge) judgeClientCertificatesOnHosts(renewed []string) {
	var hosts []string
	var first *hostDetails
	for _, h := range j.Hosts {
		d := h.details()
		if d.clientUntil.IsZero() || daysLeft(d.clientUntil, j.Now) >= expiryWarning || j.manager().Name != "" && slices.Contains(renewed, h.Host) {
			continue
		}
		if hosts = append(hosts, h.Host); first == nil || d.clientUntil.Before(first.clientUntil) {
			first = d
		}
	}
	if first == nil {
		return
	}
	f := j.add(Warning, "client-certificate-expires", j.names(hosts), fmt.Sprintf("etcdplay's client certificate, %s on %s, %s.", first.clientFile, j.names(hosts), j.expiry(first.clientUntil)), "Renew it.")
	if j.ClientUntil.Before(j.Now) { // on all hosts
		f.Level = Critical
		f.require(NeedCertificate, hosts...)
	}
	j.offerRenewal(f)
}

// judgeNames is for certificates that do not fit the addresses of a member. One finding
// has all addresses of the member.
func (j *judge) judgeNames(by shownBy) {
	var wrong []string
	names := ""
	for _, c := range by.certificates {
		if c.WrongName != "" && !slices.Contains(wrong, c.URL) {
			wrong, names = append(wrong, c.URL), c.Names
		}
	}
	if len(wrong) > 0 {
		j.add(Warning, "certificate-name", by.about, fmt.Sprintf("The certificate at %s is not valid for that address, only for %s.", strings.Join(wrong, ", "), names),
			"Issue a certificate whose subject alternative names include the address.").require(NeedCertificate, by.hosts()...)
	}
}

// explainsRefusal reports whether one of these certificates, or that of this program, is a
// reason for the refusal. It has a finding of its own then.
func (j *judge) explainsRefusal(certificates []etcd.Certificate) bool {
	return !j.ClientUntil.IsZero() && j.ClientUntil.Before(j.Now) || slices.ContainsFunc(certificates, func(c etcd.Certificate) bool {
		return !c.Peer && (c.WrongName != "" || j.hasExpired(c))
	})
}

// explainsSilence reports whether one of these certificates has expired that a member shows
// the others. It has a finding of its own then: they refuse the member, which does not serve
// clients before it has reached them.
func (j *judge) explainsSilence(certificates []etcd.Certificate) bool {
	return slices.ContainsFunc(certificates, func(c etcd.Certificate) bool { return c.Peer && j.hasExpired(c) })
}

func (j *judge) hasExpired(c etcd.Certificate) bool {
	return c.Until.Before(j.Now) && !c.Automatic || !c.AuthorityUntil.IsZero() && c.AuthorityUntil.Before(j.Now)
}

func daysLeft(until, now time.Time) int {
	left := until.Sub(now)
	if left < 0 {
		return -1
	}
	return int(left.Hours() / 24)
}

func expiryLevel(until, now time.Time) Level {
	if daysLeft(until, now) < expiryCritical {
		return Critical
	}
	return Warning
}

// expiry is when something expires, as a predicate.
func (j *judge) expiry(until time.Time) string {
	day := until.UTC().Format(time.DateOnly)
	switch left := daysLeft(until, j.Now); {
	case left < 0:
		return "expired on " + day
	case left == 0:
		return "expires within a day"
	default:
		return fmt.Sprintf("expires in %s, on %s", prose.Count(left, "day"), day)
	}
}
