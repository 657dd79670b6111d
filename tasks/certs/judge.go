package certs

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

const (
	// leastLife is how long a new certificate has to be valid.
	leastLife = time.Hour
	// maxSkew is how far a clock may be behind the start of a certificate that was just signed.
	maxSkew = 10 * time.Second
)

// judge says what is wrong with certificates for one host. Each problem is a predicate for the name of a file.
type judge struct {
	host         string
	hostClock    time.Time
	trusts       []trust
	allowChanges bool // of subject, names and uses that the member does not need
}

// findProblems judges a certificate that is to fill an order, and to last for a time.
func (j judge) findProblems(o *order, c chain, life time.Duration) (problems []string) {
	leaf := c[0]
	if problem := j.judgeDates(c, life); problem != "" {
		problems = append(problems, problem)
	}
	if leaf.IsCA && (o.old == nil || !o.old[0].IsCA) {
		return append(problems, fmt.Sprintf("begins with the certificate of an authority, %q", leaf.Subject))
	}
	if missing := lists.Filter(o.hosts(), func(name string) bool { return leaf.VerifyHostname(name) != nil }); missing != nil {
		problems = append(problems, fmt.Sprintf("is valid for %s, not for %s", cmp.Or(strings.Join(namesOf(leaf), ", "), "no name"), strings.Join(missing, ", ")))
	}
	for _, usage := range usages {
		if o.needs(usage) && !allows(leaf, usage) {
			needy := lists.Filter(o.Roles, func(role string) bool { return roles[role].usage == usage })
			problems = append(problems, fmt.Sprintf("lacks the extended key usage %s, which it needs as %s", usageName(usage), strings.Join(needy, " and ")))
		}
	}
	if name := leaf.Subject.CommonName; !o.allowsName(name) {
		problems = append(problems, fmt.Sprintf("has the common name %q, but the members allow only %s (peer-cert-allowed-cn)", name, strings.Join(o.allowed, ", ")))
	}
	if problems == nil {
		problems = j.judgeIssuer(o, c)
	}
	if problems == nil && o.old != nil && !j.allowChanges && o.allowsName(o.old[0].Subject.CommonName) {
		problems = findLosses(o.old[0], leaf)
	}
	return problems
}

// judgeDates compares the dates with both clocks.
func (j judge) judgeDates(c chain, life time.Duration) string {
	clocks := []time.Time{time.Now(), j.hostClock}
	early, late := slices.MinFunc(clocks, time.Time.Compare), slices.MaxFunc(clocks, time.Time.Compare)
	for i, link := range c {
		text := ""
		switch {
		case i > 0 && isRoot(link): // nobody uses a root that comes with a certificate
		case early.Add(maxSkew).Before(link.NotBefore):
			text = "is not valid before " + formatTime(link.NotBefore)
		case late.After(link.NotAfter):
			text = "expired at " + formatTime(link.NotAfter)
		case late.Add(life).After(link.NotAfter):
			text = "expires as soon as " + formatTime(link.NotAfter)
		}
		if text == "" {
			continue
		}
		if i > 0 {
			text = fmt.Sprintf("has the issuer %q, which %s", link.Subject, text)
		}
		if late.Sub(early) > maxSkew {
			text += fmt.Sprintf(" (the clock of %s shows %s, that of this machine %s)", j.host, formatTime(j.hostClock), formatTime(clocks[0]))
		}
		return text
	}
	return ""
}

// judgeIssuer verifies the certificate as all do that will see it.
func (j judge) judgeIssuer(o *order, c chain) []string {
	return j.askTrusts(o, func(roots chain, usage x509.ExtKeyUsage) error { return verify(c, roots, usage) }, c)
}

// judgeAuthority is judgeIssuer for a certificate that the first of these authorities is going to sign.
func (j judge) judgeAuthority(o *order, c chain) []string {
	return j.askTrusts(o, func(roots chain, usage x509.ExtKeyUsage) error {
		if slices.ContainsFunc(roots, func(root *x509.Certificate) bool { // perhaps another certificate of the same authority
			return bytes.Equal(root.RawSubject, c[0].RawSubject) && isKeyOf(root.PublicKey, c[0]) && time.Now().Before(root.NotAfter) && allows(root, usage)
		}) {
			return nil
		}
		return verify(c, roots, usage)
	}, c)
}

// askTrusts has one problem for each reason for which the authorities of some roles refuse c.
func (j judge) askTrusts(o *order, ask func(roots chain, usage x509.ExtKeyUsage) error, c chain) (problems []string) {
	var reasons []string
	by := map[string][]string{}
	for _, role := range o.Roles {
		for _, t := range j.trusts {
			if t.Role != roles[role].trusted {
				continue
			}
			roots, _ := parseChain([]byte(t.PEM)) // nil stands for the system's
			if err := ask(roots, roles[role].usage); err != nil {
				reason := explainDistrust(err, c)
				reasons, by[reason] = lists.AppendNew(reasons, reason), lists.AppendNew(by[reason], t.Name)
			}
		}
	}
	return lists.Map(reasons, func(reason string) string {
		return fmt.Sprintf("is refused by %s: %s", strings.Join(by[reason], ", "), reason)
	})
}

// verify verifies a certificate now, or as soon as it is valid. nil stands for the roots of the system.
func verify(c, roots chain, usage x509.ExtKeyUsage) error {
	options := x509.VerifyOptions{Intermediates: c[1:].pool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	if options.CurrentTime = time.Now(); options.CurrentTime.Before(c[0].NotBefore) {
		options.CurrentTime = c[0].NotBefore
	}
	if roots != nil {
		options.Roots = roots.pool()
	}
	_, err := c[0].Verify(options)
	return err
}

func explainDistrust(err error, c chain) string {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return fmt.Sprintf("%q is valid only from %s to %s", invalid.Cert.Subject, formatTime(invalid.Cert.NotBefore), formatTime(invalid.Cert.NotAfter))
	}
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return fmt.Sprintf("the authority %q is not trusted there, or an intermediate certificate is missing", c[len(c)-1].Issuer)
	}
	return strings.TrimPrefix(err.Error(), "x509: ")
}

// findLosses is for what others may depend on: the common name may be a user of etcd, or the one that
// peers allow.
func findLosses(old, leaf *x509.Certificate) (problems []string) {
	var lost []string
	if old.Subject.CommonName != leaf.Subject.CommonName {
		lost = append(lost, fmt.Sprintf("has the common name %q instead of %q", leaf.Subject.CommonName, old.Subject.CommonName))
	}
	if names := lists.Filter(namesOf(old), func(name string) bool {
		return !slices.Contains(namesOf(leaf), name) && leaf.VerifyHostname(name) != nil
	}); names != nil {
		lost = append(lost, "lacks "+strings.Join(names, ", ")+" of the old certificate")
	}
	for _, usage := range usages {
		if allows(old, usage) && !allows(leaf, usage) {
			lost = append(lost, "lacks the extended key usage "+usageName(usage)+" of the old certificate")
		}
	}
	if lost == nil {
		return nil
	}
	return []string{strings.Join(lost, ", and ") + " (if nobody depends on that, set allow_changes)"}
}
