package certs

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func filesType() *engine.Type {
	return engine.Define(engine.Spec[filesArgs, filesState, filesResults]{
		Name: "certificate_files",
		Doc: "Reads which certificates and CAs the settings of a host's member name, and whether the running member uses these. " +
			"It adds the client certificates of on_hosts and of kubeadm. On localhost, it reads the files of the inventory's tls block. " +
			"It needs no quorum, and reads no key.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.2},
		Observe: observeFiles,
		Report:  func(_ filesArgs, s filesState) filesResults { return s.filesResults },
		Plan: func(p engine.Planning, _ filesArgs, s filesState) (engine.Planned, filesResults) {
			if !p.Observed {
				return engine.Planned{Summary: "the certificates of the host"}, filesResults{}
			}
			return engine.Planned{Summary: s.summary, Warnings: s.warnings}, s.filesResults
		},
	})
}

type filesArgs struct {
	Side   *string `play:"side" enum:"both clients peers" default:"both" doc:"Only the files for clients, or for peers."`
	CAFile *string `play:"ca_file,nosecret" default:"none" doc:"A new CA certificate, on this machine, for the result pass."`
}

type filesResults struct {
	Wanted      []wanted     `play:"wanted" doc:"The certificates, for certificate_stage."`
	TrustedBy   []trustedCAs `play:"trusted_by" doc:"The CAs with which the host verifies certificates, for certificate_stage."`
	Authorities []string     `play:"authorities" doc:"The files of these CAs."`
	Problems    []string     `play:"problems" doc:"Why the files cannot be replaced."`
	Expired     bool         `play:"expired" doc:"Whether a certificate of the member or its CA has expired."`
	Copied      bool         `play:"copied" doc:"Whether etcd sees new certificates only after a restart: a container mounts the single file, or systemd loads it as a credential."`
	Stale       bool         `play:"stale" doc:"Whether the member presents a certificate that differs from its file."`
	StaleTrust  bool         `play:"stale_trust" doc:"Whether the member runs with CAs that differ from its files."`
	Automatic   []string     `play:"automatic" doc:"The roles for which etcd creates a certificate itself: server, peer. These are not among wanted."`
	Pass        int          `play:"pass" doc:"With ca_file, what the host needs next: 1 to trust that CA, 2 certificates signed by it, 3 to trust no other CA, 4 nothing. Without ca_file, 0."`
}

type filesState struct {
	filesResults
	summary  string
	warnings engine.Diagnostics
}

// sides has the roles of each side, also those of its authorities.
var sides = map[string][]string{
	"clients": {pki.Server, pki.Gateway, pki.Client},
	"peers":   {pki.Peer, pki.PeerClient},
	"both":    {pki.Server, pki.Gateway, pki.Client, pki.Peer, pki.PeerClient},
}

func observeFiles(ctx context.Context, l engine.Look, a filesArgs) (s filesState, err error) {
	y, err := readLayout(ctx, l)
	if err != nil {
		return s, err
	}
	side := sides[plans.ValueOr(a.Side, "both")]
	isOnSide := func(w wanted) bool { return slices.ContainsFunc(side, w.has) }
	s.Wanted = lists.Filter(y.wanted, func(w wanted) bool { // a new key concerns all its certificates
		return slices.ContainsFunc(y.wanted, func(o wanted) bool { return o.KeyFile == w.KeyFile && isOnSide(o) })
	})
	s.Problems, s.Copied = y.problems, y.isCopied
	s.addAuthorities(l.Host.Name(), y, side)
	var texts []string
	for _, w := range s.Wanted {
		c := y.seen[w.CertFile].Chain
		if c == nil {
			texts, s.Expired = append(texts, path.Base(w.CertFile)+" has no certificate"), s.Expired || !w.isOfProgram()
			continue
		}
		texts = append(texts, fmt.Sprintf("%s until %s", path.Base(w.CertFile), pki.FormatDay(c.Until())))
		s.Expired = s.Expired || !w.isOfProgram() && y.hasExpired(c)
	}
	if s.summary = strings.Join(texts, ", "); texts == nil {
		s.summary = "no certificates"
	}
	if l.Host.Name() != localhost {
		running := y.compareRunning(ctx, l)
		s.Stale, s.StaleTrust = running.Stale, running.StaleTrust
		s.noteAutomatic(y.set, side)
	}
	if file := plans.ValueOr(a.CAFile, ""); file != "" {
		next, err := readAuthorities("ca_file", file)
		if err != nil {
			return s, err
		}
		s.checkSides(y, side)
		s.Pass = s.findPass(l.Host.Name(), y, next)
	}
	return s, nil
}

func (s *filesState) noteAutomatic(set *startfile.Set, side []string) {
	for i, name := range []string{"clients", "peers"} {
		if []startfile.Side{set.Clients, set.Peers}[i].IsAutomatic && slices.Contains(side, sides[name][0]) {
			s.Automatic, s.warnings = append(s.Automatic, sides[name][0]), append(s.warnings, engine.Diagnostic{
				Summary: "Automatic certificates stay",
				Detail: "etcd creates its certificates for " + name + " itself (automatic TLS). Nobody verifies them, and this run does not change them. " +
					"For new ones, remove the directory fixtures in a member's data directory, and restart the member at once.",
			})
		}
	}
}

func (s *filesState) addAuthorities(host string, y *layout, side []string) {
	for _, role := range slices.Sorted(maps.Keys(y.authorities)) {
		file := y.authorities[role]
		switch {
		case file == "":
			s.TrustedBy = append(s.TrustedBy, trustedCAs{Role: role, Name: "the system roots of this machine"})
			continue
		case y.seen[file].Chain == nil:
			s.Problems = lists.AppendNew(s.Problems, file+" does not exist, or has no certificate, or a damaged one")
		case slices.ContainsFunc(y.wanted, func(w wanted) bool { return w.CertFile == file }):
			s.Problems = lists.AppendNew(s.Problems, file+" is both a certificate and the file of trusted CAs; give the CAs a file of their own first")
		}
		s.TrustedBy = append(s.TrustedBy, trustedCAs{role, file + " on " + host, string(y.seen[file].Chain.Encode())})
		if slices.Contains(side, role) {
			s.Authorities = lists.AppendNew(s.Authorities, file)
		}
	}
}

// hasExpired reports whether the certificate has expired, or all of the host's authorities that have issued it.
func (y *layout) hasExpired(c pki.Chain) bool {
	var issuers pki.Chain
	for _, file := range y.authorities {
		issuers = append(issuers, c.Issuers(y.seen[file].Chain)...)
	}
	d := pki.Demand{Clock: y.machine.Clock}
	return slices.ContainsFunc(append(d.Judge(c), d.Judge(issuers.LongestLasting())...), func(p pki.Problem) bool { return p.Kind == pki.Expired })
}

// checkSides finds what keeps a side from getting another authority.
func (s *filesState) checkSides(y *layout, side []string) {
	isOther := func(role string) bool { return !slices.Contains(side, role) }
	for _, role := range slices.Sorted(maps.Keys(y.authorities)) {
		if file := y.authorities[role]; isOther(role) && slices.Contains(s.Authorities, file) {
			s.Problems = lists.AppendNew(s.Problems, file+" has the CAs for both clients and peers, so side has to be both")
		}
	}
	for _, w := range s.Wanted {
		if slices.ContainsFunc(w.Roles, isOther) {
			s.Problems = append(s.Problems, w.KeyFile+" is the key for both clients and peers, so side has to be both")
		}
		if w.has(pki.Peer) && y.authorities[pki.Peer] == "" {
			s.Problems = append(s.Problems, "the member uses the system trust store for peers; set peer-trusted-ca-file first")
		}
	}
}

// findPass returns the result pass. This machine never has to drop an authority: other clusters may have it.
func (s *filesState) findPass(host string, y *layout, next pki.Chain) int {
	lacks := slices.ContainsFunc(s.Authorities, func(file string) bool { return next.Without(y.seen[file].Chain) != nil })
	hasMore := slices.ContainsFunc(s.Authorities, func(file string) bool { return y.seen[file].Chain.Without(next) != nil })
	isOld := slices.ContainsFunc(s.Wanted, func(w wanted) bool {
		c := y.seen[w.CertFile].Chain
		return c == nil || !c.IsIssued(next) || pki.Demand{}.Judge(c) != nil
	})
	switch {
	case lacks, s.StaleTrust && hasMore:
		return 1
	case isOld, s.Stale:
		return 2
	case host != localhost && (hasMore || s.StaleTrust):
		return 3
	}
	return 4
}
