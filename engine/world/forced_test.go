package world

import (
	"strings"
	"testing"
)

func TestUnforced(t *testing.T) {
	for _, c := range []struct{ by, unclear, want string }{
		{"", "", ""},
		{"ETCD_FORCE_NEW_CLUSTER=true in /etc/default/etcd:3", "", "(ETCD_FORCE_NEW_CLUSTER=true in /etc/default/etcd:3)"},
		{"", "there is no configuration file /etc/etcd.yml", "cannot determine whether etcd.service would force a new cluster: there is no configuration file"},
	} {
		q := Unforced("etcd.service", c.by, c.unclear)
		if q.Holds != (c.want == "") || !strings.Contains(q.Text, c.want) {
			t.Errorf("%q, %q: got holds %t, %q", c.by, c.unclear, q.Holds, q.Text)
		}
	}
}
