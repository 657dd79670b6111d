package twin

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// site is a cluster with hosts as they are called in the wild.
func site() (*Cluster, []sandbox.Host) {
	host := func(name, address, peer, client string) *Host {
		return &Host{Spec: engine.HostSpec{Name: name, Address: address, Member: engine.MemberSpec{
			PeerURLs: []string{peer}, ClientURLs: []string{client}, ListenPeerURLs: []string{peer}, ListenClientURLs: []string{client, "http://127.0.0.1:2379"},
		}}}
	}
	c := &Cluster{Hosts: []*Host{
		host("Etcd-1.example.com", "10.0.0.1", "https://etcd-1.example.com:2380", "https://10.0.0.1:2379"),
		host("b", "fd00::2", "https://[fd00::2]:12380", "https://[fd00::2]:12379"),
		host("c", "10.0.0.11", "https://c:2380", "https://c:2379"),
	}}
	var hosts []sandbox.Host
	for i, h := range c.Hosts {
		hosts = append(hosts, sandbox.Host{Name: h.Spec.Name, Address: []string{"127.9.9.1", "127.9.9.2", "127.9.9.3"}[i], ClientPort: 22379, PeerPort: 22380})
	}
	return c, hosts
}

func TestTranslate(t *testing.T) {
	c, hosts := site()
	names := c.translate(hosts)
	for _, x := range []struct{ host, text, want string }{
		{"b", "ETCD_INITIAL_CLUSTER=a=https://etcd-1.example.com:2380,b=https://[fd00::2]:12380,c=https://c:2380", "ETCD_INITIAL_CLUSTER=a=https://127.9.9.1:22380,b=https://127.9.9.2:22380,c=https://127.9.9.3:22380"},
		{"c", "--name=c --listen-client-urls=https://10.0.0.11:2379,http://127.0.0.1:2379", "--name=c --listen-client-urls=https://127.9.9.3:22379,http://127.9.9.3:22379"},
		{"b", "listen-peer-urls: 'https://0.0.0.0:12380'", "listen-peer-urls: 'https://127.9.9.2:22380'"},
		{"b", "--listen-metrics-urls=http://[::]:2381", "--listen-metrics-urls=http://127.9.9.2:2381"},
		{"b", "Documentation=https://ETCD-1.EXAMPLE.com/docs https://github.com/etcd-io", "Documentation=https://127.9.9.1/docs https://github.com/etcd-io"},
		{"c", "PRIVATE_IPV4=10.0.0.11\nOTHER=10.0.0.111 10.0.0.1", "PRIVATE_IPV4=127.9.9.3\nOTHER=10.0.0.111 127.9.9.1"},
		{"c", "Environment=ETCD_IMAGE_TAG=v3.6.16 c=1 at 10.0.0.1:2380", "Environment=ETCD_IMAGE_TAG=v3.6.16 c=1 at 127.9.9.1:22380"},
	} {
		if got := names.text(x.host, x.text); got != x.want {
			t.Errorf("on %s:\n%s\ngot  %s\nwant %s", x.host, x.text, got, x.want)
		}
		if got := names.text(x.host, x.want); got != x.want {
			t.Errorf("on %s, again: got %s\nwant %s", x.host, got, x.want)
		}
	}
}
