package etcdunit

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
)

func TestOrigin(t *testing.T) {
	plain := Start{chain: chain{steps: []process{{argv: []string{"/usr/bin/etcd"}}}}}
	for _, value := range []string{"peer.pem:/etc/pki/a.pem", "tls:/etc/pki/all"} {
		plain.unit.settings = append(plain.unit.settings, unitSetting{Setting: unittext.Setting{Section: "Service", Name: "LoadCredential", Value: value}})
	}
	container := Start{chain: chain{steps: []process{{argv: []string{"docker", "run", "-v", "/etc/pki:/pki:ro", "-v", "/etc/a.pem:/tls/a.pem", "etcd"}}}}}
	for _, c := range []struct {
		start        Start
		file, origin string
		isCopy       bool
	}{
		{plain, "/etc/etcd/peer.pem", "/etc/etcd/peer.pem", false},
		{plain, "/run/credentials/etcd.service/peer.pem", "/etc/pki/a.pem", true},
		{plain, "%d/tls_b.pem", "/etc/pki/all/b.pem", true},
		{container, "/pki/etcd/b.pem", "/etc/pki/etcd/b.pem", false},
		{container, "/tls/a.pem", "/etc/a.pem", true},
		{container, "/in/the/image.pem", "", false},
	} {
		if origin, isCopy := c.start.Origin(c.file); origin != c.origin || isCopy != c.isCopy {
			t.Errorf("%s: got %q, %t, want %q, %t", c.file, origin, isCopy, c.origin, c.isCopy)
		}
	}
}
