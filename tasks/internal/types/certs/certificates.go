package certs

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func certificatesType() *engine.Type {
	return engine.Define(engine.Spec[trust.CertificatesArgs, trust.CertificateFindings, certificatesResults]{
		Name: "etcd_certificates",
		Doc: "Checks the certificates of a member on its host before the member is started: trusted issuers, addresses, key usage, " +
			"and validity by the clocks of the host and of this machine; and that etcd's user can read the keys, and that they match the certificates. " +
			"Keys never leave the host. Problems are returned as results; the task fails only if the host cannot be read. Without https there is nothing to check.",
		Effect:    engine.Read,
		Where:     engine.OnHost,
		Usual:     engine.Usual{Seconds: 0.2},
		Remedy:    "Have the certificate issued again, and put it into the same file.",
		Retryable: true,
		Volatile:  true,
		Check: func(a trust.CertificatesArgs) error {
			if a.Domain != nil && (*a.Domain == "" || strings.ContainsAny(*a.Domain, "/: ")) {
				return &engine.ArgError{Arg: "domain", Text: fmt.Sprintf("%q is not a domain. Write it as in --discovery-srv, for example example.com.", *a.Domain)}
			}
			return nil
		},
		Observe: observeCertificates,
		Report: func(_ trust.CertificatesArgs, s trust.CertificateFindings) certificatesResults {
			return reportCertificates(s)
		},
		Plan: func(p engine.Planning, a trust.CertificatesArgs, s trust.CertificateFindings) (engine.Planned, certificatesResults) {
			if !p.Observed {
				return engine.Planned{Summary: "the certificates of the member"}, certificatesResults{}
			}
			planned := engine.Planned{Summary: s.Summarize()}
			plans.AddDetails(&planned, "problem", s.Problems)
			plans.AddDetails(&planned, "warning", s.Warnings)
			return planned, reportCertificates(s)
		},
	})
}

// certificatesResults is the results of etcd_certificates.
type certificatesResults struct {
	OK        bool     `play:"ok" doc:"Whether there is no problem."`
	Problems  []string `play:"problems" doc:"What would prevent the member from joining, or clients from connecting to it."`
	Warnings  []string `play:"warnings" doc:"Other findings: a key that every user can read, a certificate that expires within 30 days, checks that were not possible."`
	Unreached []string `play:"unreached" doc:"The URLs of peers that the host could not connect to."`
	Expires   string   `play:"expires" doc:"When the first of the certificates expires, RFC 3339; empty without certificates."`
	Skew      float64  `play:"skew" doc:"How many seconds the host's clock is ahead of this machine's, at least; negative if it is behind."`
}

func observeCertificates(ctx context.Context, l engine.Look, a trust.CertificatesArgs) (trust.CertificateFindings, error) {
	found, err := trust.CheckCertificates(ctx, l, a)
	trust.CertificatesFit.Set(l, l.Host.Name(), err == nil && len(found.Problems) == 0)
	return found, err
}

func reportCertificates(e trust.CertificateFindings) certificatesResults {
	r := certificatesResults{
		OK: len(e.Problems) == 0, Problems: e.Problems, Warnings: e.Warnings, Unreached: e.Unreached, Skew: e.Skew.Seconds(),
	}
	if !e.Expires.IsZero() {
		r.Expires = e.Expires.UTC().Format(time.RFC3339)
	}
	return r
}
