package fault

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"time"
)

func tlsFaults() []Fault {
	return []Fault{
		{Kind: "tls-killed", Summary: "enable-tls was killed when the first member had its certificates", MinMembers: 3, MinRelease: "3.5", Cluster: true, Plain: true, apply: killTLS},
		{Kind: "tls-aborted", Summary: "enable-tls was killed when one member had https for its peers, and then aborted", MinMembers: 3, MinRelease: "3.5", Cluster: true, Plain: true, apply: abortTLS},
	}
}

func killTLS(ctx context.Context, s *scene) error {
	_, err := s.killTLS(ctx, "systemd_unit")
	return err
}

func abortTLS(ctx context.Context, s *scene) error {
	run, err := s.killTLS(ctx, "certificate_handshakes")
	if err != nil {
		return err
	}
	return s.abortRun(ctx, run)
}

func (s *scene) killTLS(ctx context.Context, taskType string) (run string, err error) {
	ca, key := filepath.Join(s.Sandbox.Dir, "tls-ca.pem"), filepath.Join(s.Sandbox.Dir, "tls-ca-key.pem")
	if _, err := os.Stat(ca); err == nil {
		return "", unfit("enable-tls was run in this sandbox before")
	}
	if err := writeAuthority(ca, key); err != nil {
		return "", err
	}
	args := []string{"enable-tls", "--var", "ca_file=" + ca, "--var", "ca_key_file=" + key}
	for _, h := range s.all {
		if h.Spare && isOn(ctx, h) == nil { // one is enough for a repair
			args = append(args, "--var", "spares="+h.Name)
			break
		}
	}
	run, err = s.killRun(ctx, taskType, args...)
	if _, isUnfit := errors.AsType[*UnfitError](err); isUnfit {
		_, _ = os.Remove(ca), os.Remove(key) // nothing uses them
	}
	return run, err
}

func writeAuthority(certFile, keyFile string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: "sandbox CA"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(10, 0, 0),
	}
	cert, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	if err != nil {
		return err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600),
		os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o644),
	)
}
