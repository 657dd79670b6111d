package flags_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/flags"
)

// someEtcd returns the path of a program called etcd that exists, does nothing and shows no
// version.
func someEtcd(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "etcd")
	if err := os.Symlink("/bin/true", program); err != nil {
		t.Fatal(err)
	}
	return program
}

func TestSettings(t *testing.T) {
	program := someEtcd(t)
	const file = "/etc/default/etcd"
	for name, c := range map[string]struct {
		layout  string // etcd-member if empty
		env     string // of the file of variables
		flags   []string
		files   map[string]string
		problem string // "" for none
		config  string
	}{
		"as the inventory says": {env: "ETCD_DATA_DIR=/var/lib/etcd/"},
		"data elsewhere": {
			env:     "ETCD_INITIAL_CLUSTER=a=http://a:2380\nETCD_DATA_DIR = /data\n",
			problem: "the data directory of etcd is /data (ETCD_DATA_DIR=/data in " + file + `:2), but the inventory has data_dir = "/var/lib/etcd", read from host-a`,
		},
		"a host without a member": {env: "ETCD_NAME=a\nETCD_DATA_DIR=/never/made\nETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379\n"},
		"its flags":               {flags: []string{"--data-dir=/never/made"}},
		"but data of one":         {env: "ETCD_DATA_DIR=/data\n", files: map[string]string{"/data/member": ""}, problem: "the data directory of etcd is /data (ETCD_DATA_DIR=/data in " + file + ":1)"},
		"etcd's own default": {
			env: "ETCD_NAME=a\n", files: map[string]string{"/a.etcd/member": ""},
			problem: `the data directory of etcd is /a.etcd (the default, because it is not set), but the inventory has data_dir = "/var/lib/etcd"`,
		},
		"a log outside":                 {env: "ETCD_WAL_DIR=/wal\n", problem: "etcd keeps its WAL outside the data directory (ETCD_WAL_DIR=/wal in " + file + ":1)"},
		"a forced new cluster":          {env: "ETCD_FORCE_NEW_CLUSTER=1\n", problem: "would force a new cluster (ETCD_FORCE_NEW_CLUSTER=1 in " + file + ":1)"},
		"Debian's own directory":        {layout: "debian", env: "ETCD_DATA_DIR=/never/made\n"},
		"Debian's, with data":           {layout: "debian", env: "ETCD_DATA_DIR=/data\n", files: map[string]string{"/data/member": ""}, problem: "the data directory of etcd is /data"},
		"Debian's, by a flag":           {layout: "debian", flags: []string{"--data-dir=/never/made", "--initial-cluster=a=http://a:2380"}, problem: "the data directory of etcd is /never/made"},
		"a configuration file":          {flags: []string{"--config-file=/c"}, files: map[string]string{"/c": "wal-dir: /wal\n"}, problem: "(wal-dir=/wal in /c:1)", config: "--config-file=/c"},
		"one in the file to be written": {layout: "debian", env: "ETCD_CONFIG_FILE=/c\n", files: map[string]string{"/c": "name: a\n"}},
		"one that is not there":         {flags: []string{"--config-file=/never"}, problem: "cannot be determined: the configuration file /never does not exist"},
	} {
		t.Run(name, func(t *testing.T) {
			here, err := local.Dial("localhost")
			if err != nil {
				t.Fatal(err)
			}
			files := map[string]string{file: c.env}
			maps.Copy(files, c.files)
			u := conn.Unit{LoadState: "loaded", ExecStart: [][]string{append([]string{program}, c.flags...)}, EnvironmentFiles: []string{file}}
			l := engine.Look{Host: host{here, u, files}, Cluster: engine.Cluster{Unit: "etcd.service", DataDir: "/var/lib/etcd", Layout: c.layout, EnvFile: file, ReadFrom: map[string]string{"data_dir": "host-a"}}}
			typ := flags.Settings()
			args := enginetest.Args(typ, map[string]cty.Value{})
			st, err := typ.Observe(t.Context(), l, args)
			if err != nil {
				t.Fatal(err)
			}
			r := typ.Report(args, st)
			var problems []string
			for it := r.GetAttr("problems").ElementIterator(); it.Next(); {
				_, v := it.Element()
				problems = append(problems, v.AsString())
			}
			if got := strings.Join(problems, "; "); !strings.Contains(got, c.problem) || len(problems) > 0 && c.problem == "" {
				t.Errorf("got problems %q, want %q", got, c.problem)
			}
			if got := r.GetAttr("config_file").AsString(); got != c.config {
				t.Errorf("got configuration file %q, want %q", got, c.config)
			}
		})
	}
}

// TestHostsThatCannotRun has units that cannot run a member, whatever its settings are.
func TestHostsThatCannotRun(t *testing.T) {
	const file = "/etc/systemd/system/etcd.service"
	program := someEtcd(t)
	here, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		argv     []string
		unit     string // lines of its section [Service]
		files    map[string]string
		user     string // of the inventory
		movesLog bool
		problems []string
		results  map[string]string // "true" for a bool
	}{
		"a member": {
			argv: []string{program}, results: map[string]string{"program": program, "user": "root", "mounted": "false", "manager": "", "version": ""},
		},
		"no such program": {
			argv: []string{"/opt/etcd/etcd"}, unit: "ExecStart=/opt/etcd/etcd",
			problems: []string{"the binary /opt/etcd/etcd does not exist (" + file + ":2)"},
		},
		"a shell without etcd": {
			argv: []string{"/bin/bash", "-c", "GOMAXPROCS=2 /opt/etcd/etcd"}, unit: "ExecStart=/bin/bash -c \\\n\\\n  \"GOMAXPROCS=2 /opt/etcd/etcd\"",
			problems: []string{"the binary /opt/etcd/etcd does not exist (" + file + ":4)"},
		},
		"a name that is in no directory of programs": {
			argv: []string{"/bin/sh", "-c", "etcd-of-nobody --name=a"}, problems: []string{"the binary etcd-of-nobody does not exist (ExecStart= of the unit)"},
		},
		"a relative path in a shell": {argv: []string{"/bin/sh", "-c", "cd /opt/etcd && ./etcd --name=a"}},
		"a container": {
			argv: []string{"/no/bin/docker", "run", "quay.io/coreos/etcd:v3.5.16", "/usr/local/bin/etcd"}, unit: "ExecStart=/no/bin/docker run quay.io/coreos/etcd:v3.5.16",
			problems: []string{"the binary /no/bin/docker does not exist (" + file + ":2)"},
		},
		"another program": {
			argv: []string{"/bin/true", "-g"}, unit: "ExecStart=/bin/true -g", problems: []string{"the unit does not run etcd, but /bin/true (" + file + ":2)"},
		},
		"a command that ends": {
			argv: []string{program, "--version"}, unit: "Type=oneshot\nExecStart=etcd", problems: []string{"the unit runs a one-shot command, not etcd (Type=oneshot in " + file + ":2)"},
		},
		"no such user": {
			argv: []string{program}, unit: "User=etcd\nUser=nobody-at-all", problems: []string{"the user nobody-at-all does not exist (User=nobody-at-all in " + file + ":3)"},
		},
		"no such owner of the data": {
			argv: []string{program}, user: "nobody-at-all", problems: []string{"the user nobody-at-all does not exist, but the inventory sets it as the owner of the data directory"},
		},
		"another user": {
			argv: []string{program}, unit: "User=nobody", user: "root", results: map[string]string{"user": "nobody"},
			problems: []string{"etcd runs as nobody (User=nobody in " + file + ":2), but according to the inventory, its data belongs to the user root"},
		},
		"the same user by number": {argv: []string{program}, unit: "User=65534", user: "nobody", results: map[string]string{"user": "65534"}},
		"a log that is moved":     {argv: []string{program, "--wal-dir=/wal"}, movesLog: true, results: map[string]string{"wal_dir": "/wal"}},
		"a mount point":           {argv: []string{program, "--data-dir=/proc"}, results: map[string]string{"mounted": "true"}},
		"a static pod": {
			argv: []string{program}, files: map[string]string{"/etc/kubernetes/manifests/etcd.yaml": ""}, results: map[string]string{"manager": "kubeadm"},
			problems: []string{"kubeadm runs etcd (/etc/kubernetes/manifests/etcd.yaml)", `unit = "etcd.static-pod"`},
		},
		"k3s": {
			argv: []string{program}, files: map[string]string{"/var/lib/rancher/k3s/server/db/etcd": ""}, results: map[string]string{"manager": "k3s"},
			problems: []string{"kubectl delete node", "/var/lib/rancher/k3s/server/db"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{file: "[Service]\n" + c.unit + "\n"}
			maps.Copy(files, c.files)
			u := conn.Unit{LoadState: "loaded", FragmentPath: file, ExecStart: [][]string{c.argv}}
			dir := "/var/lib/etcd"
			if c.results["mounted"] == "true" {
				dir = "/proc"
			}
			l := engine.Look{Host: host{here, u, files}, Cluster: engine.Cluster{Unit: "etcd.service", DataDir: dir, User: c.user}}
			typ := flags.Settings()
			args := enginetest.Args(typ, map[string]cty.Value{"moves_log": cty.BoolVal(c.movesLog)})
			st, err := typ.Observe(t.Context(), l, args)
			if err != nil {
				t.Fatal(err)
			}
			r := typ.Report(args, st)
			text := ""
			for it := r.GetAttr("problems").ElementIterator(); it.Next(); {
				_, v := it.Element()
				text += v.AsString() + "\n"
			}
			for _, want := range c.problems {
				if !strings.Contains(text, want) {
					t.Errorf("got problems %q, want %q", text, want)
				}
			}
			if text != "" && c.problems == nil {
				t.Errorf("got problems %q, want none", text)
			}
			for name, want := range c.results {
				if got, err := convert.Convert(r.GetAttr(name), cty.String); err != nil || got.AsString() != want {
					t.Errorf("%s: got %#v, want %q", name, r.GetAttr(name), want)
				}
			}
		})
	}
}

// TestMaskedUnit reads the settings of a unit that systemctl has masked: systemd shows none, but
// they take effect as soon as a playbook unmasks it.
func TestMaskedUnit(t *testing.T) {
	here, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	l := engine.Look{
		Host: host{here, conn.Unit{LoadState: "masked", FragmentPath: "/dev/null"}, map[string]string{
			"/usr/lib/systemd/system/etcd.service": "[Service]\nEnvironmentFile=-/etc/default/etcd\nExecStart=" + someEtcd(t) + "\n",
			"/etc/default/etcd":                    "ETCD_INITIAL_CLUSTER=a=http://a:2380\nETCD_DATA_DIR=/data\nETCD_WAL_DIR=/wal\n",
		}},
		Cluster: engine.Cluster{Unit: "etcd.service", DataDir: "/data"},
	}
	typ := flags.Settings()
	args := enginetest.Args(typ, map[string]cty.Value{"moves_log": cty.True})
	st, err := typ.Observe(t.Context(), l, args)
	if err != nil {
		t.Fatal(err)
	}
	if r := typ.Report(args, st); r.GetAttr("wal_dir").AsString() != "/wal" || r.GetAttr("data_dir").AsString() != "/data" || r.GetAttr("problems").LengthInt() > 0 {
		t.Errorf("got %#v", r)
	}
}

func TestSettingsValues(t *testing.T) {
	here, err := local.Dial("localhost")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"/env": "ETCD_NAME=a\nETCD_IMAGE_TAG=v3.5.0\n", "/c": "name: b\n"}
	text, none := cty.StringVal, cty.NullVal(cty.Map(cty.String))
	merged := cty.MapVal(map[string]cty.Value{"name": text("a"), "auto-tls": text("true")})
	visible := map[string]cty.Value{"values": cty.True, "sensitive": cty.False}
	for name, c := range map[string]struct {
		flag string
		args map[string]cty.Value
		want cty.Value
	}{
		"not asked for":        {"--auto-tls", map[string]cty.Value{}, none},
		"sensitive by default": {"--auto-tls", map[string]cty.Value{"values": cty.True}, merged.Mark(engine.Sensitive)},
		"flags and variables":  {"--auto-tls", visible, merged},
		"a configuration file": {"--config-file=/c", visible, cty.MapVal(map[string]cty.Value{"name": text("b"), "config-file": text("/c")})},
		"not determined":       {"--config-file=/never", visible, none},
	} {
		u := conn.Unit{LoadState: "loaded", ExecStart: [][]string{{someEtcd(t), c.flag}}, EnvironmentFiles: []string{"/env"}}
		l := engine.Look{Host: host{here, u, files}, Cluster: engine.Cluster{Unit: "etcd.service", DataDir: "/never/made"}}
		typ := flags.Settings()
		args := enginetest.Args(typ, c.args)
		st, err := typ.Observe(t.Context(), l, args)
		if err != nil {
			t.Fatal(err)
		}
		r := typ.Report(args, st)
		if got := r.GetAttr("values"); !got.RawEquals(c.want) {
			t.Errorf("%s: got %#v, want %#v", name, got, c.want)
		}
		if got := r.GetAttr("running_values"); !got.RawEquals(none) {
			t.Errorf("%s: got %#v without a process, want null", name, got)
		}
	}
}
