// Package trust checks that the certificates of members fit together: those of one host before it starts, and those of all
// hosts for check. It knows who verifies whom. It must not send requests to etcd, and leaves the single certificate to pki.
// Begin reading at CompareCertificates.
package trust

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// CertificateFiles is the files for TLS that etcd would start with on a host. CompareCertificates judges them.
type CertificateFiles struct {
	set      *startfile.Set
	unloaded *[]string // a pointer, so that the type stays comparable
}

// ReadCertificateFiles reads the files for TLS that the settings name. Keys stay on the host. The result is nil if
// etcd listens at no URL with https, or if the files are not known.
func ReadCertificateFiles(ctx context.Context, r conn.Reader, start etcdunit.Start) *CertificateFiles {
	set := startfile.Find(start)
	if (!set.Clients.IsSecure && !set.Peers.IsSecure) || set.Read(ctx, r) != nil {
		return nil // the other observations of the host still count
	}
	return &CertificateFiles{set, new(set.FindUnloaded(ctx, r))}
}

// Certificate is a certificate that a member shows at one of its URLs.
type Certificate struct {
	URL       string
	Peer      bool // it is for other members, not for clients
	Subject   string
	Names     string    // the names and addresses that it is valid for
	WrongName string    // the host of URL, if it is not valid for that; else ""
	Until     time.Time // the end of its validity
	// Authority is who issued it, and AuthorityUntil the first end of validity among the
	// authority and intermediate ones. Both are zero if this machine does not know them.
	Authority      string
	AuthorityUntil time.Time
	Automatic      bool // etcd has made it itself, and nobody verifies it

	CAWithoutKeyUsage string `json:",omitempty"` // the subject of such a CA above the certificate

	// Only one of these is set, and neither if the handshake did not get that far.
	AsksCaller, AdmitsAll bool `json:",omitempty"` // whether the member asks callers for a certificate

	Accepts pki.Subjects `json:"-"` // the authorities that the member has loaded
}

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
	// Unloaded lists the files of authorities that were written after the member started.
	Unloaded []string
}

// CompareCertificates returns the problems of each host, in their order. Where the files of two hosts do
// not fit together, the problem is of the one that fits fewer others. own is the files of this program.
func CompareCertificates(hosts []HostCertificates, own engine.TLS, now time.Time) []CertificateProblems {
	t := &comparison{serverName: own.ServerName, now: now, authorities: pki.ReadOwn(own.CAFile), client: pki.ReadOwn(own.CertFile)}
	found := make([]CertificateProblems, len(hosts))
	for i, h := range hosts {
		if h.Files != nil {
			t.hosts, found[i].Unloaded = append(t.hosts, &trustee{h, h.Files.set, &found[i]}), plans.ValueOr(h.Files.unloaded, nil)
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

// comparison compares the certificates and authorities of all hosts.
type comparison struct {
	hosts               []*trustee // whose files are known
	authorities, client *pki.File  // of this program
	serverName          string
	now                 time.Time
}

// trustee is a host with the problems that were found there.
type trustee struct {
	HostCertificates
	*startfile.Set
	found *CertificateProblems
}

func addText(to *[]string, format string, args ...any) {
	*to = lists.AppendNew(*to, fmt.Sprintf(format, args...))
}

// checkLoading is for files that etcd cannot load. It loads a pair at each connection, so one that it
// has just shown is in order.
func (h *trustee) checkLoading() {
	for i, side := range []startfile.Side{h.Clients, h.Peers} {
		if !slices.ContainsFunc(h.Shown, func(c Certificate) bool { return c.Peer == (i == 1) }) {
			h.found.Other = lists.AppendNew(h.found.Other, startfile.FindProblems(side.Cert, side.Key)...)
		}
		h.found.Other = lists.AppendNew(h.found.Other, append(startfile.FindProblems(side.DialCert, side.DialKey), startfile.FindProblems(side.Authorities, nil)...)...)
	}
}

// judge sorts the problems of a certificate, which may be nil, by their kinds.
func (t *comparison) judge(h *trustee, f *pki.File, d pki.Demand) {
	d.Clock.Here = t.now
	for _, p := range d.Judge(f.Certificates()) {
		addText([]*[]string{pki.Unfit: &h.found.Other, pki.Expired: &h.found.Expired, pki.WrongName: &h.found.Names}[p.Kind], "%s %s", f.Path, p.Text)
	}
}

// checkServer checks the certificate that clients see.
func (t *comparison) checkServer(h *trustee) {
	f, urls := h.Clients.Cert, pki.SecureURLs(h.Host.Member.ClientURLs)
	if f.Certificates() == nil || len(urls) == 0 {
		return
	}
	if t.serverName != "" {
		urls = []string{t.serverName}
	}
	t.judge(h, f, pki.Demand{Names: urls, Roles: []string{pki.Server}})
	// If this program trusts no certificate of any host, its own file is the wrong one.
	fits := slices.ContainsFunc(t.hosts, func(o *trustee) bool {
		return trusts(t.authorities, o.Clients.Cert) || trusts(t.authorities, o.Peers.Cert) || (trusts(t.authorities, o.Clients.Authorities) && distrusts(o.Clients.Authorities, f))
	})
	if fits && distrusts(t.authorities, f) {
		addText(&h.found.Other, "the issuer %q of %s is not trusted by %s, which etcdplay uses", f.Chain.IssuerName(), f.Path, t.authorities.Path)
	}
}

// checkClientAuthority is for a member that would refuse this program, although the certificate of this
// program is not the wrong one: another host accepts it, or the member does not trust itself either.
func (t *comparison) checkClientAuthority(h *trustee) {
	ca, server := h.Clients.Authorities, h.Clients.Cert
	if (pki.Demand{Roles: []string{pki.Client}}).Judge(t.client.Chain) == nil && ca != nil { // else that has a finding of its own
		t.judge(h, t.client, pki.Demand{Roles: []string{pki.Client}, Verifiers: []pki.Verifier{h.Clients.Restrictions("the member")}})
	}
	if !distrusts(ca, t.client) {
		return
	}
	if slices.ContainsFunc(t.hosts, func(o *trustee) bool { return trusts(o.Clients.Authorities, t.client) }) ||
		(distrusts(ca, server) && trusts(t.authorities, server) && trusts(t.authorities, t.client)) {
		addText(&h.found.Other, "%s lacks the CA %q, which issued etcdplay's client certificate", ca.Path, t.client.Chain.IssuerName())
	}
}

// checkPeer checks the certificates that other members see, against the authorities in their files.
func (t *comparison) checkPeer(h *trustee) {
	t.judge(h, h.Peers.Cert, pki.Demand{Names: pki.SecureURLs(h.Host.Member.PeerURLs), Roles: []string{pki.Peer}})
	for _, o := range t.hosts {
		ca := o.Peers.Authorities
		if o == h || ca == nil {
			continue
		}
		t.judge(h, h.Peers.DialsWith(), pki.Demand{Roles: []string{pki.PeerClient}, Verifiers: []pki.Verifier{o.Peers.Restrictions("other members")}})
		for _, f := range []*pki.File{h.Peers.Cert, h.Peers.DialsWith()} {
			switch issuer := f.Certificates().Issuers(ca.Chain).LongestLasting(); {
			case issuer != nil:
				t.judge(o, &pki.File{Path: fmt.Sprintf("the CA certificate %q in %s", issuer[0].Subject, ca.Path), Chain: issuer}, pki.Demand{})
			case !distrusts(ca, f):
			case t.isAuthorityWrong(o, f):
				addText(&o.found.Other, "%s lacks the CA %q, which issued the certificates of other members", ca.Path, f.Chain.IssuerName())
			default:
				addText(&h.found.Other, "the issuer %q of %s is not trusted by other members", f.Chain.IssuerName(), f.Path)
			}
		}
	}
}

// isAuthorityWrong reports whether a member that refuses the certificate f has the wrong authorities;
// else f is wrong. What this program trusts decides, or else which of the two fits more hosts.
func (t *comparison) isAuthorityWrong(refuser *trustee, f *pki.File) bool {
	ca := refuser.Peers.Authorities
	if known := trusts(t.authorities, f); known != trusts(t.authorities, ca) {
		return known
	}
	accepted := lists.Filter(t.hosts, func(o *trustee) bool { return trusts(ca, o.Peers.Cert) })
	accepting := lists.Filter(t.hosts, func(o *trustee) bool { return trusts(o.Peers.Authorities, f) })
	return len(accepted) < len(accepting)
}

// checkRunning is for members that run with other authorities than their files have. etcd reads
// certificates at each connection, but authorities only at its start. They are compared by name.
func (t *comparison) checkRunning(members int) {
	var stale []*trustee
	for _, o := range t.hosts {
		for _, h := range t.hosts {
			if f := h.Peers.DialsWith(); h != o && trusts(o.Peers.Authorities, f) && o.refusesNow(f) {
				o.found.Refuses, stale = append(o.found.Refuses, h.Host.Name), lists.AppendNew(stale, o)
			}
		}
	}
	if 2*len(stale) < members {
		return // they can be restarted while the others serve
	}
	for _, h := range t.hosts {
		if f := h.Peers.DialsWith(); slices.ContainsFunc(stale, func(o *trustee) bool { return slices.Contains(o.found.Refuses, h.Host.Name) }) {
			h.found.TooEarly = true
			addText(&h.found.Other, "the issuer %q of %s is not trusted by the running members, because etcd reads its CA certificates only at startup", f.Chain.IssuerName(), f.Path)
		}
	}
	for _, o := range stale {
		o.found.Refuses = nil
	}
}

// refusesNow reports whether the member names the authorities that it accepts of peers, and none of them
// has issued the certificate.
func (h *trustee) refusesNow(f *pki.File) bool {
	return slices.ContainsFunc(h.Shown, func(shown Certificate) bool { return shown.Peer && shown.Accepts.Exclude(f.Chain) })
}

// trusts and distrusts are both false if either file is not known.
func trusts(ca, f *pki.File) bool { return f.Certificates().IsIssued(ca.Certificates()) }

func distrusts(ca, f *pki.File) bool {
	return ca.Certificates() != nil && f.Certificates() != nil && !trusts(ca, f)
}
