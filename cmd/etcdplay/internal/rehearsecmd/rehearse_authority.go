package rehearsecmd

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/hcl"
)

// addAuthority has a playbook that takes a source of certificates sign with an authority of the sandbox. The
// operator's files do not fit there, and the real authority must not sign for keys that are left in a sandbox.
func (r *rehearsing) addAuthority(pb *hcl.Playbook, s *sandbox.Sandbox, environ []string) error {
	inputs, _ := pb.Inputs(nil, hcl.Values{Files: r.VarsFiles, Env: environ, Vars: r.Vars}) // as in addSource
	values := map[string]cty.Value{}
	for _, in := range inputs {
		values[in.Name], _ = in.Value.Unmark()
	}
	has := func(name string) bool { _, ok := values[name]; return ok }
	isGiven := func(name string) bool { return has(name) && values[name] != cty.NilVal && !values[name].IsNull() }
	if !has("sign_command") || !has("ca_key_file") || !has("certificates") {
		return nil
	}
	if s.PKI() == "" && !slices.ContainsFunc([]string{"ca_file", "ca_key_file", "sign_command", "certificates"}, isGiven) {
		return nil // it is to work without TLS
	}
	stem := filepath.Join(s.PKI(), "ca")
	side := "clients"
	if slices.ContainsFunc(inputs, func(in engine.Input) bool { return in.Name == "side" && in.Value.RawEquals(cty.StringVal("peers")) }) {
		side = "peers"
	}
	if issuer := filepath.Join(s.PKI(), "issuer-"+side); s.PKI() == "" || has("stop_after") { // of rotate-ca, which wants another authority
		stem = filepath.Join(s.Dir, "new-ca")
		if err := writeAuthority(stem); err != nil {
			return err
		}
	} else if _, err := os.Stat(issuer + ".pem"); err == nil { // the certificates are like those of real hosts
		stem = issuer
	}
	r.setVar("certificates", "")
	r.setVar("sign_command", "")
	r.setVar("ca_file", stem+".pem")
	r.setVar("ca_key_file", stem+"-key.pem")
	return nil
}

// writeAuthority makes an authority in STEM.pem and STEM-key.pem.
func writeAuthority(stem string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	t := &x509.Certificate{
		Subject: pkix.Name{CommonName: "CA of a rehearsal"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(10, 0, 0),
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, t, t, key.Public(), key)
	der, keyErr := x509.MarshalPKCS8PrivateKey(key)
	return errors.Join(certErr, keyErr,
		os.WriteFile(stem+".pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o644),
		os.WriteFile(stem+"-key.pem", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
}
