package sandbox

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox/supervisor"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// Files in the folder of a sandbox with TLS or authentication. The folder includes the
// key of the certificate authority, so that further certificates can be issued.
const (
	pkiDir       = "pki"
	caFile       = "ca.pem"
	caKeyFile    = "ca-key.pem"
	clientFile   = "client.pem"
	clientKey    = "client-key.pem"
	passwordFile = "etcd-password"
)

// CertDir is the folder with the certificates of a member on its host. On Container Linux
// the wrapper mounts it into the container under the same name.
const CertDir = "/etc/ssl/certs/etcd"

// certLife is the validity of the certificates of a sandbox.
const certLife = 365 * 24 * time.Hour

// authority issues the certificates of one sandbox.
type authority struct{ signing.Pair }

// PKI is the folder with the client's certificates and the authority's; empty
// in a sandbox without TLS.
func (s *Sandbox) PKI() string {
	if !s.meta.TLS {
		return ""
	}
	return filepath.Join(s.Dir, pkiDir)
}

// ClientFiles returns the paths of the CA certificate, of the client's certificate and
// of its key; empty in a sandbox without TLS.
func (s *Sandbox) ClientFiles() (ca, cert, key string) {
	if !s.meta.TLS {
		return "", "", ""
	}
	dir := s.PKI()
	return filepath.Join(dir, caFile), filepath.Join(dir, clientFile), filepath.Join(dir, clientKey)
}

// PasswordFile is the path of the file with the password of etcd's user root; "" in a
// sandbox without authentication.
func (s *Sandbox) PasswordFile() string {
	if !s.meta.Auth {
		return ""
	}
	return filepath.Join(s.Dir, passwordFile)
}

// issueCertificates creates the authority, the client's certificate, and the certificates
// of every host, including the spare ones.
func (s *Sandbox) issueCertificates() error {
	dir := s.PKI()
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	a, err := writeAuthority("CA of sandbox "+s.Name(), filepath.Join(dir, caFile), filepath.Join(dir, caKeyFile))
	if err != nil {
		return err
	}
	if _, err := a.issue(a.clientCertificate(), filepath.Join(dir, clientFile), filepath.Join(dir, clientKey)); err != nil {
		return err
	}
	for _, h := range s.meta.Hosts {
		root := filepath.Join(s.Dir, supervisor.HostsDir, h.Name)
		if err := a.issueHostCertificates(h, filepath.Join(root, CertDir)); err != nil {
			return err
		}
		if err := s.copyCertificates(h, root); err != nil {
			return err
		}
	}
	return nil
}

// issueHostCertificates creates two certificates for the member on a host: one for its
// clients and one for its peers. The latter is also its client certificate there.
func (a *authority) issueHostCertificates(h Host, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, caFile), signing.Encode(a.Cert), 0o644); err != nil {
		return err
	}
	for _, name := range hostCertificates {
		if _, err := a.issue(a.hostCertificate(h, name), filepath.Join(dir, name+".pem"), filepath.Join(dir, name+"-key.pem")); err != nil {
			return err
		}
	}
	return nil
}

// clientCertificate is the operator's. With authentication enabled, etcd takes the common name of a client
// certificate for the user, unless the client gives another one. There is no user of this name.
func (a *authority) clientCertificate() *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: "etcdplay"}, NotBefore: a.Cert.NotBefore, NotAfter: a.Cert.NotAfter,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
}

// NewAuthority writes a further authority into the folder of the sandbox, as NAME-ca.pem and NAME-ca-key.pem, and
// returns these files. Nothing trusts it yet.
func (s *Sandbox) NewAuthority(name string) (cert, key string, err error) {
	cert, key = filepath.Join(s.Dir, name+"-"+caFile), filepath.Join(s.Dir, name+"-"+caKeyFile)
	_, err = writeAuthority(name+" CA of sandbox "+s.Name(), cert, key)
	return cert, key, err
}

// writeAuthority makes a self-signed authority.
func writeAuthority(commonName, certPath, keyPath string) (a *authority, err error) {
	now := time.Now()
	a = &authority{}
	a.Pair, err = a.issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: commonName}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(certLife), KeyUsage: x509.KeyUsageCertSign,
	}, certPath, keyPath)
	return a, err
}

// hostCertificates are the names of the certificates that each host has.
var hostCertificates = []string{"server", "peer"}

func (a *authority) hostCertificate(h Host, name string) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: h.Name + " " + name}, NotBefore: a.Cert.NotBefore, NotAfter: a.Cert.NotAfter,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{h.Name, "localhost"},
		// Connections from a host of a sandbox have the source address 127.0.0.1, which
		// peers compare with the certificate.
		IPAddresses: []net.IP{net.ParseIP(h.Address), net.IPv4(127, 0, 0, 1)},
	}
}

// issue writes a new key and a certificate for it.
func (a *authority) issue(c *x509.Certificate, certPath, keyPath string) (signing.Pair, error) {
	c.KeyUsage = cmp.Or(c.KeyUsage, x509.KeyUsageDigitalSignature)
	p, err := a.Issue(c, signing.KindLike(nil))
	if err != nil {
		return p, err
	}
	return p, errors.Join(os.WriteFile(certPath, signing.Encode(p.Cert), 0o644), os.WriteFile(keyPath, signing.EncodeKey(p.Key), 0o600))
}

// writePassword generates the password of etcd's user root.
func (s *Sandbox) writePassword() error {
	var raw [16]byte
	rand.Read(raw[:])
	return os.WriteFile(s.PasswordFile(), []byte(hex.EncodeToString(raw[:])+"\n"), 0o600)
}

// certificateFlags returns the flags with which a member uses its certificates and
// requires certificates of its clients and peers.
func certificateFlags() [][2]string {
	return [][2]string{
		{"cert-file", CertDir + "/server.pem"},
		{"key-file", CertDir + "/server-key.pem"},
		{"client-cert-auth", "true"},
		{"trusted-ca-file", CertDir + "/" + caFile},
		{"peer-cert-file", CertDir + "/peer.pem"},
		{"peer-key-file", CertDir + "/peer-key.pem"},
		{"peer-client-cert-auth", "true"},
		{"peer-trusted-ca-file", CertDir + "/" + caFile},
	}
}

// securityBlocks returns the blocks for certificates and for etcd's user in the
// cluster's block of the inventory.
func (s *Sandbox) securityBlocks() string {
	var b strings.Builder
	if s.meta.TLS {
		fmt.Fprintf(&b, `
  tls {
    ca_file   = %q
    cert_file = %q
    key_file  = %q
  }

  server_tls {
    cert_file      = "%[4]s/server.pem"
    key_file       = "%[4]s/server-key.pem"
    ca_file        = "%[4]s/%[5]s"
    peer_cert_file = "%[4]s/peer.pem"
    peer_key_file  = "%[4]s/peer-key.pem"
    peer_ca_file   = "%[4]s/%[5]s"
  }
`, pkiDir+"/"+caFile, pkiDir+"/"+clientFile, pkiDir+"/"+clientKey, CertDir, caFile)
	}
	if s.meta.Auth {
		fmt.Fprintf(&b, `
  auth {
    username      = "root"
    password_file = %q
  }
`, passwordFile)
	}
	return b.String()
}
