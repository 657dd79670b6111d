package file

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/signing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// member is this machine with a unit of etcd that runs. Its files are in dir.
type member struct {
	conn.Host
	dir string
}

func (m member) Unit(_ context.Context, name string) (conn.Unit, error) {
	argv := strings.Fields(strings.ReplaceAll("@/etcd --listen-client-urls=https://a:1 --listen-peer-urls=https://a:2 --advertise-client-urls=https://a:1 "+
		"--cert-file=@/cert --key-file=@/key --trusted-ca-file=@/link --client-crl-file=@/crl --peer-cert-file=@/cert --peer-key-file=@/key "+
		"--peer-trusted-ca-file=@/peers --auth-token=jwt,sign-method=ES256,priv-key=@/jwt", "@", m.dir))
	return conn.Unit{Name: name, LoadState: "loaded", ActiveState: "active", FragmentPath: m.dir + "/" + name, ExecStart: [][]string{argv}}, nil
}

// secured is a cluster of two such members. This program uses the first certificate of both.
type secured struct {
	*testing.T
	engine.Hands
	dir     string
	ca, own signing.Pair
}

func issue(ca signing.Pair, name string) signing.Pair {
	return must(ca.Issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour),
		IsCA: ca.Cert == nil, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, signing.KindLike(nil)))
}

func certOf(p signing.Pair) []byte { return signing.Encode(p.Cert) }

func (s secured) revoke(p signing.Pair) []byte {
	entries := []x509.RevocationListEntry{{SerialNumber: p.Cert.SerialNumber, RevocationTime: time.Now()}}
	return must(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), RevokedCertificateEntries: entries}, s.ca.Cert, s.ca.Key))
}

func newSecured(t *testing.T) secured {
	s := secured{T: t, dir: must(filepath.EvalSymlinks(t.TempDir())), ca: issue(signing.Pair{}, "site")}
	s.own = issue(s.ca, "a")
	other, key := t.TempDir(), signing.EncodeKey(s.own.Key)
	for _, dir := range []string{s.dir, other} {
		for name, text := range map[string][]byte{
			"cert": certOf(s.own), "key": key, "ca": certOf(s.ca), "peers": certOf(s.ca), "crl": s.revoke(issue(s.ca, "lost")), "jwt": key, "etcdplay-test.service": []byte("[Service]"),
		} {
			must(0, os.WriteFile(dir+"/"+name, text, 0o600))
		}
		must(0, os.Symlink("ca", dir+"/link"))
	}
	s.Host = member{must(local.Dial("a")), s.dir}
	s.Look = engine.Look{
		Host: s.Host, RunID: "RUN", Began: time.Now(), Say: t.Logf, Progress: func(int64, int64) {},
		Cluster: engine.Cluster{Unit: "etcdplay-test.service", Members: []string{"a", "b"}, Endpoints: []string{"https://a:1"}, TLS: engine.TLS{CAFile: other + "/ca", CertFile: other + "/cert"}},
		At:      func(context.Context, string) (conn.Reader, error) { return member{must(local.Dial("b")), other}, nil },
	}
	return s
}

// upload does what a run does.
func (s secured) upload(name string, content []byte) error {
	a := uploadArgs{From: s.TempDir() + "/new", Path: s.dir + "/" + name}
	must(0, os.WriteFile(a.From, content, 0o600))
	state := must(observeUpload(s.Context(), s.Look, a))
	if err := guardUpload("a", a, state, nil).Err(); err != nil {
		return err
	}
	return verifyUpload(s.Context(), s.Look, a, must(applyUpload(s.Context(), s.Hands, a, state)))
}

func (s secured) has(name string, content []byte) bool {
	text, _ := os.ReadFile(s.dir + "/" + name)
	return bytes.Equal(text, content)
}

func TestStartFilesAreJudged(t *testing.T) {
	t.Parallel()
	s, stranger := newSecured(t), issue(signing.Pair{}, "stranger")
	for _, c := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"jwt", pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY"}), "is encrypted"},
		{"jwt", signing.EncodeKey(must(signing.TokenKeys["ES384"].Generate())), "ES256 needs type ECDSA 256"},
		{"key", certOf(s.own), "contains no PEM private key"},
		{"ca", append(certOf(s.ca), signing.EncodeKey(s.ca.Key)...), "accepts only certificates"},
		{"ca", certOf(stranger), "etcdplay's client certificate is refused"},
		{"peers", certOf(stranger), "the peer certificate of b is refused by a"},
		{"cert", certOf(issue(stranger, "a")), "the peer certificate of a is refused by other members"},
		{"cert", certOf(issue(s.ca, "c")), "is valid for c, not for a"},
		{"crl", []byte("<html>"), "is not a version 2 certificate revocation list"},
		{"crl", s.revoke(s.own), "it is revoked"},
	} {
		a := writeArgs{Path: s.dir + "/" + c.name, Content: new(string(c.content))}
		for _, err := range []error{guardWrite("a", a, must(observeWrite(t.Context(), s.Look, a)), nil).Err(), s.upload(c.name, c.content)} {
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: got %v, want %q", c.name, err, c.want)
			}
		}
	}
	both := append(certOf(s.ca), certOf(stranger)...)
	if err := s.upload("ca", both); err != nil || !s.has("link", both) || !s.has("ca.before-RUN", certOf(s.ca)) {
		t.Errorf("a further authority: got %v, want it in place, and the old file kept", err)
	}
}

func TestHalvesChangeTogether(t *testing.T) {
	t.Parallel()
	for _, order := range [][]string{{"cert", "key"}, {"key", "cert"}} {
		s := newSecured(t)
		next := issue(s.ca, "a")
		halves := map[string][]byte{"cert": certOf(next), "key": signing.EncodeKey(next.Key)}
		for i, want := range []signing.Pair{s.own, next} {
			must(0, s.upload(order[i], halves[order[i]]))
			if got, err := tls.LoadX509KeyPair(s.dir+"/cert", s.dir+"/key"); err != nil || !got.Leaf.Equal(want.Cert) {
				t.Errorf("%v, after %s: got %v, or the other pair", order, order[i], err)
			}
		}
		must(0, s.upload("cert", certOf(s.own)))
		if err := s.upload("key", signing.EncodeKey(s.ca.Key)); !strings.Contains(fmt.Sprint(err), "does not match") {
			t.Errorf("halves of two pairs: got %v", err)
		}
	}
}

// TestNewSecretBelongsToEtcd holds that etcd can read a key that gets mode 0600 by default.
func TestNewSecretBelongsToEtcd(t *testing.T) {
	s := newSecured(t)
	uid := cmp.Or(os.Geteuid(), 65534) // only root can give a file away
	s.Cluster.User, s.Sensitive = strconv.Itoa(uid), map[string]bool{"content": true}
	must(0, os.Remove(s.dir+"/jwt"))
	for name, owner := range map[string]int{"jwt": uid, "other": os.Geteuid()} {
		a := writeArgs{Path: s.dir + "/" + name, Content: new(string(signing.EncodeKey(s.own.Key)))}
		must(applyWrite(s.Context(), s.Hands, a, must(observeWrite(s.Context(), s.Look, a))))
		info := must(os.Stat(a.Path))
		if got := int(info.Sys().(*syscall.Stat_t).Uid); info.Mode() != 0o600 || got != owner {
			t.Errorf("%s has mode %v and owner %d, want 0600 and %d", name, info.Mode(), got, owner)
		}
	}
}
