package gather

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

func TestOpenURLs(t *testing.T) {
	const local, plain, secure = "http://127.0.0.1:2379", "http://0.0.0.0:2379", "https://10.0.0.1:2379"
	for name, c := range map[string]struct {
		asked, listens, user, certificate string
		hasCA, want                       bool
	}{
		"loopback":               {asked: local, listens: local + ",http://localhost:4001,unix://etcd:1"},
		"all addresses":          {asked: local, listens: plain, want: true},
		"a password":             {asked: local, listens: plain, user: "root"},
		"only TLS":               {asked: secure, listens: secure, want: true},
		"a needless certificate": {asked: secure, listens: secure, certificate: "c.pem", want: true},
		"client certificates":    {asked: secure, listens: secure, certificate: "c.pem", hasCA: true},
		"http only on loopback":  {asked: local, listens: local + "," + secure, hasCA: true},
	} {
		f := &facts.Facts{Hosts: []*facts.Host{{
			Name:    "a",
			Start:   facts.Start{Known: true, PeerListenersKnown: true, HasClientCA: c.hasCA},
			Process: &facts.Process{ListenClientURLs: facts.Setting{IsSet: true, Value: c.listens}},
		}}}
		f.Client.Auth.Username = c.user
		f.Client.TLS.CertFile = c.certificate
		f.Cluster.Members = []world.Member{{Host: "a", Health: world.Healthy, Endpoint: c.asked}}
		if got := listOpenURLs(f); (got != nil) != c.want {
			t.Errorf("%s: got %q, want any: %t", name, got, c.want)
		}
	}
}
