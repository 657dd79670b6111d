package etcdunit_test

import (
	"context"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// files is a host that has these and nothing else.
type files map[string]string

func (f files) Name() string { return "host" }

func (f files) ReadFile(_ context.Context, path string) ([]byte, error) {
	text, ok := f[path]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return []byte(text), nil
}

func (f files) Stat(_ context.Context, path string) (conn.Info, error) {
	if _, ok := f[path+"/"]; ok {
		return conn.Info{Path: path, Mode: fs.ModeDir | 0o755}, nil
	}
	text, ok := f[path]
	if !ok {
		return conn.Info{}, fs.ErrNotExist
	}
	return conn.Info{Path: path, Mode: 0o755, Size: int64(len(text))}, nil
}

func (f files) ReadDir(_ context.Context, dir string) (infos []conn.Info, err error) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if path.Dir(name) == dir {
			infos = append(infos, conn.Info{Path: name})
		}
	}
	return infos, nil
}

// host is files as a conn.Reader: the rest of one is not asked for.
type host struct {
	conn.Reader
	files
}

func (h host) Name() string { return h.files.Name() }

// Query fails as a program does that is not installed.
func (h host) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{ExitCode: 127, Stderr: []byte("not found")}, nil
}

func (h host) ReadFile(ctx context.Context, path string) ([]byte, error) {
	return h.files.ReadFile(ctx, path)
}

func (h host) Stat(ctx context.Context, path string) (conn.Info, error) {
	return h.files.Stat(ctx, path)
}

func (h host) ReadDir(ctx context.Context, dir string) ([]conn.Info, error) {
	return h.files.ReadDir(ctx, dir)
}

const (
	program = "/usr/bin/etcd"
	wrapper = "/usr/local/bin/start-etcd"
	unit    = "/etc/systemd/system/etcd.service"
	envFile = "/etc/default/etcd"
)

// layout is a unit and the files that its start depends on.
type layout struct {
	exec  []string // ExecStart=
	env   []string // Environment=
	files files
}

func (l layout) read(t *testing.T) etcdunit.Start {
	t.Helper()
	if l.exec == nil {
		l.exec = []string{program}
	}
	u := conn.Unit{
		LoadState: "loaded", FragmentPath: unit, DropInPaths: []string{unit + ".d/10.conf"},
		ExecStart: [][]string{l.exec}, Environment: l.env, EnvironmentFiles: []string{envFile, "-/etc/etcd.d/*.env"},
	}
	s, err := etcdunit.Read(t.Context(), host{files: l.files}, u)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestPlaces finds one setting in each kind of place that it can stand in.
func TestPlaces(t *testing.T) {
	for name, c := range map[string]struct {
		layout
		want string // of ForcesNewCluster; "" for nothing
		why  string // part of why it cannot be told
	}{
		"nowhere": {layout: layout{files: files{envFile: "ETCD_NAME=a\n"}}},
		"Environment=": {
			layout{env: []string{"ETCD_FORCE_NEW_CLUSTER=true"}, files: files{unit: "[Service]\nEnvironment=ETCD_FORCE_NEW_CLUSTER=true\n"}},
			"ETCD_FORCE_NEW_CLUSTER=true in " + unit + ":2", "",
		},
		"a file of variables": {
			layout{files: files{envFile: "# force\nETCD_FORCE_NEW_CLUSTER=true\n"}},
			"ETCD_FORCE_NEW_CLUSTER=true in " + envFile + ":2", "",
		},
		"a file of variables, with blanks": {
			layout{files: files{envFile: "\n  ETCD_FORCE_NEW_CLUSTER = \"true\"  \n"}},
			"ETCD_FORCE_NEW_CLUSTER=true in " + envFile + ":2", "",
		},
		"one of several files": {
			layout{files: files{"/etc/etcd.d/1.env": "ETCD_NAME=a\n", "/etc/etcd.d/2.env": "ETCD_FORCE_NEW_CLUSTER=true\n", "/etc/etcd.d/3.bak": "ETCD_FORCE_NEW_CLUSTER=false\n"}},
			"ETCD_FORCE_NEW_CLUSTER=true in /etc/etcd.d/2.env:1", "",
		},
		"a file of variables wins": {
			layout: layout{env: []string{"ETCD_FORCE_NEW_CLUSTER=true"}, files: files{envFile: "ETCD_FORCE_NEW_CLUSTER=false\n"}},
		},
		"an empty variable": {layout: layout{files: files{envFile: "ETCD_FORCE_NEW_CLUSTER=\n"}}},
		"neither true nor false": {
			layout{files: files{envFile: "ETCD_FORCE_NEW_CLUSTER=maybe\n"}},
			"ETCD_FORCE_NEW_CLUSTER=maybe in " + envFile + ":1", "",
		},
		"a flag": {
			layout{exec: []string{program, "--force-new-cluster"}, files: files{unit: "[Service]\nExecStart=/usr/bin/etcd --force-new-cluster\n"}},
			"--force-new-cluster=true in " + unit + ":2", "",
		},
		"a flag that is false": {layout: layout{exec: []string{program, "-force-new-cluster=false"}}},
		"$ETCD_OPTS of a file": {
			layout{exec: []string{program, "$ETCD_OPTS"}, files: files{envFile: "ETCD_OPTS=\"--name a --force-new-cluster\"\n"}},
			"--force-new-cluster=true in " + envFile + ":1", "",
		},
		"$ETCD_OPTS that is not passed on": {layout: layout{files: files{envFile: "ETCD_OPTS=--force-new-cluster\n"}}},
		"sh -c": {
			layout{
				exec:  []string{"/bin/sh", "-c", "exec /usr/bin/etcd --name a $MORE"},
				files: files{envFile: "MORE=--force-new-cluster\n"},
			},
			"--force-new-cluster=true in " + envFile + ":1", "",
		},
		"bash -c with a variable": {
			layout{
				exec:  []string{"/bin/bash", "-ec", "ulimit -n 65536; ETCD_FORCE_NEW_CLUSTER=1 /usr/bin/etcd; rm -f /run/pid"},
				files: files{unit: "[Service]\nExecStart=/bin/bash -ec \"ETCD_FORCE_NEW_CLUSTER=1 /usr/bin/etcd\"\n"},
			},
			"ETCD_FORCE_NEW_CLUSTER=1 in " + unit + ":2", "",
		},
		"env": {
			layout{exec: []string{"/usr/bin/env", "ETCD_FORCE_NEW_CLUSTER=1", program}},
			"ETCD_FORCE_NEW_CLUSTER=1", "",
		},
		"a script that sets it": {
			layout{exec: []string{wrapper}, files: files{wrapper: "#!/bin/sh\nexport ETCD_FORCE_NEW_CLUSTER=true\nexec /usr/bin/etcd\n"}},
			"ETCD_FORCE_NEW_CLUSTER=true in " + wrapper + ":2", "",
		},
		"a script that passes it": {
			layout{exec: []string{wrapper}, files: files{wrapper: "#!/bin/bash\nset -- --force-new-cluster \"$@\"\nexec /usr/bin/etcd \"$@\"\n"}},
			"--force-new-cluster=true in " + wrapper + ":2", "",
		},
		"a script that reads a file": {
			layout{exec: []string{wrapper}, files: files{
				wrapper: "#!/bin/sh\nset -a\n. /etc/etcd.conf\nexec /usr/bin/etcd\n", "/etc/etcd.conf": "ETCD_FORCE_NEW_CLUSTER=true\n",
			}},
			"ETCD_FORCE_NEW_CLUSTER=true", "",
		},
		"a script that takes it away": {
			layout: layout{exec: []string{wrapper}, files: files{
				wrapper: "#!/bin/sh\nmkdir -p /var/lib/etcd\nunset ETCD_FORCE_NEW_CLUSTER\nexec /usr/bin/etcd\n", envFile: "ETCD_FORCE_NEW_CLUSTER=true\n",
			}},
		},
		"a script that does so after a failure": {
			layout{exec: []string{wrapper}, files: files{
				wrapper: "#!/bin/sh\nping -c 1 other || set -- --force-new-cluster\nexec /usr/bin/etcd \"$@\"\n",
			}},
			"", wrapper + " forces a new cluster if a command that it runs fails",
		},
		"a script that speaks of it": {
			layout: layout{exec: []string{wrapper}, files: files{wrapper: "#!/bin/sh\n# Never --force-new-cluster here.\nexec /usr/bin/etcd\n"}},
		},
		"a script with printed arguments": {
			layout{exec: []string{wrapper}, files: files{wrapper: "#!/bin/sh\nexec /usr/bin/etcd $(etcd-flags)\n"}},
			"", "depend on the output of a command, in " + wrapper,
		},
		"a script with a printed name": {
			layout: layout{exec: []string{wrapper}, files: files{wrapper: "#!/bin/sh\nexec /usr/bin/etcd --name $(hostname)\n"}},
		},
		"a script of another language": {
			layout{exec: []string{wrapper}, files: files{wrapper: "#!/usr/bin/python3\nos.execv('etcd', ['--force-new-cluster'])\n"}},
			"", "is not a shell script",
		},
		"a container": {
			layout{exec: []string{wrapper}, files: files{
				wrapper: "#!/bin/sh\nexec docker run --rm --name etcd -v /var/lib/etcd:/var/lib/etcd quay.io/coreos/etcd:v3.5.16 etcd \"$@\" --force-new-cluster\n",
			}},
			"--force-new-cluster=true in " + wrapper + ":2", "",
		},
		"a configuration file": {
			layout{exec: []string{program, "--config-file=/etc/etcd.yml"}, files: files{"/etc/etcd.yml": "name: a\nforce-new-cluster: true\n"}},
			"force-new-cluster=true in /etc/etcd.yml:2", "",
		},
		"a configuration file by a variable": {
			layout{files: files{envFile: "ETCD_CONFIG_FILE=/etc/etcd.yml\n", "/etc/etcd.yml": "{\"force-new-cluster\": true}"}},
			"force-new-cluster=true in /etc/etcd.yml:1", "",
		},
		"beside a configuration file": {
			layout: layout{exec: []string{program, "--config-file", "/etc/etcd.yml"}, files: files{envFile: "ETCD_FORCE_NEW_CLUSTER=true\n", "/etc/etcd.yml": "name: a\n"}},
		},
		"a configuration file that is missing": {
			layout{exec: []string{program, "--config-file=/etc/etcd.yml"}, files: files{unit: "ExecStart=/usr/bin/etcd --config-file=/etc/etcd.yml\n"}},
			"", "the configuration file /etc/etcd.yml does not exist (--config-file=/etc/etcd.yml in " + unit + ":1)",
		},
		"a configuration file that is damaged": {
			layout{exec: []string{program, "--config-file=/etc/etcd.yml"}, files: files{"/etc/etcd.yml": "name: [\n"}},
			"", "the configuration file /etc/etcd.yml",
		},
	} {
		t.Run(name, func(t *testing.T) {
			by, why := c.read(t).ForcesNewCluster()
			if by != c.want || !strings.Contains(why, c.why) || why != "" && c.why == "" {
				t.Errorf("got %q, why %q; want %q, why %q", by, why, c.want, c.why)
			}
		})
	}
}

// TestContainerLinux reads the start of its unit: a wrapper that gives etcd a
// directory of the host under another name in a container.
func TestContainerLinux(t *testing.T) {
	s := layout{
		exec: []string{wrapper, "$ETCD_OPTS", "--name=a", "--election-timeout=5000"},
		env:  []string{"ETCD_DATA_DIR=/data/etcd", "ETCD_NAME=machine", "ETCD_IMAGE_TAG=v3.5.16"},
		files: files{
			unit: "[Service]\nEnvironment=\"ETCD_DATA_DIR=/data/etcd\"\n",
			wrapper: `#!/usr/bin/bash -e
if [[ ! -d "${ETCD_DATA_DIR}" ]]; then mkdir --parents "${ETCD_DATA_DIR}"; fi
[[ "$*" =~ --name ]] && unset ETCD_NAME
host_dir="${ETCD_DATA_DIR}"
ETCD_DATA_DIR=/var/lib/etcd
exec /usr/bin/rkt run --volume data,kind=host,source="${host_dir}" --inherit-env docker://quay.io/coreos/etcd:v3.5.16 --user=$(id -u etcd) -- "$@"
`,
		},
	}.read(t)
	if set, why := s.Setting("data-dir"); why != "" || set.String() != "ETCD_DATA_DIR=/data/etcd in "+unit+":2" {
		t.Errorf("data-dir: got %q, why %q", set, why)
	}
	if _, there := s.Env["ETCD_NAME"]; there || s.Env["ETCD_DATA_DIR"] != "/var/lib/etcd" {
		t.Errorf("the variables are %q", s.Env)
	}
	if len(s.Args) != 2 || s.ElectionTimeout() != 5*time.Second {
		t.Errorf("got arguments %q, election timeout %s", s.Args, s.ElectionTimeout())
	}
	if version, source, err := s.Version(t.Context(), host{}, nil); version != "3.5.16" || err != nil {
		t.Errorf("got version %q of %q, %v", version, source, err)
	}
}

// TestDirectories tells where data and log are on the host.
func TestDirectories(t *testing.T) {
	docker := []string{"/usr/bin/docker", "run", "--rm", "-v", "/srv/etcd:/etcd-data:z", "quay.io/coreos/etcd:v3.5.16", "/usr/local/bin/etcd"}
	for name, c := range map[string]struct {
		layout
		data, log string
	}{
		"by variables":      {layout{files: files{envFile: "ETCD_DATA_DIR=/data\nETCD_WAL_DIR=/wal\n"}}, "/data", "/wal"},
		"by flags":          {layout{exec: []string{program, "--data-dir", "/data", "--wal-dir=/wal"}}, "/data", "/wal"},
		"its usual place":   {layout{exec: []string{program, "--data-dir=/data", "--wal-dir=/data/member/wal"}}, "/data", ""},
		"by $ETCD_OPTS":     {layout{exec: []string{program, "$ETCD_OPTS"}, files: files{envFile: "ETCD_OPTS=--wal-dir=/wal\n"}}, "", "/wal"},
		"by a shell's line": {layout{exec: []string{"/bin/sh", "-c", "cd /; etcd --wal-dir=/wal --data-dir=$D"}, env: []string{"D=/data"}}, "/data", "/wal"},
		"by a configuration file": {
			layout{exec: []string{program, "--config-file=/c"}, files: files{"/c": "data-dir: /data\nwal-dir: /wal\n"}}, "/data", "/wal",
		},
		"on a volume":     {layout{exec: append(docker[:len(docker):len(docker)], "--data-dir=/etcd-data/m")}, "/srv/etcd/m", ""},
		"on no volume":    {layout{exec: append(docker[:len(docker):len(docker)], "--data-dir=/other")}, "", ""},
		"no setting does": {layout: layout{}},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.read(t)
			data, why := s.Setting("data-dir")
			log, noLog := s.LogOutside("/data")
			if data.Value != c.data || log.Value != c.log || why != "" || noLog != "" {
				t.Errorf("got data %q, log %q (%s%s); want %q, %q", data.Value, log.Value, why, noLog, c.data, c.log)
			}
		})
	}
}
