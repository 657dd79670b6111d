package etcdunit_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// unitHost is a host with these files, whose systemd has read none of them yet.
type unitHost struct{ host }

func (h unitHost) Unit(context.Context, string) (conn.Unit, error) {
	for _, dir := range []string{"/etc", "/usr/lib"} {
		if _, err := h.ReadFile(context.Background(), dir+"/systemd/system/etcd.service"); err == nil {
			return conn.Unit{LoadState: "loaded", FragmentPath: dir + "/systemd/system/etcd.service"}, nil
		}
	}
	return conn.Unit{}, conn.ErrNoUnit
}

const (
	dropin   = "/etc/systemd/system/etcd.service.d/20-member.conf"
	packaged = "/usr/lib/systemd/system/etcd.service"
	config   = "/etc/etcd/etcd.yml"
	rhel     = "[Service]\nEnvironmentFile=-/etc/etcd/etcd.conf\nUser=etcd\nExecStart=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd"
)

// TestEdits changes settings in the files of common installations. Each file of want is
// the file after the edits; all other files are unchanged.
func TestEdits(t *testing.T) {
	for name, c := range map[string]struct {
		files files
		set   string // "flag=value flag=value"; an empty value removes the flag
		want  files
	}{
		"environment file": {
			files{unit: "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n", "/etc/etcd.env": "# Quota\nETCD_QUOTA_BACKEND_BYTES=8589934592\nETCD_NAME=a\n\nETCD_INITIAL_CLUSTER_STATE=new\nOTHER=1"},
			"name=b initial-cluster-state=existing initial-cluster-token=t",
			files{"/etc/etcd.env": "# Quota\nETCD_QUOTA_BACKEND_BYTES=8589934592\nETCD_NAME=b\n\nETCD_INITIAL_CLUSTER_STATE=existing\nETCD_INITIAL_CLUSTER_TOKEN=t\nOTHER=1"},
		},
		"environment file with quotes and CRLF": {
			files{unit: "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n", "/etc/etcd.env": "export=1\r\n  ETCD_NAME = \"a\"\r\n# ETCD_NAME=c"},
			"name=b initial-cluster-token=t",
			files{"/etc/etcd.env": "export=1\r\n  ETCD_NAME = \"b\"\r\n  ETCD_INITIAL_CLUSTER_TOKEN = \"t\"\r\n# ETCD_NAME=c"},
		},
		"variables of a container whose image has the command": {
			files{unit: "[Service]\nExecStart=/usr/bin/podman run -e ETCD_NAME=a --env ETCD_DISCOVERY_SRV=x etcd:v3.5.9\n"},
			"discovery-srv= initial-cluster-token=t",
			files{unit: "[Service]\nExecStart=/usr/bin/podman run -e ETCD_NAME=a -e ETCD_INITIAL_CLUSTER_TOKEN=t etcd:v3.5.9\n"},
		},
		"a key of TLS outside its section": {
			files{unit: "[Service]\nExecStart=/usr/bin/etcd --config-file " + config + "\n", config: "client-cert-auth: true\nclient-transport-security:\n  cert-file: /a\n"},
			"client-cert-auth=true",
			files{config: "client-cert-auth: true\nclient-transport-security:\n  cert-file: /a\n  client-cert-auth: true\n"},
		},
		"missing newline at the end": {
			files{unit: "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd\n", "/etc/etcd.env": "ETCD_NAME='a'"},
			"name=b initial-cluster-token=t",
			files{"/etc/etcd.env": "ETCD_NAME='b'\nETCD_INITIAL_CLUSTER_TOKEN='t'"},
		},
		"discovery is removed": {
			files{unit: "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd --name a --discovery-srv example.com\n", "/etc/etcd.env": "ETCD_DISCOVERY_SRV_NAME=x\nETCD_DISCOVERY=\"y\""},
			"discovery-srv= discovery-srv-name= discovery=",
			files{unit: "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/usr/local/bin/etcd --name a\n", "/etc/etcd.env": ""},
		},
		"flags on continued lines": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd \\\n  --name a \\\n  # comment\n  --initial-cluster a=http://10.0.0.1:2380 \\\n  --initial-cluster-state new \\\n  --data-dir=/var/lib/etcd\nRestart=on-failure\n"},
			"name=b initial-cluster=b=http://10.0.0.2:2380,a=http://10.0.0.1:2380 initial-cluster-state=existing initial-cluster-token=t",
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd \\\n  --name b \\\n  # comment\n  --initial-cluster b=http://10.0.0.2:2380,a=http://10.0.0.1:2380 \\\n  --initial-cluster-state existing \\\n  --initial-cluster-token t \\\n  --data-dir=/var/lib/etcd\nRestart=on-failure\n"},
		},
		"flags with quotes": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --name=\"a\" \"--listen-peer-urls=http://10.0.0.1:2380\" --client-cert-auth"},
			"name=b listen-peer-urls=http://10.0.0.2:2380 initial-cluster-token=t client-cert-auth=false",
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --name=\"b\" \"--listen-peer-urls=http://10.0.0.2:2380\" \"--initial-cluster-token=t\" --client-cert-auth=false"},
		},
		"Environment= and a variable with flags": {
			files{unit: "[Service]\nEnvironment=\"ETCD_OPTS=--name a --initial-cluster-state new\"\nEnvironment=ETCD_LISTEN_PEER_URLS=http://10.0.0.1:2380 GOGC=50\nExecStart=/usr/local/bin/etcd $ETCD_OPTS\n"},
			"name=b initial-cluster-state=existing listen-peer-urls=http://10.0.0.2:2380",
			files{unit: "[Service]\nEnvironment=\"ETCD_OPTS=--name b --initial-cluster-state existing\"\nEnvironment=ETCD_LISTEN_PEER_URLS=http://10.0.0.2:2380 GOGC=50\nExecStart=/usr/local/bin/etcd $ETCD_OPTS\n"},
		},
		"RHEL with variables": {
			files{packaged: rhel + "\"\n", "/etc/etcd/etcd.conf": "#[Member]\nETCD_NAME=\"a\"\n#ETCD_WAL_DIR=\"\"\nETCD_LISTEN_PEER_URLS=\"http://10.0.0.1:2380\"\n"},
			"name=b listen-peer-urls=http://10.0.0.2:2380 initial-cluster-state=existing",
			files{"/etc/etcd/etcd.conf": "#[Member]\nETCD_NAME=\"b\"\n#ETCD_WAL_DIR=\"\"\nETCD_LISTEN_PEER_URLS=\"http://10.0.0.2:2380\"\nETCD_INITIAL_CLUSTER_STATE=\"existing\"\n"},
		},
		"RHEL with flags that refer to variables": {
			files{packaged: rhel + " --name=\\\"${ETCD_NAME}\\\" --data-dir=\\\"${ETCD_DATA_DIR}\\\"\"\n", "/etc/etcd/etcd.conf": "ETCD_NAME=a\nETCD_DATA_DIR=\"/var/lib/etcd/default.etcd\"\n"},
			"name=b",
			files{"/etc/etcd/etcd.conf": "ETCD_NAME=b\nETCD_DATA_DIR=\"/var/lib/etcd/default.etcd\"\n"},
		},
		"a flag that refers to another variable": {
			files{unit: "[Service]\nEnvironmentFile=/etc/node\nExecStart=/usr/local/bin/etcd --name ${NODE} --listen-peer-urls=http://${IP}:2380 --listen-client-urls=http://${IP}:2379\n", "/etc/node": "NODE=a\nIP=10.0.0.1\n"},
			"name=b listen-peer-urls=http://10.0.0.2:2380",
			files{
				unit:        "[Service]\nEnvironmentFile=/etc/node\nExecStart=/usr/local/bin/etcd --name ${NODE} --listen-peer-urls=http://10.0.0.2:2380 --listen-client-urls=http://${IP}:2379\n",
				"/etc/node": "NODE=b\nIP=10.0.0.1\n",
			},
		},
		"configuration file": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --config-file=" + config + "\n", config: "# The member\nname: a # its name\ninitial-cluster-state: 'new'\nquota-backend-bytes: 8589934592\nlisten-peer-urls: >-\n  http://10.0.0.1:2380\ndata-dir: /var/lib/etcd\n"},
			"name=7 initial-cluster-state=existing listen-peer-urls=http://10.0.0.2:2380 initial-cluster-token=t",
			files{config: "# The member\nname: \"7\" # its name\ninitial-cluster-state: 'existing'\ninitial-cluster-token: 't'\nquota-backend-bytes: 8589934592\nlisten-peer-urls: http://10.0.0.2:2380\ndata-dir: /var/lib/etcd\n"},
		},
		"sections of a configuration file": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --config-file=" + config + "\n", config: "name: a\nclient-transport-security:\n  cert-file: /a.pem\n  client-cert-auth: false\nlog-level: info"},
			"cert-file=/b.pem key-file=/b.key client-cert-auth=true peer-cert-file=/p.pem peer-key-file=/p.key initial-cluster-token=t",
			files{config: "name: a\ninitial-cluster-token: t\nclient-transport-security:\n  cert-file: /b.pem\n  key-file: /b.key\n  client-cert-auth: true\nlog-level: info\npeer-transport-security:\n  cert-file: /p.pem\n  key-file: /p.key\n"},
		},
		"configuration file in JSON": {
			files{unit: "[Service]\nExecStart=/usr/local/bin/etcd --config-file=" + config + "\n", config: "{\"name\": \"a\", \"initial-cluster-state\": \"new\"}"},
			"name=b initial-cluster-state=existing initial-cluster-token=t",
			files{config: "{\"name\": \"b\", \"initial-cluster-state\": \"existing\", \"initial-cluster-token\": \"t\"}"},
		},
		"container with an environment file": {
			files{unit: "[Service]\nExecStart=/usr/bin/docker run --name etcd --env-file=/etc/etcd.env -e ETCD_LISTEN_PEER_URLS=http://10.0.0.1:2380 quay.io/coreos/etcd:v3.5.16 etcd\n", "/etc/etcd.env": "ETCD_NAME=a\n"},
			"name=b listen-peer-urls=http://10.0.0.2:2380 initial-cluster-token=t",
			files{
				unit:            "[Service]\nExecStart=/usr/bin/docker run --name etcd --env-file=/etc/etcd.env -e ETCD_LISTEN_PEER_URLS=http://10.0.0.2:2380 -e ETCD_INITIAL_CLUSTER_TOKEN=t quay.io/coreos/etcd:v3.5.16 etcd\n",
				"/etc/etcd.env": "ETCD_NAME=b\n",
			},
		},
		"script that reads variables without quotes": {
			files{
				unit:                 "[Service]\nEnvironmentFile=/etc/etcd.env\nExecStart=/opt/etcd/start.sh\n",
				"/opt/etcd/start.sh": "#!/bin/bash\nwhile IFS= read -r l; do case $l in '' | '#'*) ;; *) export \"$l\" ;; esac; done </etc/etcd.env\nexec /usr/local/bin/etcd \"$@\"\n",
				"/etc/etcd.env":      "ETCD_NAME=a\n",
			},
			"name=b initial-cluster-token=t",
			files{"/etc/etcd.env": "ETCD_NAME=b\nETCD_INITIAL_CLUSTER_TOKEN=t\n"},
		},
		"start script": {
			files{unit: "[Service]\nExecStart=/opt/etcd/start.sh\n", "/opt/etcd/start.sh": "#!/bin/bash\nexport ETCD_NAME=a\nexec /usr/local/bin/etcd --initial-cluster-state new \"$@\"\n"},
			"name=b initial-cluster-state=existing",
			files{"/opt/etcd/start.sh": "#!/bin/bash\nexport ETCD_NAME=b\nexec /usr/local/bin/etcd --initial-cluster-state existing \"$@\"\n"},
		},
		"environment file of a package": {
			files{packaged: "[Service]\nEnvironment=ETCD_NAME=%H\nEnvironmentFile=-/etc/default/etcd\nExecStart=/usr/bin/etcd\n", "/etc/default/etcd": "# ETCD_NAME=\"host\"\n"},
			"name=b initial-cluster-token=t",
			files{"/etc/default/etcd": "# ETCD_NAME=\"host\"\nETCD_NAME=\"b\"\nETCD_INITIAL_CLUSTER_TOKEN=\"t\"\n"},
		},
		"variables in a packaged unit file": {
			files{packaged: "[Service]\nEnvironment=ETCD_NAME=a ETCD_DATA_DIR=/var/lib/etcd\nExecStart=/usr/bin/etcd\n"},
			"name=b",
			files{dropin: "[Service]\nEnvironment=ETCD_NAME=b\n"},
		},
		"flags in a packaged unit file": {
			files{packaged: "[Service]\nExecStart=/usr/bin/etcd --name a \\\n  --initial-cluster-state=new\n"},
			"name=b initial-cluster-state=existing",
			files{dropin: "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --name b \\\n  --initial-cluster-state=existing\n"},
		},
		"Container Linux": {
			files{
				packaged: "[Service]\nEnvironment=ETCD_NAME=%m\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS\n",
				dropin:   "[Service]\nExecStart=\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS \\\n  --name=\"a\" \\\n  --initial-cluster-state=\"new\"\n",
			},
			"name=b initial-cluster-state=existing initial-cluster-token=t",
			files{dropin: "[Service]\nExecStart=\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS \\\n  --name=\"b\" \\\n  --initial-cluster-state=\"existing\" \\\n  --initial-cluster-token=\"t\"\n"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			conf, err := etcdunit.ReadConfiguration(t.Context(), unitHost{host{files: c.files}}, "etcd.service", "20-member.conf")
			if err != nil || conf.Unclear() != "" {
				t.Fatal(err, conf.Unclear())
			}
			for set := range strings.FieldsSeq(c.set) {
				flag, value, _ := strings.Cut(set, "=")
				if value == "" {
					err = conf.Remove(t.Context(), flag)
				} else {
					err = conf.Set(t.Context(), flag, value)
				}
				if err != nil {
					t.Fatalf("%s: %v", set, err)
				}
			}
			got, err := conf.Files(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range got {
				want, edited := c.want[f.Path]
				if !edited {
					want = c.files[f.Path]
				}
				delete(c.want, f.Path)
				if f.After != want || f.Before != c.files[f.Path] {
					t.Errorf("%s:\n got %q\nwant %q", f.Path, f.After, want)
				}
			}
			for p := range c.want {
				t.Errorf("%s is not edited", p)
			}
		})
	}
}

// systemdHost is a host whose systemd has read the unit and expanded its specifiers.
type systemdHost struct{ unitHost }

func (h systemdHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{
		LoadState: "loaded", FragmentPath: unit, ExecStart: [][]string{{program, "--name=a"}}, Environment: []string{"ETCD_DATA_DIR=/var/lib/6.1.0"},
	}, nil
}

// TestSpecifiers edits a unit with a specifier that only systemd can expand.
func TestSpecifiers(t *testing.T) {
	text := "[Service]\nEnvironment=ETCD_DATA_DIR=/var/lib/%v\nExecStart=/usr/bin/etcd --name=a\n"
	conf, err := etcdunit.ReadConfiguration(t.Context(), systemdHost{unitHost{host{files: files{unit: text}}}}, "etcd.service", "20-member.conf")
	if err != nil {
		t.Fatal(err)
	}
	if dir, _ := conf.Value("data-dir"); dir != "/var/lib/6.1.0" {
		t.Errorf("before the edit: got %s", dir)
	}
	if err := conf.Set(t.Context(), "name", "b"); err != nil {
		t.Fatal(err)
	}
	got, err := conf.Files(t.Context())
	if want := strings.Replace(text, "=a", "=b", 1); err != nil || len(got) != 1 || got[0].After != want {
		t.Errorf("got %+v, %v; want %q", got, err, want)
	}
}

// TestUnsafeEdits refuses what cannot be determined or changed alone, with its place.
func TestUnsafeEdits(t *testing.T) {
	for name, c := range map[string]struct {
		files         files
		unclear, want string
	}{
		"a script of another language": {
			files{unit: "[Service]\nExecStart=/opt/etcd.py\n", "/opt/etcd.py": "#!/usr/bin/python3\nos.execv('etcd', ['--name', 'a'])\n"},
			"/opt/etcd.py is not a shell script", "",
		},
		"a flag in a script of a package": {
			files{packaged: "[Service]\nExecStart=/usr/lib/etcd/start\n", "/usr/lib/etcd/start": "#!/bin/sh\nexec /usr/bin/etcd --name a \"$@\"\n"},
			"", "--name=a in /usr/lib/etcd/start:2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			conf, err := etcdunit.ReadConfiguration(t.Context(), unitHost{host{files: c.files}}, "etcd.service", "20-member.conf")
			if err != nil {
				t.Fatal(err)
			}
			if why := conf.Unclear(); !strings.Contains(why, c.unclear) || why != "" && c.unclear == "" {
				t.Errorf("unclear: got %q, want %q", why, c.unclear)
			}
			if c.unclear != "" {
				return
			}
			if err := conf.Set(t.Context(), "name", "b"); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if got, err := conf.Files(t.Context()); err != nil || slices.ContainsFunc(got, func(f etcdunit.File) bool { return f.Before != f.After }) {
				t.Errorf("got %+v, %v; want no change", got, err)
			}
		})
	}
}
