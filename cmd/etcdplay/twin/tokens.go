package twin

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// installTokenKeys gives all hosts of a sandbox a new key for JWTs, if the members have one.
func (c *Cluster) installTokenKeys(s *sandbox.Sandbox) error {
	first := c.FirstWithEtcd()
	if first == nil {
		return nil
	}
	tokens, _ := first.Start.Setting("auth-token")
	options := map[string]string{}
	for option := range strings.SplitSeq(tokens.Value, ",") {
		name, value, _ := strings.Cut(option, "=")
		options[name] = value
	}
	if options["sign-method"] == "" {
		return nil
	}
	key, err := newTokenKey(options["sign-method"])
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	public, publicErr := x509.MarshalPKIXPublicKey(key.Public())
	if err := errors.Join(err, publicErr); err != nil {
		return err
	}
	for option, block := range map[string]*pem.Block{"priv-key": {Type: "PRIVATE KEY", Bytes: private}, "pub-key": {Type: "PUBLIC KEY", Bytes: public}} {
		file := first.Start.HostPath(options[option])
		if options[option] == "" || !path.IsAbs(file) {
			continue
		}
		for _, h := range c.Hosts {
			if err := root(s.HostRoot(h.Spec.Name)).write(path.Clean(file), pem.EncodeToMemory(block), 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// newTokenKey returns a key for one of etcd's methods of signing. Those with a shared secret accept any file.
func newTokenKey(method string) (crypto.Signer, error) {
	if curve := map[string]elliptic.Curve{"ES256": elliptic.P256(), "ES384": elliptic.P384(), "ES512": elliptic.P521()}[method]; curve != nil {
		return ecdsa.GenerateKey(curve, rand.Reader)
	}
	if method == "EdDSA" {
		_, key, err := ed25519.GenerateKey(rand.Reader)
		return key, err
	}
	return rsa.GenerateKey(rand.Reader, 2048)
}
