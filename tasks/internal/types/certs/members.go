package certs

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

func membersType() *engine.Type {
	return engine.Define(engine.Spec[membersArgs, membersState, membersResults]{
		Name: "certificate_trust", Purpose: engine.ChangesTrust,
		Doc: "Reads what the members require of the certificates of new hosts, and which CAs those hosts have to trust. " +
			"It reads the running members; if none runs, those that are not among hosts. A host that cannot be read is skipped. It needs no quorum.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Volatile: true, Usual: engine.Usual{Seconds: 0.3},
		Observe: observeMembers,
		Report:  func(_ membersArgs, s membersState) membersResults { return s.membersResults },
		Plan: func(p engine.Planning, _ membersArgs, s membersState) (engine.Planned, membersResults) {
			planned := engine.Planned{Summary: "the CAs that the members trust", Details: s.details}
			if p.Observed && s.TrustedBy == nil {
				planned.Summary = "no member with CA certificates was found"
			}
			return planned, s.membersResults
		},
	})
}

type membersArgs struct {
	Hosts []string `play:"hosts" default:"none" doc:"The names of the hosts that are to get certificates."`
}

type membersResults struct {
	TrustedBy   []trustedCAs `play:"trusted_by" doc:"The CAs that have to accept the certificates, for certificate_stage."`
	CommonNames []string     `play:"peer_common_names" doc:"The common names that the members allow a peer; empty if they allow any."`
	ForPeers    string       `play:"for_peers" doc:"All CAs that a member trusts for peers, in PEM; empty if there are none, or with the system trust store."`
	ForClients  string       `play:"for_clients" doc:"The same for clients."`
	Apart       bool         `play:"apart" doc:"Whether the certificates for peers and for clients need different CAs."`
	InUse       []string     `play:"in_use" doc:"The certificates that a running etcd uses, as HOST:FILE."`
}

type membersState struct {
	membersResults
	details []engine.Detail
}

// memberTimeout bounds the reading of one host, which may be lost.
const memberTimeout = 30 * time.Second

// member is the files of a host, and what its etcd runs with.
type member struct {
	*layout
	host      string
	isRunning bool
	accepts   map[string]pki.Subjects // by role
	err       error
}

func readMember(ctx context.Context, l engine.Look, host string) (m member) {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	m = member{host: host, accepts: map[string]pki.Subjects{}}
	l.Cluster = l.Cluster.On(host)
	if l.Host, m.err = silence.Reach(ctx, l, host); m.err != nil {
		return m
	}
	if m.layout, m.err = readLayout(ctx, l); m.err != nil {
		return m
	}
	for role, urls := range map[string][]string{pki.Peer: m.peerURLs, pki.Client: m.clientURLs} {
		if len(urls) == 0 {
			continue
		}
		if a := newCaller(l, nil).Shake(ctx, urls[0])[0]; a.Shown != nil {
			m.isRunning, m.accepts[role] = true, a.Accepts
		}
	}
	return m
}

func observeMembers(ctx context.Context, l engine.Look, a membersArgs) (s membersState, err error) {
	hosts := lists.AppendNew(slices.Clone(l.Cluster.Members), a.Hosts...)
	all := lists.MapParallel(hosts, func(host string) member { return readMember(ctx, l, host) })
	var running, stopped []member
	for _, m := range all {
		if m.err != nil {
			if !errors.Is(m.err, conn.ErrNoUnit) {
				s.details = append(s.details, engine.Detail{Name: "not read", Value: fmt.Sprintf("%s: %v", m.host, m.err)})
			}
			continue
		}
		if m.isRunning {
			s.InUse = append(s.InUse, lists.Map(m.wanted, func(w wanted) string { return m.host + ":" + w.CertFile })...)
		}
		if m.isRunning && slices.Contains(l.Cluster.Members, m.host) {
			running = append(running, m)
		} else if !slices.Contains(a.Hosts, m.host) {
			stopped = append(stopped, m)
		}
	}
	// One that is down may have missed a pass of a rotation, and be the one that is replaced.
	if running == nil {
		running = stopped
	}
	s.add(running)
	if file := l.Cluster.TLS.CAFile; file != "" && !l.Cluster.TLS.OnHosts && slices.ContainsFunc(running, func(m member) bool { return m.clientURLs != nil }) {
		own, err := pki.ReadChain("ca_file of the inventory", l.Cluster.TLS.Files().CAFile)
		if err != nil {
			return s, err
		}
		s.TrustedBy = append(s.TrustedBy, trustedCAs{pki.Server, file + " (of the inventory)", string(own.Encode())})
	}
	s.Apart = areApart(s.TrustedBy)
	return s, ctx.Err()
}

// add adds what these members trust and ask for.
func (s *membersState) add(members []member) {
	trusted := map[string]pki.Chain{}
	for _, m := range members {
		for _, role := range slices.Sorted(maps.Keys(m.authorities)) {
			file := m.authorities[role]
			all := m.seen[file].Chain
			if all == nil {
				continue
			}
			trusted[role] = slices.Concat(trusted[role], all).Without(nil)
			// The authorities for clients need not know the server's certificate.
			if w := m.find(pki.Server); role != pki.Client || w != nil && (w.has(pki.Gateway) || w.has(pki.Client)) {
				loaded, _ := m.accepts[role].FindLoaded(all)
				s.TrustedBy = append(s.TrustedBy, trustedCAs{role, file + " on " + m.host, string(loaded.Encode())})
			}
		}
		if common := lists.Filter(m.peerNames, func(name string) bool { return slices.Contains(s.CommonNames, name) }); common != nil {
			s.CommonNames = common
		} else if s.CommonNames == nil {
			s.CommonNames = m.peerNames
		}
	}
	encode := func(side string, all pki.Chain) string {
		if all == nil || len(all) > mostAuthorities {
			return ""
		}
		s.details = append(s.details, engine.Detail{Name: side, Value: strings.Join(lists.Map([]*x509.Certificate(all), pki.DescribeAuthority), ", ")})
		return string(all.Encode())
	}
	s.ForPeers, s.ForClients = encode("peers", trusted[pki.Peer]), encode("clients", trusted[pki.Client])
}

// areApart reports whether some authorities for peers have nothing to do with some on the side of the clients.
func areApart(trusts []trustedCAs) bool {
	var peers pki.Chain
	var clients []pki.Chain
	for _, t := range trusts {
		all, _ := pki.ParseChain([]byte(t.PEM)) // they were encoded here
		if t.Role == pki.Peer {
			peers = append(peers, all...)
		} else {
			clients = append(clients, all)
		}
	}
	return peers != nil && slices.ContainsFunc(clients, func(all pki.Chain) bool { return !all.IsIssued(peers) && !peers.IsIssued(all) })
}
