package pki

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// The roles of a certificate.
const (
	Server     = "server"      // clients see it
	Gateway    = "gateway"     // etcd's JSON gateway shows it to its own member
	Client     = "client"      // another program logs in with it
	Peer       = "peer"        // members see it when they connect to this one
	PeerClient = "peer-client" // members see it when this one connects to them
)

// Roles has for each role the usage that it needs, the role of its verifiers, and what fails without the usage.
var Roles = map[string]struct {
	Usage            x509.ExtKeyUsage
	Trusted, without string
}{
	Server:     {x509.ExtKeyUsageServerAuth, Server, "clients refuse it"},
	Gateway:    {x509.ExtKeyUsageClientAuth, Client, "etcd's JSON gateway, which uses it as a client certificate, does not work"},
	Client:     {x509.ExtKeyUsageClientAuth, Client, "the members refuse a client that presents it"},
	Peer:       {x509.ExtKeyUsageServerAuth, Peer, "other members refuse it when they connect to this member"},
	PeerClient: {x509.ExtKeyUsageClientAuth, Peer, "other members refuse it when this member connects to them"},
}

// Demand is what a certificate has to fulfil. A zero field asks for nothing, except that it is valid now.
type Demand struct {
	Clock     Clock
	Life      time.Duration // how long it has to remain valid
	Names     []string      // names, addresses or URLs that it must cover
	Roles     []string
	Verifiers []Verifier
}

// Verifier is somebody who accepts or refuses certificates.
type Verifier struct {
	Role        string // Server, Client or Peer
	Name        string // for messages
	Authorities Chain  // nil stands for the roots of this machine
	AnyIssuer   bool   // the authorities are not known, or are judged elsewhere

	// These are asked of the side that connects. A member also asks the names of the peers that it dials.
	CommonNames, Hostnames []string // it needs one of each; nil for any
	Revocations            *File
}

// Problem is a reason to refuse a certificate.
type Problem struct {
	Kind ProblemKind
	Text string // a predicate for the name of its file
}

// ProblemKind sets apart the problems that have remedies of their own.
type ProblemKind int

// The kinds of problems.
const (
	Unfit ProblemKind = iota
	Expired
	WrongName
)

// Judge returns what is wrong with a certificate; nothing if c is empty. Verifiers are asked once its dates and uses are right.
func (d Demand) Judge(c Chain) (problems []Problem) {
	if len(c) == 0 {
		return nil
	}
	problems = d.judgeDates(c)
	for _, role := range d.Roles {
		if r := Roles[role]; !Allows(c[0], r.Usage) {
			problems = append(problems, Problem{Text: fmt.Sprintf("lacks the extended key usage %s: %s", UsageName(r.Usage), r.without)})
		}
	}
	if problems == nil {
		problems = d.askVerifiers(c)
	}
	if missing := Uncovered(c[0], d.Names); missing != nil {
		problems = append(problems, Problem{WrongName, fmt.Sprintf("is valid for %s, not for %s", ListNames(c[0]), strings.Join(missing, ", "))})
	}
	return problems
}

// Explain returns the problems as sentences about a subject, such as a file; without one, as predicates.
func (d Demand) Explain(subject string, c Chain) []string {
	return lists.Map(d.Judge(c), func(p Problem) string { return strings.TrimSpace(subject + " " + p.Text) })
}

// maxSkew is how far a clock may be behind the start of a certificate that was just signed.
const maxSkew = 10 * time.Second

// judgeDates compares the dates with both clocks, and returns the first problem.
func (d Demand) judgeDates(c Chain) []Problem {
	here := cmp.Or(d.Clock.Here, time.Now())
	early, late := here.Add(min(d.Clock.Skew, 0)), here.Add(max(d.Clock.Skew, 0))
	for i, link := range c {
		var p Problem
		switch {
		case i > 0 && isRoot(link): // nobody uses a root that comes with a certificate
			continue
		case early.Add(maxSkew).Before(link.NotBefore):
			p.Text = "is not valid before " + FormatTime(link.NotBefore)
		case late.After(link.NotAfter):
			p = Problem{Expired, "expired at " + FormatTime(link.NotAfter)}
		case late.Add(d.Life).After(link.NotAfter):
			p.Text = "expires too soon, at " + FormatTime(link.NotAfter)
		default:
			continue
		}
		if i > 0 {
			p.Text = fmt.Sprintf("has the issuer %q, which %s", link.Subject, p.Text)
		}
		if d.Clock.Host != "" {
			p.Text += "; " + d.Clock.String()
		}
		return []Problem{p}
	}
	return nil
}

// askVerifiers has one problem for each reason for which some refuse c.
func (d Demand) askVerifiers(c Chain) (problems []Problem) {
	by := map[string][]string{}
	for _, role := range d.Roles {
		for _, v := range d.Verifiers {
			if v.Role != Roles[role].Trusted {
				continue
			}
			if why := v.explainRefusal(c, Roles[role].Usage); why != "" && !slices.Contains(by[why], v.Name) {
				by[why] = append(by[why], v.Name)
			}
		}
	}
	for _, why := range slices.Sorted(maps.Keys(by)) {
		problems = append(problems, Problem{Text: fmt.Sprintf("is refused by %s: %s", strings.Join(by[why], ", "), why)})
	}
	return problems
}

// explainRefusal returns "" if v accepts c. An authority stands for the certificates that it is going to sign.
func (v Verifier) explainRefusal(c Chain, usage x509.ExtKeyUsage) string {
	connects := usage == x509.ExtKeyUsageClientAuth
	switch leaf := c[0]; {
	case !connects && v.Role != Peer:
	case len(v.CommonNames) > 0 && !slices.Contains(v.CommonNames, leaf.Subject.CommonName):
		return fmt.Sprintf("it has the common name %q, but the members allow only %s (%s-cert-allowed-cn)", leaf.Subject.CommonName, strings.Join(v.CommonNames, ", "), v.Role)
	case len(v.Hostnames) > 0 && len(Uncovered(leaf, v.Hostnames)) == len(v.Hostnames):
		return fmt.Sprintf("it is valid for %s, but the members require %s (%s-cert-allowed-hostname)", ListNames(leaf), strings.Join(v.Hostnames, " or "), v.Role)
	case connects && v.Revocations.revokes(c):
		return "it is revoked in " + v.Revocations.Path
	}
	if v.AnyIssuer || c[0].IsCA && slices.ContainsFunc(v.Authorities, func(root *x509.Certificate) bool { // perhaps another certificate of the same authority
		return bytes.Equal(root.RawSubject, c[0].RawSubject) && IsSameKey(root.PublicKey, c[0].PublicKey) && time.Now().Before(root.NotAfter) && Allows(root, usage)
	}) {
		return ""
	}
	_, err := c.verify(v.Authorities.Pool(), usage, slices.MaxFunc([]time.Time{time.Now(), c[0].NotBefore}, time.Time.Compare))
	switch invalid, ok := errors.AsType[x509.CertificateInvalidError](err); {
	case err == nil:
		return ""
	case ok && invalid.Reason == x509.Expired:
		return fmt.Sprintf("%q is valid only from %s to %s", invalid.Cert.Subject, FormatTime(invalid.Cert.NotBefore), FormatTime(invalid.Cert.NotAfter))
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Sprintf("the CA %q is not trusted there, or an intermediate certificate is missing", c.IssuerName())
	}
	return strings.TrimPrefix(err.Error(), "x509: ")
}

func (all Chain) verify(roots *x509.CertPool, usage x509.ExtKeyUsage, at time.Time) ([][]*x509.Certificate, error) {
	return all[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: all[1:].Pool(), KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: at})
}

// FindCAWithoutKeyUsage returns the subject of a CA between the certificate and the roots that has no key usage, which
// strict clients require. It returns "" if there is a way to the roots without such a CA, or if no way is known.
func (all Chain) FindCAWithoutKeyUsage(roots *x509.CertPool) (subject string) {
	ways, _ := all.verify(roots, x509.ExtKeyUsageAny, time.Now()) // there is no way after an error
	for _, way := range ways {
		issuers := way[1:]
		i := slices.IndexFunc(issuers, func(c *x509.Certificate) bool { return c.KeyUsage == 0 })
		if i < 0 {
			return ""
		}
		subject = issuers[i].Subject.String()
	}
	return subject
}

// FindLimit returns the authority with whose end the certificate is refused, also if that has passed; nil if it is not
// known. Of several ways to the roots, the one counts that lasts longest.
func (all Chain) FindLimit(roots *x509.CertPool) Chain {
	var limits Chain
	for _, at := range []time.Time{time.Now(), all[0].NotBefore.Add(time.Second), all[0].NotAfter} {
		ways, _ := all.verify(roots, x509.ExtKeyUsageAny, at) // none, then
		for _, way := range ways {
			if len(way) > 1 {
				limits = append(limits, slices.MinFunc(way[1:], compareEnds))
			}
		}
	}
	return limits.LongestLasting()
}

// Allows reports whether the certificate has this extended key usage, or none, which allows all.
func Allows(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, usage) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// UsageName returns openssl's name for the usage of a role.
func UsageName(usage x509.ExtKeyUsage) string {
	if usage == x509.ExtKeyUsageClientAuth {
		return "clientAuth"
	}
	return "serverAuth"
}

// Uncovered returns the names and addresses for which the certificate is not valid. Of a URL, the host counts.
func Uncovered(c *x509.Certificate, names []string) (missing []string) {
	for _, name := range names {
		if u, err := url.Parse(name); err == nil && strings.Contains(name, "://") {
			name = u.Hostname()
		}
		if name != "" && !net.ParseIP(name).IsUnspecified() && c.VerifyHostname(name) != nil && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
	}
	return missing
}

// ListNames returns the Names for a message.
func ListNames(c *x509.Certificate) string { return cmp.Or(strings.Join(Names(c), ", "), "no name") }
