package etcdunit

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/script"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

func TestOrigin(t *testing.T) {
	plain := Start{chain: script.Chain{Steps: []cmdline.Process{{Argv: []string{"/usr/bin/etcd"}}}}}
	for _, value := range []string{"peer.pem:/etc/pki/a.pem", "tls:/etc/pki/all"} {
		plain.unit.Settings = append(plain.unit.Settings, unitfiles.Directive{Section: "Service", Name: "LoadCredential", Value: value})
	}
	contained := Start{chain: script.Chain{Steps: []cmdline.Process{{Argv: []string{"docker", "run", "-v", "/etc/pki:/pki:ro", "-v", "/etc/a.pem:/tls/a.pem", "etcd"}}}}}
	for _, c := range []struct {
		start        Start
		file, origin string
		isCopy       bool
	}{
		{plain, "/etc/etcd/peer.pem", "/etc/etcd/peer.pem", false},
		{plain, "/run/credentials/etcd.service/peer.pem", "/etc/pki/a.pem", true},
		{plain, "%d/tls_b.pem", "/etc/pki/all/b.pem", true},
		{contained, "/pki/etcd/b.pem", "/etc/pki/etcd/b.pem", false},
		{contained, "/tls/a.pem", "/etc/a.pem", true},
		{contained, "/in/the/image.pem", "", false},
	} {
		if origin, isCopy := c.start.Origin(c.file); origin != c.origin || isCopy != c.isCopy {
			t.Errorf("%s: got %q, %t, want %q, %t", c.file, origin, isCopy, c.origin, c.isCopy)
		}
	}
}
