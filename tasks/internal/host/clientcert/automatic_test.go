package clientcert

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestAutomatic trusts only the certificates that the hosts have at the moment.
func TestAutomatic(t *testing.T) {
	all := map[string]*host{"a": newHost(t), "b": newHost(t)}
	hosts := hostsOf(all)
	hosts.look.Cluster.TLS.Host = engine.TLSFiles{CAFile: "/cert.pem"}
	expect := func(what string, shown issued, want bool) {
		err := hosts.trustAutomatic(t.Context(), "a").VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{shown.cert}})
		if (err == nil) != want {
			t.Errorf("%s: got %v, want trust %t", what, err, want)
		}
	}
	first, second := issued{}.issue("etcd", newKey(), 1), issued{}.issue("etcd", newKey(), 1)
	all["a"].put("/cert.pem", "", first)
	expect("that of its host", first, true)
	expect("another with the same names", second, false)
	all["a"].put("/cert.pem", "", second)
	expect("that of new data", second, true)
	expect("the former one", first, false)
}
