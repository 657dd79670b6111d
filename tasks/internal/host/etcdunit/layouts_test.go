package etcdunit_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// TestLayouts reads settings from the units that people have.
func TestLayouts(t *testing.T) {
	const yml = "/etc/etcd/etcd.yml"
	for name, c := range map[string]struct {
		layout
		want map[string]string // values of flags; "" for one that is not set
		args string            // the names of all flags that etcd gets, if not nil
		why  string            // part of why settings cannot be determined
	}{
		"Fedora": {
			layout: layout{
				exec:  []string{"/bin/bash", "-c", `GOMAXPROCS=$(nproc) /usr/bin/etcd --name="${ETCD_NAME}" --data-dir="${ETCD_DATA_DIR}" --listen-client-urls="${ETCD_LISTEN_CLIENT_URLS}"`},
				files: files{envFile: "ETCD_NAME=a\nETCD_DATA_DIR=\"/var/lib/etcd/default.etcd\"\nETCD_LISTEN_CLIENT_URLS=\"http://h:2379\"\n"},
			},
			want: map[string]string{"name": "a", "data-dir": "/var/lib/etcd/default.etcd", "listen-client-urls": "http://h:2379"}, args: "name data-dir listen-client-urls",
		},
		"a shell that cannot be read": {layout: layout{exec: []string{"/bin/bash", "-c", "exec /usr/bin/etcd --name=a ("}}, args: "-"},
		"nice":                        {layout: layout{exec: []string{"/usr/bin/nice", "-n", "-10", program, "--data-dir", "/var/lib/etcd"}}, want: map[string]string{"data-dir": "/var/lib/etcd"}, args: "data-dir"},
		"a user of the same name":     {layout: layout{exec: []string{"/usr/sbin/gosu", "etcd", "etcd", "--name", "a"}}, want: map[string]string{"name": "a"}, args: "name"},
		"su":                          {layout: layout{exec: []string{"/bin/su", "-", "etcd", "-c", "ETCD_NAME=b /usr/bin/etcd --wal-dir=/wal"}}, want: map[string]string{"name": "b", "wal-dir": "/wal"}, args: "wal-dir"},
		"env with options":            {layout: layout{exec: []string{"/usr/bin/env", "--unset=ETCD_NAME", "-S", "ETCD_WAL_DIR=/wal /usr/bin/etcd"}, env: []string{"ETCD_NAME=a"}}, want: map[string]string{"name": "", "wal-dir": "/wal"}, args: "-"},
		"a configuration file": {
			layout: layout{env: []string{"ETCD_CONFIG_FILE=" + yml, "ETCD_NAME=no"}, files: files{yml: `# comment
Name: 'a'
quota-backend-bytes: 8589934592
listen-client-urls: "http://h:2379,http://127.0.0.1:2379"
log-outputs: [stderr, /var/log/etcd]
client-transport-security:
  cert-file: /c.crt
  client-cert-auth: true
peer-transport-security: {cert-file: /p.crt, client-cert-auth: false, allowed-cn: [c1, c2]}
wal-dir:
`}},
			want: map[string]string{
				"name": "a", "quota-backend-bytes": "8589934592", "log-outputs": "stderr,/var/log/etcd", "listen-client-urls": "http://h:2379,http://127.0.0.1:2379",
				"cert-file": "/c.crt", "client-cert-auth": "true", "peer-cert-file": "/p.crt", "peer-client-cert-auth": "false", "peer-cert-allowed-cn": "c1,c2", "wal-dir": "",
			},
		},
		"a configuration file in the working directory": {
			layout: layout{exec: []string{program, "--config-file=etcd.yml"}, files: files{unit: "[Service]\nWorkingDirectory=/etc/etcd\n", yml: "name: a\n"}},
			want:   map[string]string{"name": "a"},
		},
		"a container with a file of variables": {
			layout: layout{
				exec: []string{"/usr/bin/docker", "run", "--env-file=/e", "-e", "ETCD_WAL_DIR=/d/wal", "--mount", "type=bind,source=/srv,target=/d", "quay.io/coreos/etcd:v3.5.16"},
				env:  []string{"ETCD_NAME=outside"}, files: files{"/e": "ETCD_DATA_DIR=/d/data\nETCD_INITIAL_CLUSTER=\"a=b\"\n"},
			},
			want: map[string]string{"name": "", "data-dir": "/srv/data", "wal-dir": "/srv/wal", "initial-cluster": `"a=b"`}, args: "-",
		},
		"a container that was made before": {
			layout: layout{exec: []string{"/usr/bin/docker", "start", "-a", "etcd"}}, args: "-", why: "only docker has the settings of the container etcd",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.read(t)
			_, why := s.Setting("name")
			if !strings.Contains(why, c.why) || why != "" && c.why == "" {
				t.Errorf("got why %q, want %q", why, c.why)
			}
			for _, flag := range slices.Sorted(maps.Keys(c.want)) {
				if set, _ := s.Setting(flag); set.Value != c.want[flag] {
					t.Errorf("--%s: got %q, want %q", flag, set.Value, c.want[flag])
				}
			}
			var args []string
			for _, w := range s.Args {
				if flag, ok := strings.CutPrefix(w, "--"); ok {
					flag, _, _ = strings.Cut(flag, "=")
					args = append(args, flag)
				} else if strings.HasPrefix(w, "-") {
					args = append(args, w)
				}
			}
			if got := strings.Join(args, " "); c.args != "" && got != strings.TrimPrefix(c.args, "-") {
				t.Errorf("got flags %q, want %q", got, c.args)
			}
		})
	}
}

// TestSeveralCommands finds the command of etcd among those of a unit.
func TestSeveralCommands(t *testing.T) {
	u := conn.Unit{LoadState: "loaded", Type: "oneshot", ExecStart: [][]string{{"/bin/mkdir", "-p", "/data"}, {program, "--name=a"}, {"/bin/touch", "/run/done"}}}
	s, err := etcdunit.Read(t.Context(), host{files: files{}}, u)
	if set, _ := s.Setting("name"); set.Value != "a" || err != nil {
		t.Errorf("got %q, %v", set, err)
	}
}
