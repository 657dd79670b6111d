package trust

import (
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
	"github.com/etcdplay/etcdplay/tasks/etcd/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func Type() *engine.Type {
	return engine.Define(engine.Spec[CertificatesArgs, certificateFindings, CertificatesResults]{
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
		Check: func(a CertificatesArgs) error {
			if a.Domain != nil && (*a.Domain == "" || strings.ContainsAny(*a.Domain, "/: ")) {
				return &engine.ArgError{Arg: "domain", Text: fmt.Sprintf("%q is not a domain. Write it as in --discovery-srv, for example example.com.", *a.Domain)}
			}
			return nil
		},
		Observe: observeCertificates,
		Report:  func(_ CertificatesArgs, s certificateFindings) CertificatesResults { return reportCertificates(s) },
		Plan: func(p engine.Planning, a CertificatesArgs, s certificateFindings) (engine.Planned, CertificatesResults) {
			if !p.Observed {
				return engine.Planned{Summary: "the certificates of the member"}, CertificatesResults{}
			}
			planned := engine.Planned{Summary: s.summarize()}
			plans.AddDetails(&planned, "problem", s.Problems)
			plans.AddDetails(&planned, "warning", s.Warnings)
			return planned, reportCertificates(s)
		},
	})
}

// CertificatesArgs is the arguments of etcd_certificates.
type CertificatesArgs struct {
	Member   access.ViaMember `play:"member,required" doc:"The member of a host object, with its URLs and certificate files."`
	Peers    []string         `play:"peers,url" default:"none" doc:"Peer URLs of running members. The host makes a TLS handshake with each, as its member will."`
	Domain   *string          `play:"domain" default:"none" doc:"The domain of --discovery-srv, if members find each other by it. Peer certificates have to cover it."`
	ValidFor *string          `play:"valid_for,lifetime" default:"24h" doc:"How long the certificates have to remain valid."`
	Alone    bool             `play:"alone" default:"false" doc:"The member has no peers, so etcd only has to be able to load its peer certificate files."`
	MaxSkew  *string          `play:"max_skew,duration" default:"10s" doc:"The largest allowed difference between the clocks of the host and of this machine."`
}

// CertificatesResults is the results of etcd_certificates.
type CertificatesResults struct {
	OK        bool     `play:"ok" doc:"Whether there is no problem."`
	Problems  []string `play:"problems" doc:"What would prevent the member from joining, or clients from connecting to it."`
	Warnings  []string `play:"warnings" doc:"Other findings: a key that every user can read, a certificate that expires within 30 days, checks that were not possible."`
	Unreached []string `play:"unreached" doc:"The URLs of peers that the host could not connect to."`
	Expires   string   `play:"expires" doc:"When the first of the certificates expires, RFC 3339; empty without certificates."`
	Skew      float64  `play:"skew" doc:"How many seconds the host's clock is ahead of this machine's, at least; negative if it is behind."`
}

// expiryWarning is how long before its expiry a certificate causes a warning.
const expiryWarning = 30 * 24 * time.Hour

// certificateFindings is the result of checking the certificates of one member.
type certificateFindings struct {
	Secure     bool // the member has URLs with https
	Files      []string
	Problems   []string
	Warnings   []string
	Unreached  []string
	Handshakes int       // number of peers with which a handshake succeeded
	Expires    time.Time // zero if there is no certificate
	Skew       time.Duration
}

func (e *certificateFindings) addProblem(format string, args ...any) {
	e.Problems = lists.AppendNew(e.Problems, fmt.Sprintf(format, args...)) // both sides of a member may use the same authority
}

func (e *certificateFindings) addWarning(format string, args ...any) {
	e.Warnings = lists.AppendNew(e.Warnings, fmt.Sprintf(format, args...))
}

func reportCertificates(e certificateFindings) CertificatesResults {
	r := CertificatesResults{
		OK: len(e.Problems) == 0, Problems: e.Problems, Warnings: e.Warnings, Unreached: e.Unreached, Skew: e.Skew.Seconds(),
	}
	if !e.Expires.IsZero() {
		r.Expires = e.Expires.UTC().Format(time.RFC3339)
	}
	return r
}

func (e certificateFindings) summarize() string {
	switch {
	case !e.Secure:
		return "its URLs are http, so there is nothing to check"
	case len(e.Problems)+len(e.Files) == 0:
		return "etcd generates its own certificates"
	case len(e.Problems) > 0:
		return memberlist.Count(len(e.Problems), "problem") + " in " + strings.Join(e.Files, ", ")
	}
	text := strings.Join(e.Files, ", ") + ": OK"
	if !e.Expires.IsZero() {
		text += ", valid until " + e.Expires.UTC().Format("2006-01-02")
	}
	if e.Handshakes > 0 {
		text += "; TLS handshake with " + memberlist.Count(e.Handshakes, "peer")
	}
	return text
}
