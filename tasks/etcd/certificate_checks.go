package etcd

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/clientcert"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// certificateChecker checks the certificates of one member on its host. Its methods
// add what they find to found; they return an error only if the host cannot be read.
type certificateChecker struct {
	engine.Look
	args  CertificatesArgs
	clock clocks
	paths pathMapping
	found certificateFindings
}

// checkCertificates checks everything, and reports all problems at once.
func checkCertificates(ctx context.Context, l engine.Look, a CertificatesArgs) (certificateFindings, error) {
	x := &certificateChecker{Look: l, args: a}
	clients := httpsURLs(a.Member.ClientURLs)
	peers := httpsURLs(a.Member.PeerURLs)
	x.found.Secure = len(clients)+len(peers)+len(httpsURLs(a.Member.ListenClientURLs)) > 0
	if !x.found.Secure {
		return x.found, nil
	}
	if a.Member.ServerTLS == nil {
		x.found.addProblem("its URLs are https, but the inventory has no certificates for it; add a server_tls block to the cluster or to the host's member block")
		return x.found, nil
	}
	var err error
	if x.paths, err = readPathMapping(ctx, l); err != nil {
		return x.found, err
	}
	if x.clock, err = readClocks(ctx, l.Host); err != nil {
		return x.found, err
	}
	if x.found.Skew = x.clock.skew(); x.found.Skew.Abs() > a.maxSkew() {
		x.found.addProblem("the clock of %s shows %s, that of this machine %s; correct the wrong one", l.Host.Name(), formatTime(x.clock.host), formatTime(x.clock.before))
	}
	if len(clients)+len(httpsURLs(a.Member.ListenClientURLs)) > 0 {
		err = x.checkServerSide(ctx, clients)
	}
	// A member that is getting TLS needs its certificate for peers with https before it has such a URL itself.
	if err == nil && (len(peers) > 0 || a.Member.ServerTLS.PeerCertFile != nil && len(httpsURLs(a.Peers)) > 0) {
		err = x.checkPeerSide(ctx, peers)
	}
	return x.found, err
}

// httpsURLs is the URLs that are https.
func httpsURLs(urls []string) []string {
	return lists.Filter(urls, func(u string) bool { return strings.HasPrefix(u, "https://") })
}

// checkServerSide checks the certificate that the member shows its clients, and
// whether the member would accept this program's own certificate.
func (x *certificateChecker) checkServerSide(ctx context.Context, urls []string) error {
	files := x.args.Member.ServerTLS
	if files.CertFile == nil {
		x.found.addProblem("its client URLs are https, but server_tls has no cert_file")
		return nil
	}
	cert, err := x.loadCertificate(ctx, *files.CertFile, files.KeyFile, true)
	if err != nil || cert == nil {
		return err
	}
	if name := x.Cluster.TLS.ServerName; name != "" {
		cert.checkNames(x, nil, &name)
	} else {
		cert.checkNames(x, urls, nil)
	}
	cert.checkUsage(x, x509.ExtKeyUsageServerAuth, "clients refuse it")
	if err := CheckCredentials(x.Cluster); err != nil {
		return err // later tasks need them to connect to the member
	}
	roots, from := x509.NewCertPool(), x.Cluster.TLS.CAFile
	if hosts := clientcert.Of(x.Look); hosts != nil {
		found, err := hosts.Choose(ctx)
		if err != nil {
			return err
		}
		roots, from = found.Roots(), cmp.Or(found.Files.CAFile, "the system roots of this machine")
	} else if from == "" {
		roots, from = nil, "the system roots of this machine"
	} else if text, err := ReadCredential("ca_file", from); err != nil {
		return fmt.Errorf("the inventory's tls block: %w", err)
	} else if !roots.AppendCertsFromPEM(text) {
		return fmt.Errorf("ca_file of the inventory's tls block: %s contains no certificate", from)
	}
	if len(urls) > 0 || x.Cluster.TLS != (engine.TLS{}) { // else the member is getting TLS, and this program does not use it yet
		cert.checkIssuer(x, roots, from+" (which clients use)", x509.ExtKeyUsageServerAuth)
	}
	if files.CAFile == nil {
		return nil
	}
	accepts, err := x.loadAuthorities(ctx, *files.CAFile)
	if err != nil || accepts == nil {
		return err
	}
	if !allowsUsage(cert.leaf, x509.ExtKeyUsageClientAuth) {
		x.found.addWarning("%s lacks the extended key usage clientAuth, so etcd's JSON gateway, which uses it as a client certificate, will not work", cert.file)
	}
	if own := x.Cluster.TLS.CertFile; own != "" {
		text, err := ReadCredential("cert_file", own)
		if err != nil {
			return fmt.Errorf("the inventory's tls block: %w", err)
		}
		if client := parseChain(x, own, text); client != nil {
			client.checkUsage(x, x509.ExtKeyUsageClientAuth, "the member will refuse this program")
			client.checkValidity(x)
			client.checkIssuer(x, accepts, *files.CAFile+" (which the member uses for clients)", x509.ExtKeyUsageClientAuth)
		}
	}
	return nil
}

// checkPeerSide checks the certificate that the member shows other members, as a
// server and as a client, and makes a TLS handshake with those that run.
func (x *certificateChecker) checkPeerSide(ctx context.Context, urls []string) error {
	files := x.args.Member.ServerTLS
	if files.PeerCertFile == nil {
		x.found.addProblem("its peer URLs are https, but server_tls has no peer_cert_file")
		return nil
	}
	cert, err := x.loadCertificate(ctx, *files.PeerCertFile, files.PeerKeyFile, !x.args.Alone)
	if err != nil || cert == nil {
		return err
	}
	if x.args.Alone {
		if files.PeerCAFile != nil {
			_, err = x.loadAuthorities(ctx, *files.PeerCAFile)
		}
		return err
	}
	cert.checkNames(x, urls, x.args.Domain)
	cert.checkUsage(x, x509.ExtKeyUsageServerAuth, "other members refuse it when they connect to this one")
	var roots *x509.CertPool
	if files.PeerCAFile != nil {
		cert.checkUsage(x, x509.ExtKeyUsageClientAuth, "other members refuse it when this one connects to them")
		if roots, err = x.loadAuthorities(ctx, *files.PeerCAFile); err != nil || roots == nil {
			return err
		}
		for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
			cert.checkIssuer(x, roots, *files.PeerCAFile+" (which members use for each other)", usage)
		}
	} else {
		x.found.addWarning("server_tls has no peer_ca_file, so the issuer of the peer certificate was not checked")
	}
	x.checkPeers(ctx, cert, roots)
	return nil
}
