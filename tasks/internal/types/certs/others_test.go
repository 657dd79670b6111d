package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// rooted is a host whose programs begin in a folder, as in a sandbox.
type rooted struct {
	conn.Host
	dir string
}

func (h rooted) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	c.Dir, c.Env = h.dir, map[string]string{"PATH": h.dir + "/bin"}
	return h.Host.Query(ctx, c)
}

func TestKubeadmOfFlatcar(t *testing.T) {
	s := newSite(t)
	write(s.dir+"/pki/etcd/ca.crt", pki.Chain{s.ca.cert}.Encode())
	write(s.dir+"/pki/etcd/ca.key", signing.EncodeKey(s.ca.key))
	must(0, os.Mkdir(s.dir+"/bin", 0o755))
	for _, program := range []string{"date", "sed"} { // and not the kubeadm of this machine
		must(0, os.Symlink(must(exec.LookPath(program)), s.dir+"/bin/"+program))
	}
	g := &group{orders: []*order{{CertFile: "/pki/etcd/peer.crt", old: pki.Chain{s.old.cert}}}}
	for version, want := range map[string]string{"v1.20.0": "<nil>", "v1.34.1": "<nil>", "v1.19.16": "only from 1.20 on"} {
		write(s.dir+"/opt/bin/kubeadm", []byte("#!/bin/sh\necho "+version))
		must(0, os.Chmod(s.dir+"/opt/bin/kubeadm", 0o755))
		if _, err := (kubeadm{}).preview(t.Context(), &staging{keys: &keyStore{host: rooted{s.host, s.dir}}}, g); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", version, err, want)
		}
	}
}

func TestNamesThatMembersShare(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	l := s.hands().Look
	l.Dial = s.host.Dial
	for _, name := range []string{"a", "b"} {
		member := s.ca.sign(&x509.Certificate{DNSNames: []string{name, "localhost", "lb.invalid", "*.etcd.invalid"}}, newKey())
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{Certificates: []tls.Certificate{*pki.Chain{member.cert}.WithKey(member.key)}}
		server.StartTLS()
		defer server.Close()
		l.Cluster.Endpoints = append(l.Cluster.Endpoints, server.URL)
	}
	s.args.Wanted = []wanted{{s.dir + "/new/peer.pem", s.dir + "/new/peer-key.pem", []string{pki.Server}, []string{"node1"}, "node1"}}
	finished := s.args
	finished.Certificates = new(s.dir + "/host")
	if got := fmt.Sprintf("%#v", must(observeStage(t.Context(), l, finished)).warnings); !strings.Contains(got, "lacks lb.invalid, *.etcd.invalid.") {
		t.Errorf("a finished certificate: got the warnings %s", got)
	}
	s.useAuthority()
	if got := fmt.Sprint(must(observeStage(t.Context(), l, s.args)).Details); !strings.Contains(got, "for node1, lb.invalid, *.etcd.invalid;") {
		t.Errorf("a signed one: got %s", got)
	}
}
