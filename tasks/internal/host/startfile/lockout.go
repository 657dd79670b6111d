package startfile

import (
	"context"
	"crypto/x509"
	"fmt"
	"reflect"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
)

// findLockedOut returns who connects with the member before a change, and not after it. Of the clients, only this
// program is known. A side that only gets https now has nobody to lose.
func findLockedOut(ctx context.Context, l engine.Look, before, after *Set) (problems []string) {
	if before.Clients.IsSecure && after.Clients.IsSecure && pki.SecureURLs(l.Cluster.Endpoints) != nil {
		own := readOwn(ctx, l)
		problems = lists.Without(after.judgeClients(l, own), before.judgeClients(l, own)...)
	}
	if !before.Peers.IsSecure || !after.Peers.IsSecure || reflect.DeepEqual(before.Peers, after.Peers) {
		return problems
	}
	hosts := lists.Filter(l.Cluster.Members, func(host string) bool { return host != l.Host.Name() })
	others := readEach(ctx, l, hosts, func(ctx context.Context, r conn.Reader, s *Set) error { return s.load(ctx, l, r, s.files()) })
	return append(problems, lists.Without(after.Peers.judgePeers(ctx, l, hosts, others), before.Peers.judgePeers(ctx, l, hosts, others)...)...)
}

// readOwn returns the certificate and the authorities of this program, as far as they can be read.
func readOwn(ctx context.Context, l engine.Look) (own clientcert.Found) {
	if hosts := clientcert.Of(l); hosts != nil {
		own, _ = hosts.Choose(ctx)
		return own
	}
	return clientcert.Found{Authorities: pki.ReadOwn(l.Cluster.TLS.CAFile).Chain, Chain: pki.ReadOwn(l.Cluster.TLS.CertFile).Chain}
}

func (s *Set) judgeClients(l engine.Look, own clientcert.Found) (problems []string) {
	d := s.Clients
	if c := d.Cert.Certificates(); c != nil {
		names := pki.SecureURLs(strings.Split(s.Start.Value("advertise-client-urls"), ","))
		if l.Cluster.TLS.ServerName != "" {
			names = []string{l.Cluster.TLS.ServerName}
		}
		problems = pki.Demand{Names: names, Roles: []string{pki.Server}, Verifiers: []pki.Verifier{
			{Role: pki.Server, Name: "etcdplay", Authorities: own.Authorities, AnyIssuer: own.Authorities == nil},
		}}.Explain(d.Cert.Path, c)
		needs := map[bool]string{true: "_RSA_", false: "_ECDSA_"}[c[0].PublicKeyAlgorithm == x509.RSA]
		if suites := s.Start.Value("cipher-suites"); strings.Contains(suites, "_WITH_") && !strings.Contains(suites, needs) {
			problems = append(problems, fmt.Sprintf("%s needs a suite with %s in cipher-suites, or all clients with TLS 1.2 are locked out", d.Cert.Path, needs))
		}
	}
	if s.Start.Value("trusted-ca-file") == "" && s.Start.Value("client-cert-auth") != "true" {
		return problems
	}
	if l.Cluster.TLS.CertFile == "" && !l.Cluster.TLS.OnHosts {
		return append(problems, "the member would require client certificates, and etcdplay has none; first add cert_file and key_file to the inventory's tls block")
	}
	v := d.Verifier("the member")
	v.AnyIssuer = v.AnyIssuer && s.Start.Value("trusted-ca-file") != "" // else it trusts the roots of its system
	return append(problems, pki.Demand{Roles: []string{pki.Client}, Verifiers: []pki.Verifier{v}}.Explain("etcdplay's client certificate", own.Chain)...)
}

// judgePeers judges the member's certificates as the others do, and theirs as it does.
func (d Side) judgePeers(ctx context.Context, l engine.Look, hosts []string, others []Set) (problems []string) {
	name := l.Host.Name()
	judge := func(shows Side, host string, v pki.Verifier) {
		demand := pki.Demand{Names: pki.SecureURLs(l.Cluster.PeerURLs[host]), Roles: []string{pki.Peer}, Verifiers: []pki.Verifier{v}}
		subject := "the peer certificate of " + host
		problems = lists.AppendNew(problems, demand.Explain(subject, shows.Cert.Certificates())...)
		if !v.AnyIssuer {
			demand.Names, demand.Roles = nil, []string{pki.PeerClient}
			problems = lists.AppendNew(problems, demand.Explain(subject, shows.DialsWith().Certificates())...)
		}
	}
	for i, o := range others {
		if o.Peers.IsAutomatic && (!d.IsAutomatic || d.Authorities != nil) {
			return []string{"the member would refuse its peers, whose certificates etcd generated itself (peer-auto-tls); members cannot switch from peer-auto-tls one at a time"}
		}
		judge(d, name, o.Peers.Verifier("other members"))
		judge(o.Peers, hosts[i], d.Verifier(name))
		if c := d.DialsWith().Certificates(); c != nil && problems == nil && !l.Began.IsZero() { // a plan may restart them first
			for _, a := range (pki.Caller{Dial: l.Host.Dial}).Shake(ctx, pki.SecureURLs(l.Cluster.PeerURLs[hosts[i]])...) {
				if a.Accepts.Exclude(c) {
					problems = append(problems, fmt.Sprintf("%s has not loaded the CA %q yet; restart it first", hosts[i], c.IssuerName()))
				}
			}
		}
	}
	return problems
}
