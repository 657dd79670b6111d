package etcdclient

import (
	"fmt"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

func TestListRoutes(t *testing.T) {
	const first, second = "http://10.0.0.1:2379", "http://10.0.0.2:2379"
	for name, c := range map[string]struct{ advertised, want []string }{
		"as advertised":      {[]string{first, second}, []string{first}},
		"a load balancer":    {[]string{"http://lb:2379", "http://lb:2379"}, []string{first}},
		"loopback":           {[]string{"http://localhost:2379", second}, []string{first}},
		"a name":             {[]string{"http://a:2379", "http://b:2379"}, []string{"http://a:2379", first}},
		"alone, on loopback": {[]string{"http://localhost:2379"}, []string{second}},
	} {
		var all []memberlist.Member
		for i, u := range c.advertised {
			all = append(all, memberlist.Member{ClientURLs: []string{u}, PeerURLs: []string{fmt.Sprintf("http://10.0.0.%d:2380", i+1)}})
		}
		a := Cluster{Endpoints: []string{first, second}}
		if got := a.listRoutes(all[0], all, second); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
