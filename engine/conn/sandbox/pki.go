package sandbox

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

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
	ca, err := writeAuthority("CA of sandbox "+s.Name(), filepath.Join(dir, caFile), filepath.Join(dir, caKeyFile))
	if err != nil {
		return err
	}
	for _, h := range s.meta.Hosts {
		root := s.HostRoot(h.Name)
		if err := os.MkdirAll(filepath.Join(root, CertDir), 0o755); err != nil {
			return err
		}
		err := os.WriteFile(filepath.Join(root, CertDir, caFile), signing.Encode(ca.Cert), 0o644)
		if err := cmp.Or(err, s.certifyMember(h), s.copyCertificates(h, root)); err != nil {
			return err
		}
	}
	return s.Certify(Host{}, "client", nil)
}

// certifyMember creates two certificates for the member on a host: one for its
// clients and one for its peers. The latter is also its client certificate there.
func (s *Sandbox) certifyMember(h Host) error {
	return cmp.Or(s.Certify(h, "server", nil), s.Certify(h, "peer", nil))
}

// NewAuthority writes a further authority into the folder of the sandbox, as NAME-ca.pem and NAME-ca-key.pem, and
// returns these files. Nothing trusts it yet.
func (s *Sandbox) NewAuthority(name string) (cert, key string, err error) {
	cert, key = filepath.Join(s.Dir, name+"-"+caFile), filepath.Join(s.Dir, name+"-"+caKeyFile)
	_, err = writeAuthority(name+" CA of sandbox "+s.Name(), cert, key)
	return cert, key, err
}

// writeAuthority makes a self-signed authority.
func writeAuthority(commonName, certPath, keyPath string) (signing.Pair, error) {
	now := time.Now()
	return issue(signing.Pair{}, &x509.Certificate{
		Subject: pkix.Name{CommonName: commonName}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(certLife), KeyUsage: x509.KeyUsageCertSign,
	}, certPath, keyPath)
}

// issue writes a new key and a certificate for it.
func issue(ca signing.Pair, c *x509.Certificate, certPath, keyPath string) (signing.Pair, error) {
	c.KeyUsage = cmp.Or(c.KeyUsage, x509.KeyUsageDigitalSignature)
	p, err := ca.Issue(c, signing.KindLike(nil))
	if err != nil {
		return p, err
	}
	return p, errors.Join(os.WriteFile(certPath, signing.Encode(p.Cert), 0o644), os.WriteFile(keyPath, signing.EncodeKey(p.Key), 0o600))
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
