package configure

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// remains are files that a new host may have from something else than the layout of the
// cluster, or from a setup that was not finished.
var observation = map[string]map[string]string{
	"nothing":                        {},
	"an old unit with flags":         {unitFile: "[Service]\nExecStart=/usr/local/bin/etcd --name=old --data-dir=/old --wal-dir=/old/wal --heartbeat-interval=500 --client-cert-auth\n"},
	"an old unit with variables":     {unitFile: "[Service]\nEnvironmentFile=/etc/old\nExecStart=/usr/local/bin/etcd\n", "/etc/old": "ETCD_DATA_DIR=/old\nETCD_HEARTBEAT_INTERVAL=500\n"},
	"an old drop-in":                 {"/etc/systemd/system/etcd.service.d/10-old.conf": "[Service]\nEnvironment=ETCD_WAL_DIR=/old/wal ETCD_SNAPSHOT_COUNT=7\n"},
	"an old configuration file":      {unitFile: "[Service]\nExecStart=/usr/local/bin/etcd --config-file=/etc/etcd/etcd.yml\n", "/etc/etcd/etcd.yml": "name: old\ndata-dir: /old\nsnapshot-count: 7\n"},
	"variables of an earlier member": {"/etc/etcd.env": "ETCD_NAME=old\nETCD_INITIAL_CLUSTER=old=http://10.9.9.9:2380\n", "/etc/default/etcd": "ETCD_NAME=old\nETCD_WAL_DIR=/old\n"},
}

// TestPartialHosts configures hosts that have other files than a new host should, alone and
// beside the package of the layout. Afterwards every setting that does not belong to the
// membership is the model's, or the plan refuses the host and says why.
func TestPartialHosts(t *testing.T) {
	initial, existing := "n3=http://10.0.0.3:2380,n4=http://10.0.0.4:2380", "existing"
	a := args{Member: memberOf("n4"), InitialCluster: &initial, State: &existing, Like: []string{"n3"}}
	for layoutName, layout := range layouts {
		for name, files := range observation {
			for _, part := range []string{"alone", "with the package"} {
				t.Run(layoutName+"/"+name+"/"+part, func(t *testing.T) {
					files := maps.Clone(files)
					if part == "with the package" {
						for file, text := range layout.fresh {
							if files[file] == "" {
								files[file] = text
							}
						}
					}
					host, other := install("n4", files), install("n3", layout.member)
					s, err := observe(t.Context(), look(host, other), a)
					if err != nil {
						t.Fatal(err)
					}
					want := ""
					switch {
					case layout.member[packaged] != "" && files[packaged] == "" && files[unitFile] == "":
						want = "etcd.service does not exist on n4. On n3, it comes from a package (" + packaged + ")"
					case layout.member[packaged] != "" && name == "an old configuration file" && layoutName != "Container Linux": // whose drop-in has a command
						want = "on n4, --config-file=/etc/etcd/etcd.yml in " + unitFile + ":2 cannot be changed"
					case strings.Contains(layout.member[unitFile], "--wal-dir") && name == "an old drop-in":
						want = "--wal-dir and ETCD_WAL_DIR are both set"
					}
					if !strings.Contains(s.Problem, want) || s.Problem != "" && want == "" {
						t.Fatalf("got problem %q, want %q", s.Problem, want)
					}
					if want != "" {
						return
					}
					for _, e := range s.Edits {
						host.files[e.Path] = e.after
					}
					settings := func(h tree) map[string]string {
						c, err := etcdunit.ReadConfiguration(t.Context(), h, "etcd.service", "20-member.conf")
						if err != nil {
							t.Fatal(err)
						}
						all := map[string]string{}
						for _, flag := range c.Flags() {
							if value, _ := c.Value(flag); isShared(flag) {
								all[flag] = strings.ReplaceAll(value, h.name, "@")
							}
						}
						return all
					}
					if got, want := settings(host), settings(other); !maps.Equal(got, want) {
						t.Errorf("got %v, want %v; files:", got, want)
						for _, p := range slices.Sorted(maps.Keys(host.files)) {
							t.Logf("%s:\n%s", p, host.files[p])
						}
					}
					if again, err := observe(t.Context(), look(host, other), a); err != nil || len(again.Edits) > 0 || again.Problem != "" {
						t.Errorf("after the change: got %+v, %v", again, err)
					}
				})
			}
		}
	}
}
