package clientcert

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/pki"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Main(Verbs(), os.Args[2:]))
	}
	os.Exit(m.Run())
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newKey() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

// issued is a certificate with its key.
type issued struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// issue returns a certificate that is valid until so many days from now; an authority if ca is zero.
func (ca issued) issue(name string, key crypto.Signer, days int, usages ...x509.ExtKeyUsage) issued {
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, ExtKeyUsage: usages,
		NotBefore: time.Now().AddDate(0, 0, -10), NotAfter: time.Now().AddDate(0, 0, days),
	}
	if ca.cert == nil {
		c.IsCA, c.BasicConstraintsValid, ca = true, true, issued{c, key}
	}
	return issued{must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, c, ca.cert, key.Public(), ca.key)))), key}
}

// host is a folder as the root of a host. It fails the test if a key leaves it, or anything but a program is
// asked for.
type host struct {
	conn.Reader
	t         *testing.T
	root      string
	noOpenSSL bool
	down      atomic.Bool
}

func newHost(t *testing.T) *host {
	return &host{t: t, root: t.TempDir()}
}

func (h *host) Name() string { return h.root }

func (h *host) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if h.down.Load() {
		return conn.Result{}, conn.ErrUnreachable
	}
	c.Dir, c.Env = h.root, map[string]string{"SANDBOX_ROOT": h.root}
	r, err := must(local.Dial("localhost")).Query(ctx, c)
	if bytes.Contains(slices.Concat(r.Stdout, r.Stderr), []byte("PRIVATE KEY")) {
		h.t.Errorf("a key has left the host by %q", c.Argv)
	}
	if h.noOpenSSL {
		if r.Stdout = bytes.Replace(r.Stdout, []byte("\nopenssl\n"), []byte("\n"), 1); c.Argv[0] == "openssl" {
			h.t.Error("openssl was run")
		}
	}
	return r, err
}

// put writes a certificate and its key. The file of the certificate has the key too, as some do.
func (h *host) put(certFile, keyFile string, i issued) {
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(i.key))})
	for file, text := range map[string][]byte{certFile: append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.cert.Raw}), key...), keyFile: key} {
		if file == "" {
			continue
		}
		file = filepath.Join(h.root, file)
		if os.MkdirAll(filepath.Dir(file), 0o700) != nil || os.WriteFile(file, text, 0o600) != nil {
			h.t.Fatalf("cannot write %s", file)
		}
	}
}

var files = engine.TLSFiles{CAFile: "/my pki/ca.crt", CertFile: "/my pki/client.crt", KeyFile: "/my pki/client.key"}

func hostsOf(hosts map[string]*host) *Hosts {
	l := engine.Look{Cluster: engine.Cluster{TLS: engine.TLS{OnHosts: true, Host: files}}}
	for name := range hosts {
		l.Cluster.Members = append(l.Cluster.Members, name)
	}
	l.AtNow = func(_ context.Context, name string) (conn.Reader, error) { return hosts[name], nil }
	return Of(l)
}

// shake makes a handshake with a member that demands a certificate, and returns the name in that.
func shake(ctx context.Context, h *Hosts, ca issued, member string, version uint16) (string, error) {
	config, err := h.Config(ctx, member)
	if err != nil {
		return "", err
	}
	own := ca.issue(member, newKey(), 1)
	near, far := net.Pipe()
	server := tls.Server(far, &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{own.cert.Raw}, PrivateKey: own.key}}, MaxVersion: version,
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: pki.Chain{ca.cert}.Pool(), SessionTicketsDisabled: true,
	})
	ended := make(chan error)
	go func() { err := server.HandshakeContext(ctx); far.Close(); ended <- err }()
	config.ServerName = member
	if err = tls.Client(near, config).HandshakeContext(ctx); err != nil {
		near.Close()
		<-ended
		return "", err
	}
	go func() { _, _ = io.Copy(io.Discard, near) }() // with TLS 1.3, a refusal comes after the client's handshake
	if err := <-ended; err != nil {
		return "", err
	}
	return server.ConnectionState().PeerCertificates[0].Subject.CommonName, nil
}

// TestHandshake logs in with each kind of key, signed by openssl and by this program.
func TestHandshake(t *testing.T) {
	ca := issued{}.issue("ca", newKey(), 1)
	_, ed, _ := ed25519.GenerateKey(rand.Reader)
	for kind, key := range map[string]crypto.Signer{"rsa": must(rsa.GenerateKey(rand.Reader, 2048)), "ecdsa": newKey(), "ed25519": ed} {
		for _, noOpenSSL := range []bool{false, true} {
			h := newHost(t)
			h.noOpenSSL = noOpenSSL
			h.put(files.CAFile, "", ca)
			h.put(files.CertFile, files.KeyFile, ca.issue(kind, key, 1))
			hosts := hostsOf(map[string]*host{"a": h})
			for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
				if got, err := shake(t.Context(), hosts, ca, "a", version); got != kind {
					t.Errorf("%s, %s, without openssl %t: logged in as %q, %v", kind, tls.VersionName(version), noOpenSSL, got, err)
				}
			}
		}
	}
}

// TestChoice takes the member's own host, and another one if that is down or its certificate has expired.
// The clock stands still while a program runs, so no host is late on a busy machine.
func TestChoice(t *testing.T) { synctest.Test(t, testChoice) }

func testChoice(t *testing.T) {
	ca := issued{}.issue("ca", newKey(), 1)
	all := map[string]*host{"a": newHost(t), "b": newHost(t), "expired": newHost(t)}
	for name, days := range map[string]int{"a": 1, "b": 1, "expired": -1} {
		all[name].put(files.CAFile, "", ca)
		all[name].put(files.CertFile, files.KeyFile, ca.issue(name, newKey(), days))
	}
	hosts := hostsOf(all)
	hosts.ReadAll(t.Context())
	expect := func(member, want string) {
		t.Helper()
		got, err := shake(t.Context(), hosts, ca, member, tls.VersionTLS13)
		if err == nil && got != want || err != nil && (len(want) < 10 || !strings.Contains(err.Error(), want)) {
			t.Errorf("at %s: got %q, %v, want %q", member, got, err, want)
		}
	}
	expect("a", "a")
	expect("b", "b")

	all["b"].down.Store(true)
	expect("b", "b cannot sign with /my pki/client.key: host is unreachable")
	expect("b", "a")
	expect("expired", "a")

	all["a"].put(files.CertFile, files.KeyFile, ca.issue("renewed", newKey(), 1))
	expect("a", "it is not the key of /my pki/client.crt")
	expect("a", "renewed")

	delete(all, "expired")
	all["a"].put(files.CertFile, "", issued{&x509.Certificate{Raw: []byte("damaged")}, ca.key})
	hosts = hostsOf(all)
	expect("a", "cannot be read on any host (a: /my pki/client.crt (cert_file) has no certificate, or it or /my pki/client.key (key_file) does not exist; b: host is unreachable)")
}

// TestSearch finds the client's certificate in the folders of common installations.
func TestSearch(t *testing.T) {
	ca, other := issued{}.issue("ca", newKey(), 1), issued{}.issue("other", newKey(), 1)
	client := ca.issue("client", newKey(), 1, x509.ExtKeyUsageClientAuth)
	member := engine.ServerTLS{CAFile: "/p/ca.crt", CertFile: "/p/server.crt", KeyFile: "/p/server.key", PeerCertFile: "/p/peer.crt", PeerKeyFile: "/p/peer.key"}
	for name, c := range map[string]struct {
		has  map[paths]issued
		want string
	}{
		"kubeadm":   {map[paths]issued{{"/p/healthcheck-client.crt", "/p/healthcheck-client.key"}: client, {"/p/peer.crt", "/p/peer.key"}: client}, "/p/healthcheck-client.key"},
		"k3s":       {map[paths]issued{{"/p/client.crt", "/p/client.key"}: client}, "/p/client.key"},
		"kubespray": {map[paths]issued{{"/p/admin-n1.pem", "/p/admin-n1-key.pem"}: client}, "/p/admin-n1-key.pem"},
		"the member's own": {map[paths]issued{
			{"/p/client.crt", "/p/client.key"}:   other.issue("foreign", newKey(), 1),
			{"/p/admin.crt", "/p/admin.key"}:     ca.issue("expired", newKey(), -1),
			{cert: "/p/healthcheck-client.crt"}:  client,
			{"/p/peer.crt", "/p/peer.key"}:       client,
			{"/p/patroni.crt", "/p/patroni.key"}: client,
		}, "/p/peer.key"},
		"only an expired one": {map[paths]issued{{"/p/admin.crt", "/p/admin.key"}: ca.issue("expired", newKey(), -1)}, "/p/admin.key"},
		"none":                {nil, "/p has no client certificate and key issued by a CA in /p/ca.crt"},
	} {
		h := newHost(t)
		h.put(member.CAFile, "", ca)
		h.put(member.CertFile, member.KeyFile, ca.issue("server", newKey(), 1, x509.ExtKeyUsageServerAuth))
		for p, i := range c.has {
			h.put(p.cert, p.key, i)
		}
		found, err := search(t.Context(), h, member)
		got := found.Files.KeyFile
		if err != nil {
			got = err.Error()
		}
		if got != c.want || found.Files.CAFile != member.CAFile {
			t.Errorf("%s: got %s with %s, want %s", name, got, found.Files.CAFile, c.want)
		}
	}
}

// paths is the files of a certificate and of its key.
type paths struct{ cert, key string }
