package etcd

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// certificate is a certificate with its intermediate ones.
type certificate struct {
	file          string
	leaf          *x509.Certificate
	chain         []*x509.Certificate // the leaf first
	intermediates *x509.CertPool
}

// parseChain parses the certificate that a file begins with, and the intermediate ones
// after it. It is nil if it reported a problem.
func parseChain(x *certificateChecker, file string, text []byte) *certificate {
	whole := text
	c := &certificate{file: file, intermediates: x509.NewCertPool()}
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		parsed, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			x.found.addProblem("%s: %v", file, err)
			return nil
		}
		c.chain = append(c.chain, parsed)
		if c.leaf == nil {
			c.leaf = parsed
		} else {
			c.intermediates.AddCert(parsed)
		}
	}
	if c.leaf == nil {
		x.found.addProblem("%s contains no certificate%s", file, describeNonPEM(whole))
		return nil
	}
	return c
}

// checkNames checks that the certificate covers the domain, and the names and addresses
// in the URLs.
func (c *certificate) checkNames(x *certificateChecker, urls []string, domain *string) {
	wanted := []string{}
	for _, u := range urls {
		if name, _, err := hostAndAddress(u); err == nil && !slices.Contains(wanted, name) {
			wanted = append(wanted, name)
		}
	}
	if domain != nil {
		wanted = append(wanted, *domain)
	}
	for _, name := range wanted {
		if err := c.leaf.VerifyHostname(name); err != nil {
			x.found.addProblem("%s is valid for %s, not for %s; its subject alternative names have to contain it", c.file, certificateNames(c.leaf), name)
		}
	}
}

// allowsUsage reports whether the certificate has this extended key usage, or none,
// which allows all.
func allowsUsage(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	none := len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0
	return none || slices.Contains(c.ExtKeyUsage, usage) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

func usageName(usage x509.ExtKeyUsage) string {
	if usage == x509.ExtKeyUsageClientAuth {
		return "clientAuth"
	}
	return "serverAuth"
}

// checkUsage checks the extended key usage; consequence says what fails without it.
func (c *certificate) checkUsage(x *certificateChecker, usage x509.ExtKeyUsage, consequence string) {
	if !allowsUsage(c.leaf, usage) {
		x.found.addProblem("%s lacks the extended key usage %s: %s", c.file, usageName(usage), consequence)
	}
}

// checkValidity compares the certificate's dates with both clocks.
func (c *certificate) checkValidity(x *certificateChecker) {
	host, here := x.clock.host, x.clock.before
	clocks := "the clock of " + x.Host.Name() + " shows " + formatTime(host) + ", that of this machine " + formatTime(here)
	for _, cert := range c.chain {
		what := c.file
		if cert != c.leaf {
			what = c.file + ": its issuer " + cert.Subject.String()
		}
		left := cert.NotAfter.Sub(slices.MaxFunc([]time.Time{host, here}, time.Time.Compare))
		switch {
		case host.Before(cert.NotBefore) || here.Before(cert.NotBefore):
			x.found.addProblem("%s is not valid before %s; %s", what, formatTime(cert.NotBefore), clocks)
		case left <= 0:
			x.found.addProblem("%s expired at %s; %s", what, formatTime(cert.NotAfter), clocks)
		case left < x.args.validFor():
			x.found.addProblem("%s expires at %s, which is sooner than valid_for = %q allows; %s", what, formatTime(cert.NotAfter), shortDuration(x.args.validFor()), clocks)
		case left < expiryWarning:
			x.found.addWarning("%s expires at %s", what, formatTime(cert.NotAfter))
		}
	}
}

// shortDuration is a duration as an author writes it.
func shortDuration(d time.Duration) string {
	return strings.TrimSuffix(strings.TrimSuffix(d.String(), "0s"), "0m")
}

// checkIssuer checks that one of the authorities issued the certificate. It ignores
// the dates of the certificate itself, which checkValidity checks, and checks those of
// the authority. from says where the authorities come from.
func (c *certificate) checkIssuer(x *certificateChecker, roots *x509.CertPool, from string, usage x509.ExtKeyUsage) {
	if !allowsUsage(c.leaf, usage) {
		return // checkUsage reports it
	}
	now := x.clock.host
	if now.Before(c.leaf.NotBefore) || now.After(c.leaf.NotAfter) {
		now = c.leaf.NotAfter
	}
	_, err := c.leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: c.intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}})
	var unknown x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	switch {
	case err == nil:
	case errors.As(err, &unknown):
		x.found.addProblem("%s: issuer %q is not trusted by %s", c.file, c.chain[len(c.chain)-1].Issuer.String(), from)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		x.found.addProblem("%s: issuer %q is %s; the clock of %s shows %s", c.file, invalid.Cert.Subject.String(), describeValidity(invalid.Cert, now), x.Host.Name(), formatTime(now))
	case errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage:
		x.found.addProblem("%s: issuer is not allowed to issue certificates for %s", c.file, usageName(usage))
	default:
		x.found.addProblem("%s cannot be verified with %s: %v", c.file, from, err)
	}
}

// handshakeTimeout bounds one handshake with a peer.
const handshakeTimeout = 3 * time.Second

// checkPeers makes a TLS handshake from the host with each peer, as the member will,
// and reports where one side would refuse the other's certificate. The member's key
// stays on the host, so a handshake ends where the key would be used. By then the peer
// has shown its certificate and named the authorities that it accepts.
func (x *certificateChecker) checkPeers(ctx context.Context, cert *certificate, roots *x509.CertPool) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, u := range httpsURLs(x.args.Peers) {
		if slices.Contains(x.args.Member.PeerURLs, u) {
			continue
		}
		wg.Go(func() {
			reached, text := x.checkPeer(ctx, u, cert, roots)
			if reached && text == "" {
				text = x.checkAllowed(ctx, u, cert)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case text != "":
				x.found.addProblem("%s", text)
			case reached:
				x.found.Handshakes++
			default:
				x.found.Unreached = append(x.found.Unreached, u)
			}
		})
	}
	wg.Wait()
	slices.Sort(x.found.Unreached)
	slices.Sort(x.found.Problems)
}

// checkPeer makes one handshake. problem is "" unless one side refuses the other.
func (x *certificateChecker) checkPeer(ctx context.Context, peer string, cert *certificate, roots *x509.CertPool) (reached bool, problem string) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	name, addr, err := hostAndAddress(peer)
	if err != nil {
		return false, ""
	}
	raw, err := x.Host.Dial(ctx, addr)
	if err != nil {
		return false, ""
	}
	defer raw.Close()
	verified, takes := false, [][]byte(nil)
	skew := x.clock.host.Sub(x.clock.before)
	config := &tls.Config{
		ServerName: name, RootCAs: roots, MinVersion: tls.VersionTLS12,
		Time:             func() time.Time { return time.Now().Add(skew) },
		VerifyConnection: func(tls.ConnectionState) error { verified = true; return nil },
		GetClientCertificate: func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			takes = r.AcceptableCAs
			return &tls.Certificate{}, nil
		},
	}
	err = tls.Client(raw, config).HandshakeContext(ctx)
	if err != nil && !verified {
		ca := "the system roots of " + x.Host.Name()
		if file := x.args.Member.ServerTLS.PeerCAFile; file != nil {
			ca = *file + " (peer_ca_file of server_tls)"
		}
		explained := explainTLS(err, ca, "")
		var refusal *credentialError
		if !errors.As(explained, &refusal) {
			return false, ""
		}
		return true, "the member at " + peer + ", seen from " + x.Host.Name() + ": " + refusal.text
	}
	if len(takes) > 0 && !cert.isIssuedByAny(takes) {
		return true, "the member at " + peer + " does not accept " + cert.file + ", because it does not trust the issuer " + cert.chain[len(cert.chain)-1].Issuer.String()
	}
	return true, ""
}

// checkAllowed returns why the settings of a peer exclude the certificate's names, which a handshake without
// the key does not show. It is "" if they do not, or cannot be read.
func (x *certificateChecker) checkAllowed(ctx context.Context, peer string, cert *certificate) (problem string) {
	i := slices.IndexFunc(x.Cluster.Members, func(host string) bool { return slices.Contains(x.Cluster.PeerURLs[host], peer) })
	if i < 0 || x.At == nil {
		return ""
	}
	r, err := x.At(ctx, x.Cluster.Members[i])
	if err != nil {
		return ""
	}
	unit, err := r.Unit(ctx, x.Cluster.On(x.Cluster.Members[i]).Unit)
	if err != nil {
		return ""
	}
	start, err := etcdunit.Read(ctx, r, unit)
	if err != nil {
		return ""
	}
	name := cert.leaf.Subject.CommonName
	if set, _ := start.Setting("peer-cert-allowed-cn"); set.Value != "" && !slices.Contains(strings.Split(set.Value, ","), name) {
		return fmt.Sprintf("%s has the common name %q, but the members allow only %s (peer-cert-allowed-cn)", cert.file, name, set.Value)
	}
	covers := func(name string) bool { return cert.leaf.VerifyHostname(name) == nil }
	if set, _ := start.Setting("peer-cert-allowed-hostname"); set.Value != "" && !slices.ContainsFunc(strings.Split(set.Value, ","), covers) {
		return fmt.Sprintf("%s is valid for %s, but the members require %s (peer-cert-allowed-hostname); first-certificates takes that in names",
			cert.file, certificateNames(cert.leaf), set.Value)
	}
	return ""
}

// isIssuedByAny reports whether an authority with one of these subjects issued the
// certificate, directly or through intermediate ones.
func (c *certificate) isIssuedByAny(subjects [][]byte) bool {
	for _, cert := range c.chain {
		if slices.ContainsFunc(subjects, func(s []byte) bool { return bytes.Equal(s, cert.RawIssuer) || bytes.Equal(s, cert.RawSubject) }) {
			return true
		}
	}
	return false
}

// hostAndAddress is the host and the address with port of a URL.
func hostAndAddress(raw string) (name, addr string, err error) {
	u, err := url.Parse(raw)
	if err != nil {
		return "", "", err
	}
	return u.Hostname(), net.JoinHostPort(u.Hostname(), u.Port()), nil
}
