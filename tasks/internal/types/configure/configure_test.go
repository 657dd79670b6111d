package configure

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// tree is a host that has these files. Its systemd has read the unit, but none of its
// values.
type tree struct {
	conn.Reader
	name  string
	files map[string]string
}

func (h tree) Name() string { return h.name }

func (h tree) ReadFile(_ context.Context, path string) ([]byte, error) {
	if text, ok := h.files[path]; ok {
		return []byte(text), nil
	}
	return nil, fs.ErrNotExist
}

func (h tree) Stat(_ context.Context, path string) (conn.Info, error) {
	if text, ok := h.files[path]; ok {
		return conn.Info{Path: path, Mode: 0o640, Size: int64(len(text))}, nil
	}
	return conn.Info{}, fs.ErrNotExist
}

func (h tree) ReadDir(_ context.Context, dir string) (infos []conn.Info, err error) {
	for _, name := range slices.Sorted(maps.Keys(h.files)) {
		if path.Dir(name) == dir {
			infos = append(infos, conn.Info{Path: name})
		}
	}
	return infos, nil
}

func (h tree) Unit(_ context.Context, unit string) (conn.Unit, error) {
	for _, dir := range []string{"/etc/systemd/system/", "/usr/lib/systemd/system/"} {
		if h.files[dir+unit] != "" {
			return conn.Unit{Name: unit, LoadState: "loaded", ActiveState: "active", MainPID: 7, FragmentPath: dir + unit}, nil
		}
	}
	return conn.Unit{}, conn.ErrNoUnit
}

// install returns a host with these files, with @NODE@, @IP@ and @INITIAL@ filled in as for
// the members n1, n2 and n3 and the new host n4.
func install(name string, files map[string]string) tree {
	h := tree{name: name, files: map[string]string{}}
	ip := "10.0.0." + name[1:]
	fill := strings.NewReplacer("@NODE@", name, "@IP@", ip, "@INITIAL@", "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380")
	for p, text := range files {
		h.files[p] = fill.Replace(text)
	}
	return h
}

func memberOf(name string) *etcdclient.ViaMember {
	ip := "10.0.0." + name[1:]
	return &etcdclient.ViaMember{
		Name: name, PeerURLs: []string{"http://" + ip + ":2380"}, ClientURLs: []string{"http://" + ip + ":2379"},
		ListenPeerURLs: []string{"http://" + ip + ":2380"}, ListenClientURLs: []string{"http://" + ip + ":2379"},
	}
}

// look is what a task on host sees of a cluster whose members are n1, n2 and n3.
func look(host tree, others ...tree) engine.Look {
	return engine.Look{
		Host:    host,
		Cluster: engine.Cluster{Unit: "etcd.service", Dropin: "20-member.conf", Token: "etcd-cluster", Members: []string{"n1", "n2", "n3"}},
		At: func(_ context.Context, name string) (conn.Reader, error) {
			for _, o := range others {
				if o.name == name {
					return o, nil
				}
			}
			return nil, conn.ErrUnreachable
		},
	}
}

const (
	unitFile    = "/etc/systemd/system/etcd.service"
	packaged    = "/usr/lib/systemd/system/etcd.service"
	memberFlags = "--name @NODE@ --data-dir /var/lib/etcd --listen-peer-urls http://@IP@:2380 --listen-client-urls http://@IP@:2379,http://127.0.0.1:2379 --initial-advertise-peer-urls http://@IP@:2380 --advertise-client-urls http://@IP@:2379 --initial-cluster @INITIAL@ --initial-cluster-state new --quota-backend-bytes 8589934592"
)

// variables returns the flags as an environment file.
func variables(quote string) string {
	text := "# Managed by hand\n"
	words := strings.Fields(memberFlags)
	for i := 0; i < len(words); i += 2 {
		text += "ETCD_" + strings.ToUpper(strings.ReplaceAll(words[i][2:], "-", "_")) + "=" + quote + words[i+1] + quote + "\n"
	}
	return text
}

// layouts are common installations: the files of a member, and those of a new host on
// which only packages are installed.
var layouts = map[string]struct{ member, fresh map[string]string }{
	"flags in the unit file": {
		map[string]string{unitFile: "[Service]\nExecStart=/usr/local/bin/etcd \\\n  " + strings.ReplaceAll(memberFlags, " --", " \\\n  --") + "\nRestart=on-failure\n"}, nil,
	},
	"kubespray": {
		map[string]string{
			unitFile:        "[Service]\nType=notify\nUser=root\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n",
			"/etc/etcd.env": variables("") + "ETCD_PEER_CERT_FILE=/etc/ssl/etcd/ssl/member-@NODE@.pem\n",
		}, nil,
	},
	"RHEL": {
		map[string]string{
			packaged:              "[Service]\nUser=etcd\nEnvironmentFile=-/etc/etcd/etcd.conf\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd\"\n",
			"/etc/etcd/etcd.conf": variables(`"`),
		},
		map[string]string{
			packaged:              "[Service]\nUser=etcd\nEnvironmentFile=-/etc/etcd/etcd.conf\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd\"\n",
			"/etc/etcd/etcd.conf": "#[Member]\nETCD_NAME=\"default\"\nETCD_DATA_DIR=\"/var/lib/etcd/default.etcd\"\nETCD_LISTEN_CLIENT_URLS=\"http://localhost:2379\"\nETCD_ADVERTISE_CLIENT_URLS=\"http://localhost:2379\"\n",
		},
	},
	"Debian": {
		map[string]string{
			packaged:            "[Service]\nEnvironment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%H\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/default\nEnvironmentFile=-/etc/default/%p\nExecStart=/usr/bin/etcd $DAEMON_ARGS\n",
			"/etc/default/etcd": variables(`"`),
		},
		map[string]string{
			packaged:            "[Service]\nEnvironment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%H\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/default\nEnvironmentFile=-/etc/default/%p\nExecStart=/usr/bin/etcd $DAEMON_ARGS\n",
			"/etc/default/etcd": "## etcd(1) daemon options\n# ETCD_NAME=\"hostname\"\n",
		},
	},
	"configuration file": {
		map[string]string{
			unitFile:             "[Service]\nExecStart=/usr/local/bin/etcd --config-file=/etc/etcd/etcd.yml\n",
			"/etc/etcd/etcd.yml": strings.TrimPrefix(strings.ReplaceAll(strings.ReplaceAll(" "+memberFlags, " --", "\n"), " ", ": "), "\n") + "\n",
		}, nil,
	},
	"container": {
		map[string]string{
			unitFile:        "[Service]\nExecStart=/usr/bin/docker run --net=host --env-file /etc/etcd.env -v /var/lib/etcd:/var/lib/etcd quay.io/coreos/etcd:v3.5.16 /usr/local/bin/etcd\n",
			"/etc/etcd.env": variables(""),
		}, nil,
	},
	"script that reads variables": {
		map[string]string{
			unitFile:                    "[Service]\nExecStart=/usr/local/bin/start-etcd\n",
			"/usr/local/bin/start-etcd": "#!/bin/sh\nset -a\n. /etc/etcd/member\nexec /usr/local/bin/etcd\n",
			"/etc/etcd/member":          variables(`"`),
		}, nil,
	},
	"log on a disk of its own": {
		map[string]string{
			unitFile:        "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd --wal-dir=/wal/etcd\n",
			"/etc/etcd.env": variables(""),
		}, nil,
	},
	"Container Linux": {
		map[string]string{
			packaged: "[Service]\nEnvironment=ETCD_NAME=%m\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS\n",
			"/etc/systemd/system/etcd.service.d/20-member.conf": "[Service]\nEnvironment=ETCD_IMAGE_TAG=v3.5.16\nExecStart=\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS " + memberFlags + "\n",
		},
		map[string]string{packaged: "[Service]\nEnvironment=ETCD_NAME=%m\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS\n"},
	},
}

// TestReplace configures the member of a host that has its settings: only the state of the
// initial cluster and its order of members differ.
func TestReplace(t *testing.T) {
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			host := install("n2", layout.member)
			initial, existing := "n3=http://10.0.0.3:2380,n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380", "existing"
			s, err := observe(t.Context(), look(host), args{Member: memberOf("n2"), InitialCluster: &initial, State: &existing, Like: []string{"n1"}})
			if err != nil || s.Problem != "" || len(s.Edits) != 1 {
				t.Fatalf("got %+v, %v", s, err)
			}
			if e := s.Edits[0]; len(e.after) != len(e.before)+len("existing")-len("new") || strings.Count(e.after, "existing") != 1 || e.Attr.Mode != 0o640 {
				t.Errorf("got %s:\n%s", e.Path, e.after)
			}
			host.files[s.Edits[0].Path] = s.Edits[0].after
			if s, err := observe(t.Context(), look(host), args{Member: memberOf("n2"), InitialCluster: &initial, State: &existing}); err != nil || len(s.Edits) > 0 || s.Problem != "" {
				t.Errorf("after the change: got %+v, %v", s, err)
			}
		})
	}
}

// TestNewHost configures a host like the first readable member: all settings are those of
// that member, with name and addresses of the host.
func TestNewHost(t *testing.T) {
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			host, other := install("n4", layout.fresh), install("n3", layout.member)
			initial, existing := "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380,n4=http://10.0.0.4:2380", "existing"
			a := args{Member: memberOf("n4"), InitialCluster: &initial, State: &existing, Like: []string{"n1", "n3"}}
			s, err := observe(t.Context(), look(host, other), a)
			if err != nil || s.Problem != "" || s.Like != "n3" {
				t.Fatalf("got %+v, %v", s, err)
			}
			rewrites := footprint(t.Context(), look(host, other), a, state{}).Rewrites
			for _, e := range s.Edits {
				if host.files[e.Path] = e.after; !slices.Contains(rewrites, e.Path) {
					t.Errorf("a plan that cannot observe the task would take %s for unchanged: it expects %v", e.Path, rewrites)
				}
			}
			for p, text := range layout.member {
				want := strings.NewReplacer("@NODE@", "n4", "@IP@", "10.0.0.4", "@INITIAL@", initial).Replace(text)
				want = strings.ReplaceAll(strings.ReplaceAll(strings.ReplaceAll(want, "state new", "state existing"), "state: new", "state: existing"), "STATE=new", "STATE=existing")
				want = strings.ReplaceAll(want, `STATE="new"`, `STATE="existing"`)
				if host.files[p] != want {
					t.Errorf("%s:\ngot\n%s\nwant\n%s", p, host.files[p], want)
				}
			}
			if again, err := observe(t.Context(), look(host, other), a); err != nil || len(again.Edits) > 0 || again.Problem != "" {
				t.Errorf("after the change: got %+v, %v", again, err)
			}
		})
	}
}

// TestRefusal names the reason why a host cannot be configured.
func TestRefusal(t *testing.T) {
	initial := "n4=http://10.0.0.4:2380"
	s, err := observe(t.Context(), look(install("n4", nil), install("n1", nil)), args{Member: memberOf("n4"), InitialCluster: &initial, Like: []string{"n1", "n2"}})
	for _, part := range []string{"n4 has no member settings for etcd.service", "n1: etcd.service there does not configure a member either", "n2: host is unreachable"} {
		if err != nil || !strings.Contains(s.Problem, part) {
			t.Errorf("got %q, %v; want %q", s.Problem, err, part)
		}
	}
}

// TestMissingSettings gives a new host, which has settings of its own, the quota of a member.
func TestMissingSettings(t *testing.T) {
	files := maps.Clone(layouts["kubespray"].member)
	other := install("n1", files)
	files["/etc/etcd.env"] = strings.Replace(files["/etc/etcd.env"], "ETCD_QUOTA_BACKEND_BYTES=8589934592\n", "", 1)
	initial := "n1=http://10.0.0.1:2380,n4=http://10.0.0.4:2380"
	for name, want := range map[string]bool{"n4": true, "n3": false} {
		s, err := observe(t.Context(), look(install(name, files), other), args{Member: memberOf(name), InitialCluster: &initial, Like: []string{"n1"}})
		if err != nil || s.Problem != "" || len(s.Edits) != 1 || strings.Contains(s.Edits[0].after, "ETCD_QUOTA_BACKEND_BYTES=8589934592\n") != want {
			t.Errorf("%s: got %+v, %v; want the quota: %t", name, s, err, want)
		}
	}
}

func TestListenOn(t *testing.T) {
	for _, c := range []struct{ have, want, result string }{
		{"http://10.0.0.1:2379,http://127.0.0.1:2379", "http://10.0.0.1:2379", "http://10.0.0.1:2379,http://127.0.0.1:2379"},
		{"http://0.0.0.0:2379", "http://10.0.0.1:2379", "http://0.0.0.0:2379"},
		{"http://10.0.0.1:2379,http://127.0.0.1:2379", "http://10.0.0.2:2379", "http://10.0.0.2:2379,http://127.0.0.1:2379"},
		{"http://10.0.0.1:2379,http://127.0.0.1:2379", "http://0.0.0.0:2379", "http://0.0.0.0:2379"},
		{"http://10.0.0.1:2379", "https://10.0.0.1:2379", "https://10.0.0.1:2379"},
		{"http://10.0.0.1:2379,https://10.0.0.1:2379", "https://10.0.0.1:2379", "https://10.0.0.1:2379"},
		{"http://10.0.0.1:2379,http://127.0.0.1:2379", "https://10.0.0.1:2379", "https://10.0.0.1:2379"},
		{"https://10.0.0.1:2379,http://127.0.0.1:2379", "https://10.0.0.1:2379", "https://10.0.0.1:2379,http://127.0.0.1:2379"},
		{"http://0.0.0.0:2379,https://0.0.0.0:2379", "http://10.0.0.1:2379,https://10.0.0.1:2379", "http://0.0.0.0:2379,https://0.0.0.0:2379"},
		{"", "http://10.0.0.1:2379", "http://10.0.0.1:2379"},
		{"http://10.0.0.1:2379", "", "http://10.0.0.1:2379"},
	} {
		if got := listenOn(c.have, nextstart.SplitList(c.want)); got != c.result {
			t.Errorf("%s with %s: got %s, want %s", c.have, c.want, got, c.result)
		}
	}
}
