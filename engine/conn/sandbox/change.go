package sandbox

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine/signing"
)

// This file has what an operator does to the hosts of a sandbox after it was created.

// Move records the address and the ports of a host anew, and issues its certificates for a new address.
// Its settings and the inventory stay as they are.
func (s *Sandbox) Move(h Host) error {
	at := slices.IndexFunc(s.meta.Hosts, func(old Host) bool { return old.Name == h.Name })
	if at < 0 {
		return fmt.Errorf("the sandbox has no host %q", h.Name)
	}
	if s.meta.TLS && h.Address != s.meta.Hosts[at].Address {
		if err := s.certifyMember(h); err != nil {
			return err
		}
	}
	s.meta.Hosts[at] = h
	return s.meta.write(s.Dir)
}

// Certify issues the certificate "server" or "peer" of a host anew, with a new key; "client" is the operator's,
// whatever the host. edit, if not nil, changes it before it is signed. If it names an issuer, a new authority of that name signs it.
func (s *Sandbox) Certify(h Host, name string, edit func(*x509.Certificate)) error {
	pair, err := tls.LoadX509KeyPair(filepath.Join(s.PKI(), caFile), filepath.Join(s.PKI(), caKeyFile))
	if err != nil {
		return fmt.Errorf("the CA of the sandbox: %w", err)
	}
	a := signing.Pair{Cert: pair.Leaf, Key: pair.PrivateKey.(crypto.Signer)}
	// With authentication enabled, etcd takes the common name of a client certificate for the user, unless the
	// client gives another one. There is no user of this name.
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: "etcdplay"}, NotBefore: a.Cert.NotBefore, NotAfter: a.Cert.NotAfter,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	file := filepath.Join(s.PKI(), name)
	if name != "client" {
		file = filepath.Join(s.HostRoot(h.Name), CertDir, name)
		c.Subject.CommonName, c.DNSNames = h.Name+" "+name, []string{h.Name, "localhost"}
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
		// Connections from a host of a sandbox have the source address 127.0.0.1, which
		// peers compare with the certificate.
		c.IPAddresses = []net.IP{net.ParseIP(h.Address), net.IPv4(127, 0, 0, 1)}
	}
	if edit != nil {
		edit(c)
	}
	if c.Issuer.CommonName != "" {
		a.Cert = &x509.Certificate{Subject: c.Issuer}
		if a.Key, err = signing.KindLike(nil).Generate(); err != nil {
			return err
		}
	}
	_, err = issue(a, c, file+".pem", file+"-key.pem")
	return err
}

// InstallEtcd replaces the etcd of a host with the program at path. A host that starts an image
// runs it only with its version as the tag. A member that runs is not restarted.
func (s *Sandbox) InstallEtcd(ctx context.Context, name, path string) error {
	etcd, err := findEtcd(ctx, path, "")
	if err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(s.HostRoot(name), s.layout().Program)); err != nil {
		return err
	}
	return s.installEtcd(s.HostRoot(name), etcd)
}

// EtcdVersion returns the version that the etcd at path prints; "" if it prints none.
func EtcdVersion(ctx context.Context, path string) string { return printedVersion(ctx, []string{path}) }
