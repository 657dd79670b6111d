package configure

import (
	"maps"
	"strings"
	"testing"
)

func TestListensLikeModel(t *testing.T) {
	const file = "/etc/etcd.env"
	narrow := maps.Clone(layouts["kubespray"].member)
	narrow[file] += "ETCD_LISTEN_METRICS_URLS=http://@IP@:2381\n"
	wide := maps.Clone(narrow)
	wide[file] = strings.NewReplacer("LISTEN_PEER_URLS=http://@IP@", "LISTEN_PEER_URLS=http://0.0.0.0").Replace(wide[file])
	for name, c := range map[string]struct {
		own, model map[string]string
		listensAt  string // for peers
		want       string // in the file, or in the refusal
	}{
		"metrics on a host with a name":  {nil, narrow, "10.0.0.4", "ETCD_LISTEN_METRICS_URLS=http://10.0.0.4:2381\n"},
		"own settings are wider":         {wide, narrow, "10.0.0.4", "ETCD_LISTEN_PEER_URLS=http://10.0.0.4:2380\n"},
		"the others listen on all too":   {wide, wide, "10.0.0.4", "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380\n"},
		"the inventory says all":         {wide, narrow, "0.0.0.0", "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380\n"},
		"the name has not been resolved": {narrow, narrow, "n4.example", "etcd listens only on IP addresses"},
	} {
		t.Run(name, func(t *testing.T) {
			m := memberOf("n4")
			m.PeerURLs, m.ClientURLs = []string{"http://n4.example:2380"}, []string{"http://n4.example:2379"}
			m.ListenPeerURLs = []string{"http://" + c.listensAt + ":2380"}
			s, err := observe(t.Context(), look(install("n4", c.own), install("n1", c.model)), args{Member: m, Like: []string{"n1"}})
			got := s.Problem
			for _, e := range s.Edits {
				got += e.after
			}
			if err != nil || !strings.Contains(got, c.want) {
				t.Errorf("got %v and\n%s\nwant %s", err, got, c.want)
			}
		})
	}
}
