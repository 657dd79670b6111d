package twin

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"path"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// installTokenKeys gives all hosts of a sandbox a new key for JWTs, if the members have one.
func (c *Cluster) installTokenKeys(s *sandbox.Sandbox) error {
	first := c.FirstWithEtcd()
	if first == nil {
		return nil
	}
	tokens, _ := first.Start.Setting("auth-token")
	options, _ := signing.ParseTokenOptions(tokens.Value) // the members run with them
	if options["sign-method"] == "" {
		return nil
	}
	key, err := signing.TokenKeys[options["sign-method"]].Generate() // a shared secret may be any file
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
