package etcdunit_test

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// machine is a host with files and units. Every file belongs to its entry in owners, or to root.
type machine struct {
	host
	units  map[string]conn.Unit
	owners map[string]string
	etcd   string // the unit in whose cgroup etcd runs, as process 7 of the user kv; "" if none runs
}

func (m machine) Query(context.Context, conn.Command) (conn.Result, error) {
	if m.etcd == "" {
		return conn.Result{}, nil
	}
	return conn.Result{Stdout: []byte("complete\nprocess 7" + strings.Repeat(" 0", 20) + "\ncgroup /system.slice/" + m.etcd + "\ninode /proc/7 1 9 9 kv kv\nargv etcd\nenviron\n" +
		"variable ETCD_NAME=n1\nvariable ETCD_DATA_DIR=/d\nvariable ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380\nend\n")}, nil
}

func (m machine) Unit(_ context.Context, name string) (conn.Unit, error) {
	u, ok := m.units[name]
	if !ok {
		return conn.Unit{}, conn.ErrNoUnit
	}
	u.Name = name
	return u, nil
}

func (m machine) Stat(ctx context.Context, name string) (conn.Info, error) {
	if owner, ok := m.owners[name]; ok {
		return conn.Info{Path: name, Owner: owner, Group: owner}, nil
	}
	hasFiles := slices.ContainsFunc(slices.Collect(maps.Keys(m.files)), func(file string) bool { return strings.HasPrefix(file, name+"/") })
	if strings.HasPrefix("/etc/systemd/system/", name+"/") || hasFiles && name == "/etc/kubernetes" {
		return conn.Info{Path: name, Mode: fs.ModeDir}, nil
	}
	return m.host.Stat(ctx, name)
}

func (m machine) ReadDir(ctx context.Context, dir string) (infos []conn.Info, err error) {
	paths := slices.Concat(slices.Collect(maps.Keys(m.files)), slices.Collect(maps.Keys(m.owners)))
	for _, u := range m.units {
		paths = append(paths, u.FragmentPath)
	}
	var names []string
	for _, p := range paths {
		if below, ok := strings.CutPrefix(p, dir+"/"); ok {
			name, _, _ := strings.Cut(below, "/")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		info, err := m.Stat(ctx, path.Join(dir, name))
		if err != nil {
			info = conn.Info{Path: path.Join(dir, name)} // a folder, or a file that systemd has read before
		}
		infos = append(infos, info)
	}
	return infos, nil
}

const variable = "ETCD_NAME=n1\nETCD_INITIAL_ADVERTISE_PEER_URLS=\"http://10.0.0.1:2380\"\nETCD_INITIAL_CLUSTER_TOKEN=t\n"

func service(name string, argv ...string) conn.Unit {
	return conn.Unit{LoadState: "loaded", FragmentPath: "/etc/systemd/system/" + name, ExecStart: [][]string{argv}}
}

func with(u conn.Unit, change func(*conn.Unit)) conn.Unit {
	change(&u)
	return u
}

func running(u *conn.Unit) { u.ActiveState = "active" }

// coreos is Container Linux, whose unit is there whether it is used or not.
func coreos() conn.Unit {
	u := service("etcd-member.service", "/usr/lib/coreos/etcd-wrapper", "$ETCD_OPTS")
	u.FragmentPath = "/usr/lib/systemd/system/etcd-member.service"
	u.Environment = []string{"ETCD_IMAGE_TAG=v3.5.16", "ETCD_NAME=0123456789", "ETCD_DATA_DIR=/var/lib/etcd"}
	return u
}

func TestFindInstallation(t *testing.T) {
	peer := engine.MemberSpec{Name: "n1", PeerURLs: []string{"http://10.0.0.1:2380"}}
	flags := []string{"/usr/local/bin/etcd", "--name", "n1", "--data-dir", "/data/etcd", "--initial-advertise-peer-urls", "http://10.0.0.1:2380"}
	flagsFile := "[Service]\nExecStart=/usr/local/bin/etcd --name n1 --data-dir /data/etcd --initial-advertise-peer-urls http://10.0.0.1:2380\n"
	instance := service("etcd@.service", program, "--data-dir=/d", "--name=n1", "--initial-advertise-peer-urls=http://10.0.0.1:2380")
	withoutUnit := engine.Installation{Running: true, Layout: "other", DataDir: "/d", Member: peer}
	const k3s, rke2 = "/var/lib/rancher/k3s/server/db/etcd", "/var/lib/rancher/rke2/server/db/etcd"
	for name, c := range map[string]struct {
		m     machine
		named string
		want  engine.Installation
	}{
		"nothing": {},
		"no unit": {m: machine{etcd: "docker-1.scope", units: map[string]conn.Unit{"etcd-member.service": coreos()}}, want: withoutUnit},
		"started by cron": {
			m: machine{etcd: "cron.service", units: map[string]conn.Unit{"cron.service": with(service("cron.service", "/usr/sbin/cron"), running)}}, want: withoutUnit,
		},
		"only the process shows unit, settings and user": {
			m: machine{etcd: "kv.service", owners: map[string]string{"/d": "root"}, units: map[string]conn.Unit{
				"kv.service": with(service("kv.service", "/opt/kv"), func(u *conn.Unit) { u.ActiveState, u.MainPID = "active", 7 }),
			}},
			want: engine.Installation{Unit: "kv.service", Running: true, Layout: "other", DataDir: "/d", User: "kv", Group: "kv", Member: peer, Conflicts: []string{
				"etcd runs as the user kv, but /d belongs to root. The inventory has the user kv, because etcd must be able to write its data.",
			}},
		},
		"k3s with another datastore": {
			m:    machine{host: host{files: files{k3s + "/name": "n"}}, owners: map[string]string{"/var": "root", "/var/lib": "root", k3s: "root"}, units: map[string]conn.Unit{"etcd.service": instance}},
			want: engine.Installation{Unit: "etcd.service", Layout: "other", DataDir: "/d", Member: peer},
		},
		"a stopped RKE2": {
			m:    machine{host: host{files: files{rke2 + "/config": "name: n1\ninitial-advertise-peer-urls: http://10.0.0.1:2380\n"}}, owners: map[string]string{rke2: "root"}},
			want: engine.Installation{Manager: "rke2", Layout: "other", DataDir: rke2, User: "root", Group: "root", Member: peer},
		},
		"flags in the unit": {
			m: machine{
				host:   host{files: files{unit: flagsFile}},
				units:  map[string]conn.Unit{"etcd.service": with(service("etcd.service", flags...), running), "etcd-member.service": coreos()},
				owners: map[string]string{"/data/etcd": "root"},
			},
			want: engine.Installation{Unit: "etcd.service", Running: true, Layout: "other", DataDir: "/data/etcd", User: "root", Group: "root", Member: peer},
		},
		"Container Linux": {
			m: machine{
				host: host{files: files{"/etc/systemd/system/etcd-member.service.d/30-own.conf": "[Service]\nExecStart=\nExecStart=/usr/lib/coreos/etcd-wrapper --name=n1 --initial-advertise-peer-urls=http://10.0.0.1:2380\n"}},
				units: map[string]conn.Unit{"etcd-member.service": with(coreos(), func(u *conn.Unit) {
					u.ExecStart = [][]string{{"/usr/lib/coreos/etcd-wrapper", "--name=n1", "--initial-advertise-peer-urls=http://10.0.0.1:2380"}}
					u.DropInPaths = []string{"/etc/systemd/system/etcd-member.service.d/30-own.conf"}
				})},
				owners: map[string]string{"/var/lib/etcd": "etcd"},
			},
			want: engine.Installation{Unit: "etcd-member.service", Layout: "etcd-member", Dropin: "30-own.conf", DataDir: "/var/lib/etcd", User: "etcd", Group: "etcd", Member: peer},
		},
		"Container Linux, unused": {
			m:    machine{units: map[string]conn.Unit{"etcd-member.service": coreos()}},
			want: engine.Installation{Unit: "etcd-member.service", Layout: "etcd-member", DataDir: "/var/lib/etcd"},
		},
		"a file of variables": {
			m: machine{
				host: host{files: files{"/etc/etcd.env": variable + "ETCD_DATA_DIR=/var/lib/etcd\n"}},
				units: map[string]conn.Unit{"etcd.service": with(service("etcd.service", program), func(u *conn.Unit) {
					u.EnvironmentFiles = []string{"-/etc/default/none", "/etc/etcd.env"}
				})},
			},
			want: engine.Installation{Unit: "etcd.service", Layout: "debian", EnvFile: "/etc/etcd.env", DataDir: "/var/lib/etcd", Token: "t", Member: peer},
		},
		"a package without settings": {
			m: machine{units: map[string]conn.Unit{"etcd.service": with(service("etcd.service", program, "$DAEMON_ARGS"), func(u *conn.Unit) {
				u.Environment, u.EnvironmentFiles = []string{"ETCD_DATA_DIR=/var/lib/etcd/default", "ETCD_NAME=n1"}, []string{"-/etc/default/etcd"}
			})}},
			want: engine.Installation{Unit: "etcd.service", Layout: "debian", EnvFile: "/etc/default/etcd", DataDir: "/var/lib/etcd/default"},
		},
		"a relative data directory": {
			m: machine{
				host:  host{files: files{unit: "[Service]\nWorkingDirectory=/var/lib/etcd/\nExecStart=/usr/bin/etcd --initial-advertise-peer-urls=http://10.0.0.1:2380 --name n1\n"}},
				units: map[string]conn.Unit{"etcd.service": service("etcd.service", program, "--initial-advertise-peer-urls=http://10.0.0.1:2380", "--name", "n1")},
			},
			want: engine.Installation{Unit: "etcd.service", Layout: "other", DataDir: "/var/lib/etcd/n1.etcd", Member: peer},
		},
		"a configuration file": {
			m: machine{
				host: host{files: files{"/etc/etcd.yml": "name: n1\ndata-dir: /data\ninitial-advertise-peer-urls: http://10.0.0.1:2380\n" +
					"client-transport-security:\n  cert-file: /c\n  key-file: /k\n  trusted-ca-file: /ca\n  client-cert-auth: true\npeer-transport-security:\n  cert-file: /pc\n"}},
				units: map[string]conn.Unit{"etcd.service": service("etcd.service", program, "--config-file=/etc/etcd.yml")},
			},
			want: engine.Installation{Unit: "etcd.service", Layout: "other", DataDir: "/data", Member: engine.MemberSpec{
				Name: "n1", PeerURLs: peer.PeerURLs, ServerTLS: &engine.ServerTLS{CertFile: "/c", KeyFile: "/k", CAFile: "/ca", ClientCertAuth: true, PeerCertFile: "/pc"},
			}},
		},
		"a container": {
			m: machine{units: map[string]conn.Unit{"etcd.service": service("etcd.service", "/usr/bin/docker", "run", "--net=host", "-v", "/srv/etcd:/etcd-data", "quay.io/coreos/etcd:v3.5.9",
				"etcd", "--name=n1", "--data-dir=/etcd-data", "--initial-advertise-peer-urls=http://10.0.0.1:2380")}},
			want: engine.Installation{Unit: "etcd.service", Layout: "other", DataDir: "/srv/etcd", Member: peer},
		},
		"a container of another user, which is down and has lost its directory": {
			m: machine{units: map[string]conn.Unit{"etcd.service": service("etcd.service", "/usr/bin/docker", "run", "-u", "1234:99", "-v", "/srv/etcd:/d", "etcd:v3.5.9",
				"etcd", "--name=n1", "--data-dir=/d", "--initial-advertise-peer-urls=http://10.0.0.1:2380")}},
			want: engine.Installation{Unit: "etcd.service", Layout: "other", DataDir: "/srv/etcd", User: "1234", Group: "99", Member: peer},
		},
		"the enabled unit": {
			m: machine{units: map[string]conn.Unit{
				"etcd.service":  service("etcd.service", program, "--initial-advertise-peer-urls=http://old:2380"),
				"etcd3.service": with(service("etcd3.service", program, "--data-dir=/d", "--name=n1", "--initial-advertise-peer-urls=http://10.0.0.1:2380"), func(u *conn.Unit) { u.UnitFileState = "enabled" }),
			}},
			want: engine.Installation{Unit: "etcd3.service", Layout: "other", DataDir: "/d", Member: peer},
		},
		"the unit with settings": {
			m: machine{units: map[string]conn.Unit{
				"etcd.service":      service("etcd.service", program),
				"my-etcd.service":   service("my-etcd.service", program, "--data-dir=/d", "--name=n1", "--initial-advertise-peer-urls=http://10.0.0.1:2380"),
				"k3s-etcd.service":  service("k3s-etcd.service", program, "--initial-advertise-peer-urls=http://k3s:2380"),
				"etcd-copy.service": service("etcd-copy.service", "/usr/bin/etcdctl", "snapshot", "save"),
			}},
			want: engine.Installation{Unit: "my-etcd.service", Layout: "other", DataDir: "/d", Member: peer},
		},
		"an enabled instance": {
			m: machine{
				host:  host{files: files{"/etc/systemd/system/multi-user.target.wants/etcd@pg.service": ""}},
				units: map[string]conn.Unit{"etcd@pg.service": instance},
			},
			want: engine.Installation{Unit: "etcd@pg.service", Layout: "other", DataDir: "/d", Member: peer},
		},
		"an instance that was only started": {
			m: machine{
				host:   host{files: files{"/run/systemd/units/invocation:etcd@pg.service": ""}},
				owners: map[string]string{"/run/systemd/units": "root"},
				units:  map[string]conn.Unit{"etcd@pg.service": with(instance, running)},
			},
			want: engine.Installation{Unit: "etcd@pg.service", Running: true, Layout: "other", DataDir: "/d", Member: peer},
		},
		"only jobs": {
			m: machine{
				host: host{files: files{"/etc/systemd/system/etcd-defrag.timer": ""}},
				units: map[string]conn.Unit{
					"etcdplay-backup-pg.service": service("etcdplay-backup-pg.service", "/usr/local/bin/etcdplay", "run", "backup"),
					"etcd-defrag.service":        service("etcd-defrag.service", "/usr/bin/etcdctl", "defrag"),
				},
			},
		},
		"a masked unit": {
			m: machine{
				host:  host{files: files{packaged: "[Service]\nEnvironmentFile=/etc/default/etcd\nExecStart=/usr/bin/etcd\n", "/etc/default/etcd": variable + "ETCD_DATA_DIR=/data\n"}},
				units: map[string]conn.Unit{"etcd.service": {LoadState: "masked", UnitFileState: "masked", FragmentPath: "/dev/null"}},
			},
			want: engine.Installation{Unit: "etcd.service", Layout: "debian", EnvFile: "/etc/default/etcd", DataDir: "/data", Token: "t", Member: peer},
		},
		"a masked unit without settings": {
			m: machine{
				host:  host{files: files{packaged: "[Service]\nExecStart=/usr/bin/etcd\n"}},
				units: map[string]conn.Unit{"etcd.service": {LoadState: "masked", UnitFileState: "masked", FragmentPath: "/dev/null"}},
			},
		},
		"a masked unit that runs": {
			m: machine{
				host: host{files: files{packaged: "[Service]\nExecStart=/usr/bin/etcd --name=n1 --data-dir=/d --initial-advertise-peer-urls=http://10.0.0.1:2380\n"}},
				units: map[string]conn.Unit{
					"etcd.service":  {LoadState: "masked", UnitFileState: "masked", FragmentPath: "/dev/null", ActiveState: "active"},
					"etcd3.service": with(service("etcd3.service", program, "--initial-advertise-peer-urls=http://old:2380"), func(u *conn.Unit) { u.UnitFileState = "enabled" }),
				},
			},
			want: engine.Installation{Unit: "etcd.service", Running: true, Layout: "other", DataDir: "/d", Member: peer},
		},
		"the named unit": {
			m: machine{units: map[string]conn.Unit{
				"etcd.service": with(service("etcd.service", program, "--initial-advertise-peer-urls=http://old:2380"), running),
				"x.service":    service("x.service", program, "--data-dir=/d", "--name=n1", "--initial-advertise-peer-urls=http://10.0.0.1:2380"),
			}},
			named: "x.service",
			want:  engine.Installation{Unit: "x.service", Layout: "other", DataDir: "/d", Member: peer},
		},
		"kubeadm": {
			m: machine{host: host{files: files{"/etc/kubernetes/manifests/etcd.yaml": `apiVersion: v1
kind: Pod
spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd
    - --name=n1
    - --initial-advertise-peer-urls=http://10.0.0.1:2380
    volumeMounts:
    - {mountPath: /var/lib/etcd, name: etcd-data}
  volumes:
  - hostPath: {path: /data/etcd, type: DirectoryOrCreate}
    name: etcd-data
`}}},
			want: engine.Installation{Manager: "kubeadm", Unit: engine.StaticPod, Running: true, Layout: "other", DataDir: "/data/etcd", Member: peer},
		},
		"k3s": {
			m: machine{
				host:   host{files: files{"/var/lib/rancher/k3s/server/db/etcd/config": "name: n1\ninitial-advertise-peer-urls: http://10.0.0.1:2380\n"}},
				owners: map[string]string{"/var/lib/rancher/k3s/server/db/etcd": "root"},
				units:  map[string]conn.Unit{"k3s.service": with(service("k3s.service", "/usr/local/bin/k3s", "server"), running)},
			},
			want: engine.Installation{Manager: "k3s", Running: true, Layout: "other", DataDir: "/var/lib/rancher/k3s/server/db/etcd", User: "root", Group: "root", Member: peer},
		},
		"RKE2": {
			m: machine{host: host{files: files{
				"/var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml": "kind: Pod\n",
				"/var/lib/rancher/rke2/server/db/etcd/config":         "name: n1\ninitial-advertise-peer-urls: http://10.0.0.1:2380\n",
			}}},
			want: engine.Installation{Manager: "rke2", Running: true, Layout: "other", DataDir: "/var/lib/rancher/rke2/server/db/etcd", Member: peer},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := etcdunit.FindInstallation(t.Context(), conn.Remember(c.m), c.named)
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(c.want, got); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

func TestFindInstallationOfTwoInstances(t *testing.T) {
	const wants = "/etc/systemd/system/multi-user.target.wants/"
	instance := service("etcd@.service", "/usr/bin/etcd", "--initial-advertise-peer-urls=http://10.0.0.1:2380")
	m := machine{
		files: files{wants + "etcd@a.service": "", wants + "etcd@b.service": ""},
		units: map[string]conn.Unit{"etcd@a.service": instance, "etcd@b.service": instance},
	}
	if got, err := etcdunit.FindInstallation(t.Context(), conn.Remember(m), ""); err == nil || !strings.Contains(err.Error(), "both etcd@a.service and etcd@b.service") {
		t.Errorf("got %+v, %v", got, err)
	}
}
