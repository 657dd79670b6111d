package certs

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// findProblems judges a certificate that is to fill an order, and to last for a time. Each problem is a predicate
// for the name of a file.
func (s *staging) findProblems(o *order, c pki.Chain, life time.Duration) []string {
	if c[0].IsCA && (o.old == nil || !o.old[0].IsCA) {
		return []string{fmt.Sprintf("begins with a CA certificate, %q", c[0].Subject)}
	}
	problems := pki.Demand{Clock: s.clock, Life: life, Names: o.Names, Roles: o.Roles, Verifiers: slices.Concat(s.trusts, s.restrictions)}.Explain("", c)
	if problems == nil && o.old != nil && !s.allowChanges && o.allowsName(o.old[0].Subject.CommonName) {
		return findLosses(o.old[0], c[0])
	}
	return problems
}

// judgeAuthority judges the certificate that the first of these authorities is going to sign.
func (s *staging) judgeAuthority(o *order, c pki.Chain) []string {
	return pki.Demand{Roles: o.Roles, Verifiers: s.trusts}.Explain("", c)
}

// addDemands notes who has to accept the new certificates: those in the arguments, and the revocation lists of the member.
func (s *staging) addDemands(ctx context.Context, l engine.Look, a stageArgs) {
	for _, t := range a.TrustedBy {
		roots, _ := pki.ParseChain([]byte(t.PEM)) // nil stands for the system's
		s.trusts = append(s.trusts, pki.Verifier{Role: t.Role, Name: t.Name, Authorities: roots})
	}
	for _, role := range []string{pki.Server, pki.Client, pki.Peer} {
		s.trusts = append(s.trusts, pki.Verifier{Role: role, Name: plans.ValueOr(a.CAFile, "") + " (ca_file)", Authorities: s.authorities, AnyIssuer: s.authorities == nil})
	}
	hosts := l.Cluster.Members
	if slices.Contains(hosts, s.host) {
		hosts = []string{s.host}
	}
	s.restrictions = []pki.Verifier{{Role: pki.Peer, Name: "its peers", AnyIssuer: true, CommonNames: a.PeerNames}}
	for _, v := range startfile.ReadRestrictions(ctx, l, hosts) {
		v.CommonNames, v.Hostnames = nil, nil // the gateway need not have the names of clients
		s.restrictions = append(s.restrictions, v)
	}
}

// addSharedNames is for the certificate of a further host. What is signed gets the names that all members have.
func (s *staging) addSharedNames(ctx context.Context, l engine.Look, o *order) {
	if o.CommonName == "" && o.old != nil || l.Dial == nil { // a renewal keeps the names
		return
	}
	peers := lists.FlatMap(l.Cluster.Members, func(host string) []string { return l.Cluster.PeerURLs[host] })
	for i, urls := range [][]string{l.Cluster.Endpoints, peers} {
		if o.has([]string{pki.Server, pki.Peer}[i]) {
			o.shared = append(o.shared, pki.Caller{Dial: l.Dial}.FindSharedNames(ctx, silence.OmitURLs(l, urls))...)
		}
	}
	if _, signs := s.source.(signer); signs {
		o.Names = slices.Concat(o.Names, o.shared)
	}
}

// warnOfNames is for a finished certificate that lacks one of these names.
func (s *staging) warnOfNames(o *order, c pki.Chain) {
	if missing := pki.Uncovered(c[0], o.shared); missing != nil {
		s.warnings = append(s.warnings, engine.Diagnostic{
			Summary: "A certificate lacks a name that all members have",
			Detail:  fmt.Sprintf("%s on %s lacks %s. Clients and peers that connect by a missing name will refuse this member.", o.CertFile, s.host, strings.Join(missing, ", ")),
		})
	}
}

// findLosses is for what others may depend on: the common name may be a user of etcd, or the one that
// peers allow.
func findLosses(old, leaf *x509.Certificate) (problems []string) {
	var lost []string
	if old.Subject.CommonName != leaf.Subject.CommonName {
		lost = append(lost, fmt.Sprintf("has the common name %q instead of %q", leaf.Subject.CommonName, old.Subject.CommonName))
	}
	if names := lists.Filter(pki.Names(old), func(name string) bool {
		return !slices.Contains(pki.Names(leaf), name) && leaf.VerifyHostname(name) != nil
	}); names != nil {
		lost = append(lost, "lacks "+strings.Join(names, ", ")+" of the old certificate")
	}
	for _, usage := range usages {
		if pki.Allows(old, usage) && !pki.Allows(leaf, usage) {
			lost = append(lost, "lacks the extended key usage "+pki.UsageName(usage)+" of the old certificate")
		}
	}
	if lost == nil {
		return nil
	}
	return []string{strings.Join(lost, ", and ") + " (if nobody depends on that, set allow_changes)"}
}
