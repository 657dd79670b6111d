package trust

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// CertificatesFit says, by host, whether etcd_certificates has found no problem. The files may change before a resume.
const CertificatesFit engine.Transient[bool] = "certificates_fit"

// FindTLSProblems says why a new member with this start, on the task's host, does not fit the TLS of the members
// in c. A playbook that has checked the host with etcd_certificates has decided that by its own limits.
func FindTLSProblems(ctx context.Context, l engine.Look, start etcdunit.Start, c *world.Cluster) (problems []string, err error) {
	if problems, err = FindOpenAccess(ctx, l, start, c); err != nil || len(problems) > 0 {
		return problems, err
	}
	if fit, _ := CertificatesFit.Get(l, l.Host.Name()); fit {
		return nil, nil
	}
	a := CertificatesArgs{ValidFor: new("1h"), MaxSkew: new("1h"), Member: readMember(start)}
	var clients []string
	for _, m := range c.Members {
		if m.Planned == "" {
			a.Peers, clients = append(a.Peers, m.PeerURLs...), append(clients, m.ClientURLs...)
		}
	}
	isSecure := func(urls []string) bool { return len(urls) > 0 && len(pki.SecureURLs(urls)) == len(urls) }
	lacksPeerTLS := start.Determines("initial-advertise-peer-urls") && isSecure(a.Peers) && !isSecure(a.Member.PeerURLs)
	lacksClientTLS := start.Determines("advertise-client-urls") && isSecure(clients) && !isSecure(a.Member.ClientURLs)
	if lacksPeerTLS || lacksClientTLS {
		return []string{"it would use http where the members use only https; use https in the URLs of its host in the inventory"}, nil
	}
	if !start.Determines("cert-file", "key-file", "trusted-ca-file", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file") {
		return nil, nil
	}
	if l.Host, err = l.AtNow(ctx, l.Host.Name()); err != nil {
		return nil, err
	}
	found, err := CheckCertificates(ctx, l, a)
	return found.Problems, err
}

// FindOpenAccess is the part of FindTLSProblems that reads no file of the host.
func FindOpenAccess(ctx context.Context, l engine.Look, start etcdunit.Start, c *world.Cluster) (problems []string, err error) {
	if isOpen, err := isMoreOpen(ctx, l, start, c); err != nil || !isOpen {
		return nil, err
	}
	return []string{"it would admit clients without a certificate, which the members refuse; write their ca_file into server_tls in the inventory, " +
		"and if your own template writes its settings, add trusted-ca-file there"}, nil
}

// isMoreOpen reports whether the start asks clients for no certificate, while each member that answers asks for one.
func isMoreOpen(ctx context.Context, l engine.Look, start etcdunit.Start, c *world.Cluster) (bool, error) {
	own := plans.ValueOr(readMember(start).ServerTLS, etcdclient.ViaTLS{})
	if !start.Determines("trusted-ca-file", "client-cert-auth") {
		return false, nil
	}
	hasCertificate := own.CertFile != nil || !start.Determines("cert-file")
	if !hasCertificate || own.CAFile != nil || own.ClientCertAuth {
		return false, nil
	}
	urls := lists.FlatMap(etcdclient.ListLiveVoters(*c), func(m world.Member) []string { return m.ClientURLs })
	a, err := etcdclient.New(l, etcdclient.Reach{})
	if err != nil {
		return false, err
	}
	answers := lists.Filter(pki.Caller{Dial: a.Dial}.Shake(ctx, pki.SecureURLs(urls)...), func(a pki.Answer) bool { return a.IsAsked || a.Err == nil })
	return len(answers) > 0 && !slices.ContainsFunc(answers, func(a pki.Answer) bool { return !a.IsAsked }), nil
}

// readMember returns the URLs and the certificate files of a start.
func readMember(start etcdunit.Start) (m etcdclient.ViaMember) {
	get := func(flag string) *string {
		if set, _ := start.Setting(flag); set.Value != "" {
			return &set.Value
		}
		return nil
	}
	isOn := func(flag string) bool { return get(flag) != nil && strings.EqualFold(*get(flag), "true") }
	m.PeerURLs, m.ClientURLs = start.AdvertisedURLs()
	files := etcdclient.ViaTLS{
		CertFile: get("cert-file"), KeyFile: get("key-file"), CAFile: get("trusted-ca-file"), ClientCertAuth: isOn("client-cert-auth"),
		PeerCertFile: get("peer-cert-file"), PeerKeyFile: get("peer-key-file"), PeerCAFile: get("peer-trusted-ca-file"), PeerClientCertAuth: isOn("peer-client-cert-auth"),
	}
	if files != (etcdclient.ViaTLS{}) {
		m.ServerTLS = &files
	}
	return m
}
