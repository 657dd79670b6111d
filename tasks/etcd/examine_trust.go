package etcd

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// HostCertificates is what is known of the certificates of one member.
type HostCertificates struct {
	Host  engine.HostSpec
	Files *CertificateFiles // nil if they are not known
	Shown []Certificate     // at its URLs
}

// CertificateProblems is what keeps a member from starting, from joining or from serving clients,
// now or after its next start. Each text names a file of the member's own host.
type CertificateProblems struct {
	Expired []string
	Names   []string // a certificate is not valid for an address
	Other   []string
	// Refuses lists the hosts whose certificates the member refuses only until its next start, at which it
	// reads its authorities again. If most members do so, those certificates count as the problem instead.
	Refuses []string
	// TooEarly says that its certificate is such a one: it was installed before the members were restarted.
	TooEarly bool
}

// CompareCertificates returns the problems of each host, in their order. Where the files of two hosts do
// not fit together, the problem is of the one that fits fewer others. own is the files of this program.
func CompareCertificates(hosts []HostCertificates, own engine.TLS, now time.Time) []CertificateProblems {
	t := &trust{serverName: own.ServerName, now: now, authorities: readOwn(own.CAFile), client: readOwn(own.CertFile)}
	found := make([]CertificateProblems, len(hosts))
	for i, h := range hosts {
		if h.Files != nil {
			t.hosts = append(t.hosts, &trustee{h, &found[i]})
		}
	}
	for _, h := range t.hosts {
		h.checkLoading()
		t.checkServer(h)
		t.checkClientAuthority(h)
		if len(hosts) > 1 { // a single member needs only to load its files for peers
			t.checkPeer(h)
		}
	}
	t.checkRunning(len(hosts))
	return found
}

// readOwn reads a file of this program. What is wrong with it is reported when a client is made.
func readOwn(path string) *tlsFile {
	f := &tlsFile{path: path}
	if text, err := ReadCredential("", path); path != "" && err == nil {
		f.certificates, _ = parseCertificates("", path, text)
	}
	return f
}

// trust compares the certificates and authorities of all hosts.
type trust struct {
	hosts               []*trustee // whose files are known
	authorities, client *tlsFile   // of this program
	serverName          string
	now                 time.Time
}

// trustee is a host with the problems that were found there.
type trustee struct {
	HostCertificates
	found *CertificateProblems
}

func addText(to *[]string, format string, args ...any) {
	*to = lists.AppendNew(*to, fmt.Sprintf(format, args...))
}

// checkLoading is for files that etcd cannot load. It loads a pair at each connection, so one that it
// has just shown is in order.
func (h *trustee) checkLoading() {
	for i, p := range []keyPair{h.Files.server, h.Files.peer, h.Files.peerClient} {
		if i == 2 || !slices.ContainsFunc(h.Shown, func(c Certificate) bool { return c.Peer == (i == 1) }) {
			h.found.Other = lists.AppendNew(h.found.Other, p.findProblems()...)
		}
	}
	for _, f := range []*tlsFile{h.Files.clientCA, h.Files.peerCA} {
		if f != nil && f.problem != "" {
			h.found.Other = lists.AppendNew(h.found.Other, f.problem)
		}
	}
}

// checkCertificate checks a certificate by itself: its dates, one usage, and the names in the URLs.
func (t *trust) checkCertificate(h *trustee, f *tlsFile, usage x509.ExtKeyUsage, consequence string, urls ...string) {
	leaf := f.chain()[0]
	t.checkDates(h, f.path, leaf)
	if !allowsUsage(leaf, usage) {
		addText(&h.found.Other, "%s lacks the extended key usage %s, so %s", f.path, usageName(usage), consequence)
	}
	for _, u := range httpsURLs(urls) {
		if name, _, err := hostAndAddress(u); err == nil && leaf.VerifyHostname(name) != nil {
			addText(&h.found.Names, "%s is valid for %s, not for %s", f.path, certificateNames(leaf), name)
		}
	}
}

func (t *trust) checkDates(h *trustee, what string, c *x509.Certificate) {
	switch {
	case t.now.After(c.NotAfter):
		addText(&h.found.Expired, "%s is %s", what, describeValidity(c, t.now))
	case t.now.Before(c.NotBefore):
		addText(&h.found.Other, "%s is %s", what, describeValidity(c, t.now))
	}
}

// checkServer checks the certificate that clients see.
func (t *trust) checkServer(h *trustee) {
	f, urls := h.Files.server.cert, httpsURLs(h.Host.Member.ClientURLs)
	if f.chain() == nil || len(urls) == 0 {
		return
	}
	if t.serverName != "" {
		urls = []string{"https://" + t.serverName}
	}
	t.checkCertificate(h, f, x509.ExtKeyUsageServerAuth, "clients refuse it", urls...)
	// If this program trusts no certificate of any host, its own file is the wrong one.
	fits := slices.ContainsFunc(t.hosts, func(o *trustee) bool {
		return t.authorities.trusts(o.Files.server.cert) || t.authorities.trusts(o.Files.peer.cert) || t.authorities.trusts(o.Files.clientCA) && o.Files.clientCA.distrusts(f)
	})
	if fits && t.authorities.distrusts(f) {
		addText(&h.found.Other, "the issuer %q of %s is not trusted by %s, which this program uses", f.issuerName(), f.path, t.authorities.path)
	}
}

// checkClientAuthority is for a member that would refuse this program, although the certificate of this
// program is not the wrong one: another host accepts it, or the member does not trust itself either.
func (t *trust) checkClientAuthority(h *trustee) {
	ca, server := h.Files.clientCA, h.Files.server.cert
	if !ca.distrusts(t.client) {
		return
	}
	if slices.ContainsFunc(t.hosts, func(o *trustee) bool { return o.Files.clientCA.trusts(t.client) }) ||
		ca.distrusts(server) && t.authorities.trusts(server) && t.authorities.trusts(t.client) {
		addText(&h.found.Other, "%s lacks the authority %q, which has issued the certificate of this program", ca.path, t.client.issuerName())
	}
}

// dialsWith is the certificate that the member shows when it connects to another one.
func (h *trustee) dialsWith() *tlsFile { return cmp.Or(h.Files.peerClient.cert, h.Files.peer.cert) }

// checkPeer checks the certificates that other members see, against the authorities in their files.
func (t *trust) checkPeer(h *trustee) {
	if f := h.Files.peer.cert; f.chain() != nil {
		t.checkCertificate(h, f, x509.ExtKeyUsageServerAuth, "other members refuse it when they connect to this one", h.Host.Member.PeerURLs...)
	}
	for _, o := range t.hosts {
		ca := o.Files.peerCA
		if o == h || ca == nil {
			continue
		}
		if f := h.dialsWith(); f.chain() != nil {
			t.checkCertificate(h, f, x509.ExtKeyUsageClientAuth, "other members refuse it when this one connects to them")
		}
		for _, f := range []*tlsFile{h.Files.peer.cert, h.dialsWith()} {
			switch issuer := ca.findIssuer(f); {
			case issuer != nil:
				t.checkDates(o, fmt.Sprintf("the authority %q in %s", issuer.Subject, ca.path), issuer)
			case !ca.distrusts(f):
			case t.isAuthorityWrong(o, f):
				addText(&o.found.Other, "%s lacks the authority %q, which has issued the certificates of other members", ca.path, f.issuerName())
			default:
				addText(&h.found.Other, "the issuer %q of %s is not trusted by other members", f.issuerName(), f.path)
			}
		}
	}
}

// isAuthorityWrong reports whether a member that refuses the certificate f has the wrong authorities;
// else f is wrong. What this program trusts decides, or else which of the two fits more hosts.
func (t *trust) isAuthorityWrong(refuser *trustee, f *tlsFile) bool {
	ca := refuser.Files.peerCA
	if known := t.authorities.trusts(f); known != t.authorities.trusts(ca) {
		return known
	}
	accepted := lists.Filter(t.hosts, func(o *trustee) bool { return ca.trusts(o.Files.peer.cert) })
	accepting := lists.Filter(t.hosts, func(o *trustee) bool { return o.Files.peerCA.trusts(f) })
	return len(accepted) < len(accepting)
}

// checkRunning is for members that run with other authorities than their files have. etcd reads
// certificates at each connection, but authorities only at its start. They are compared by name.
func (t *trust) checkRunning(members int) {
	var stale []*trustee
	for _, o := range t.hosts {
		for _, h := range t.hosts {
			if f := h.dialsWith(); h != o && o.Files.peerCA.trusts(f) && o.refusesNow(f) {
				o.found.Refuses, stale = append(o.found.Refuses, h.Host.Name), lists.AppendNew(stale, o)
			}
		}
	}
	if 2*len(stale) < members {
		return // they can be restarted while the others serve
	}
	for _, h := range t.hosts {
		if f := h.dialsWith(); slices.ContainsFunc(stale, func(o *trustee) bool { return slices.Contains(o.found.Refuses, h.Host.Name) }) {
			h.found.TooEarly = true
			addText(&h.found.Other, "the issuer %q of %s is not trusted by the members as they run, since they read their authorities only at their start", f.issuerName(), f.path)
		}
	}
	for _, o := range stale {
		o.found.Refuses = nil
	}
}

// refusesNow reports whether the member names the authorities that it accepts of peers, and none of them
// has issued the certificate.
func (h *trustee) refusesNow(f *tlsFile) bool {
	return slices.ContainsFunc(h.Shown, func(shown Certificate) bool {
		return shown.Peer && shown.accepts != "" && !slices.ContainsFunc(f.chain(), func(c *x509.Certificate) bool {
			return strings.Contains(shown.accepts, string(c.RawIssuer)) || strings.Contains(shown.accepts, string(c.RawSubject))
		})
	})
}

// findIssuer returns the authority in the file that has issued a certificate of the other file, whatever
// their dates; of several, the one that ends last. It is nil if there is none.
func (f *tlsFile) findIssuer(of *tlsFile) (found *x509.Certificate) {
	for _, a := range f.chain() {
		issued := slices.ContainsFunc(of.chain(), func(c *x509.Certificate) bool {
			if !bytes.Equal(c.RawIssuer, a.RawSubject) {
				return c.Equal(a)
			}
			err := a.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature)
			_, old := errors.AsType[x509.InsecureAlgorithmError](err) // an older etcd may accept it
			return err == nil || old
		})
		if issued && (found == nil || a.NotAfter.After(found.NotAfter)) {
			found = a
		}
	}
	return found
}

// trusts and distrusts are both false if either file is not known.
func (f *tlsFile) trusts(other *tlsFile) bool { return f.findIssuer(other) != nil }

func (f *tlsFile) distrusts(other *tlsFile) bool {
	return f.chain() != nil && other.chain() != nil && !f.trusts(other)
}

func (f *tlsFile) issuerName() string { return f.certificates[len(f.certificates)-1].Issuer.String() }
