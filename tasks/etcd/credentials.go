package etcd

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/textfile"
)

// ReadCredential reads a file that the inventory names in a tls or an auth block. It
// removes a byte order mark and converts UTF-16, which some editors write. Except in a
// password, it also removes spaces around lines, which copies from YAML have. arg is the name
// of the argument, for errors.
func ReadCredential(arg, path string) ([]byte, error) {
	return textfile.ReadCredential(arg, path)
}

// CheckCredentials is nil if the certificates and the password that the inventory names
// can be read and used.
func CheckCredentials(c engine.Cluster) error {
	if _, err := ClientTLS(c.TLS); err != nil {
		return err
	}
	_, err := Password(c.Auth)
	return err
}

// ClientTLS reads the client's certificates. It is nil if the inventory has none.
func ClientTLS(files engine.TLS) (*tls.Config, error) {
	if files == (engine.TLS{}) {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: files.ServerName}
	var err error
	if files.CAFile != "" {
		if c.RootCAs, err = readAuthorities(files.CAFile); err != nil {
			return nil, fmt.Errorf("client certificates: %w", err)
		}
	}
	switch {
	case files.CertFile == "" && files.KeyFile == "":
		return c, nil
	case files.CertFile == "" || files.KeyFile == "":
		return nil, errors.New("client certificates: cert_file and key_file are required together, but only one of them is given")
	}
	pair, err := readPair(files.CertFile, files.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("client certificates: %w", err)
	}
	// The certificate is sent whatever authorities the server accepts: its refusal says
	// more than a missing certificate.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair, nil }
	return c, nil
}

// readAuthorities reads the authorities that are trusted to issue members' certificates.
func readAuthorities(path string) (*x509.CertPool, error) {
	text, err := ReadCredential("ca_file", path)
	if err != nil {
		return nil, err
	}
	certificates, err := parseCertificates("ca_file", path, text)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(c)
	}
	return pool, nil
}

// parseCertificates parses the certificates of a PEM file. It returns at least one, or
// an error.
func parseCertificates(arg, path string, text []byte) (found []*x509.Certificate, err error) {
	for rest := text; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d in %s (%s) is damaged: %w", len(found)+1, path, arg, err)
		}
		found = append(found, c)
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%s (%s) contains no PEM certificate%s", path, arg, describeNonPEM(text))
	}
	return found, nil
}

// describeNonPEM says what a file contains instead of the expected PEM block, and the
// remedy. It is "" if that is not known.
func describeNonPEM(text []byte) string {
	block, _ := pem.Decode(text)
	_, notDER := x509.ParseCertificate(text)
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return ": it is empty"
	case !bytes.Equal(text, input.Decode(text)): // a file of a host, which etcd reads as it is
		return ": it begins with a byte order mark, which etcd does not accept; save it as UTF-8 without one"
	case block != nil:
		return fmt.Sprintf(": it contains %q", block.Type)
	case notDER == nil:
		return ": it contains one in DER; convert it with openssl x509 -inform DER"
	case bytes.IndexByte(text, 0) >= 0:
		return ": it is a binary file, or UTF-16 without a byte order mark; save it as PEM, in UTF-8"
	}
	return ""
}

// readPair reads the client's certificate and its key.
func readPair(certFile, keyFile string) (*tls.Certificate, error) {
	certText, err := ReadCredential("cert_file", certFile)
	if err != nil {
		return nil, err
	}
	certificates, err := parseCertificates("cert_file", certFile, certText)
	if err != nil {
		return nil, err
	}
	keyText, err := ReadCredential("key_file", keyFile)
	if err != nil {
		return nil, err
	}
	key, err := parsePEMKey(keyFile, keyText)
	if err != nil {
		return nil, err
	}
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(certificates[0].PublicKey) {
		return nil, fmt.Errorf("the key in %s (key_file) does not match the certificate in %s (cert_file)", keyFile, certFile)
	}
	chain := lists.Map(certificates, func(c *x509.Certificate) []byte { return c.Raw })
	return &tls.Certificate{Certificate: chain, PrivateKey: key, Leaf: certificates[0]}, nil
}

// parsePEMKey parses the private key of a PEM file.
func parsePEMKey(path string, text []byte) (crypto.Signer, error) {
	for rest := text; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return nil, fmt.Errorf("%s (key_file) contains no PEM private key%s", path, describeNonPEM(text))
		}
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return nil, fmt.Errorf("the key in %s (key_file) is encrypted, and etcdplay does not ask for passphrases; write an unencrypted copy that only you "+
				"can read, and name that file instead: (umask 077; openssl pkey -in %s -out %s.plain)", path, path, path)
		}
		key, err := parseDERKey(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("the key in %s (key_file) cannot be used: %w", path, err)
		}
		return key, nil
	}
}

// parseDERKey parses a key in any of the formats that TLS supports.
func parseDERKey(der []byte) (crypto.Signer, error) {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("a %T cannot sign", key)
	}
	return signer, nil
}

// Password reads the password of etcd's user. It is "" without a user.
func Password(auth engine.Auth) (string, error) {
	switch {
	case auth.Username == "":
		return "", nil
	case auth.PasswordEnv != "":
		p, ok := os.LookupEnv(auth.PasswordEnv)
		if !ok || p == "" {
			return "", fmt.Errorf("the password of etcd's user %s is read from the environment variable %s, which is not set", auth.Username, auth.PasswordEnv)
		}
		return p, nil
	case auth.PasswordFile != "":
		text, err := ReadCredential("password_file", auth.PasswordFile)
		if err != nil {
			return "", fmt.Errorf("the password of etcd's user %s: %w", auth.Username, err)
		}
		p := strings.TrimRight(string(text), "\r\n")
		switch {
		case p == "":
			return "", fmt.Errorf("the password of etcd's user %s is read from %s, which is empty", auth.Username, auth.PasswordFile)
		case strings.ContainsRune(p, 0):
			return "", fmt.Errorf("the password of etcd's user %s: %s (password_file) contains NUL bytes, like UTF-16 without a byte order mark; save it as UTF-8", auth.Username, auth.PasswordFile)
		}
		return p, nil
	}
	return "", fmt.Errorf("the inventory has etcd's user %s, but neither password_env nor password_file", auth.Username)
}

// LoginRefused is the error of a login that etcd refused; said is etcd's text. It points
// out unusual characters of the password, such as a space at the end. They are sent as
// they are, because they can belong to the password.
func LoginRefused(auth engine.Auth, password, said string, err error) error {
	source := "password_file (" + auth.PasswordFile + ")"
	if auth.PasswordEnv != "" {
		source = "password_env (" + auth.PasswordEnv + ")"
	}
	text := "etcd refuses the login of its user " + auth.Username + " (" + said + "): compare username and " + source + " with etcdctl user list"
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
	var refusal *credentialError
	return errors.As(err, &refusal)
}
