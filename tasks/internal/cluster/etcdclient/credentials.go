package etcdclient

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
)

// CheckCredentials is nil if the certificates and the password that the inventory names
// can be read and used.
func CheckCredentials(c engine.Cluster) error {
	if _, err := ClientTLS(c.TLS); err != nil {
		return err
	}
	_, err := credential.Password(c.Auth)
	return err
}

// ClientTLS reads the client's certificates. It is nil if the inventory has none.
func ClientTLS(files engine.TLS) (*tls.Config, error) {
	if files == (engine.TLS{}) {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: files.ServerName}
	if files.CAFile != "" {
		roots, err := pki.ReadChain("ca_file", files.CAFile)
		if err != nil {
			return nil, fmt.Errorf("client certificates: %w", err)
		}
		c.RootCAs = roots.Pool()
	}
	switch {
	case files.CertFile == "" && files.KeyFile == "":
		return c, nil
	case files.CertFile == "" || files.KeyFile == "":
		return nil, errors.New("client certificates: cert_file and key_file are required together, but only one of them is given")
	}
	pair, err := ReadPair(files.CertFile, files.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("client certificates: %w", err)
	}
	// The certificate is sent whatever authorities the server accepts: its refusal says
	// more than a missing certificate.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair, nil }
	return c, nil
}

// ReadPair reads the client's certificate and its key.
func ReadPair(certFile, keyFile string) (*tls.Certificate, error) {
	chain, err := pki.ReadChain("cert_file", certFile)
	if err != nil {
		return nil, err
	}
	key, err := pki.ReadKey("key_file", keyFile)
	if err != nil {
		return nil, err
	}
	if !pki.IsSameKey(key.Public(), chain[0].PublicKey) {
		return nil, fmt.Errorf("the key in %s (key_file) does not match the certificate in %s (cert_file)", keyFile, certFile)
	}
	return chain.WithKey(key), nil
}

// LoginRefused is the error of a login that etcd refused; said is etcd's text. It points
// out unusual characters of the password, such as a space at the end. They are sent as
// they are, because they can belong to the password.
func LoginRefused(auth engine.Auth, password, said string, err error) error {
	source := "password_file (" + auth.PasswordFile + ")"
	if auth.PasswordEnv != "" {
		source = "password_env (" + auth.PasswordEnv + ")"
	}
	text := "etcd refuses the credentials of user " + auth.Username + " (" + said + "): check username and " + source
	if odd := describeOddities(password); odd != "" {
		text += "; the password in " + source + " " + odd
	}
	return &credentialError{text: text, err: err}
}

// describeOddities says what is unusual in a password, as a predicate. It is "" if
// nothing is.
func describeOddities(password string) string {
	switch {
	case strings.ContainsAny(password, "\r\n"):
		return "has several lines"
	case strings.TrimRight(password, " ") != password:
		return "ends with a space"
	case strings.TrimLeft(password, " ") != password:
		return "begins with a space"
	case strings.TrimSpace(password) != password:
		return "begins or ends with a tab or another invisible character"
	}
	return ""
}

// CredentialsRefused reports whether err is a refused certificate, of either side, or a
// refused user of etcd.
func CredentialsRefused(err error) bool {
	return errors.As(err, new(*credentialError))
}
