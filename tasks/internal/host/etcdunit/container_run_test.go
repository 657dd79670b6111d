package etcdunit_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// engineHost has an engine with images and volumes, each as it prints them. Without any, its daemon is down.
type engineHost struct {
	host
	objects map[string]string
}

func (h engineHost) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	if slices.Equal(c.Argv, []string{"id", "-u", "root"}) {
		return conn.Result{Stdout: []byte("0\n")}, nil
	}
	if strings.Contains(strings.Join(c.Argv, " "), "/proc") {
		return conn.Result{Stdout: []byte(containedProcess)}, nil
	}
	if h.objects == nil {
		return conn.Result{ExitCode: 1, Stderr: []byte("Cannot connect to the Docker daemon")}, nil
	}
	if printed, ok := h.objects[c.Argv[len(c.Argv)-1]]; ok {
		return conn.Result{Stdout: []byte("[" + printed + "]")}, nil
	}
	return conn.Result{ExitCode: 1, Stdout: []byte("[]"), Stderr: []byte("Error: No such object")}, nil
}

// containedProcess is an etcd that runs as process 7, with its data in /a of the host.
var containedProcess = "complete\nprocess 7" + strings.Repeat(" 0", 20) + "\nargv etcd\x01--data-dir=/d\nenviron\nvariable ETCD_NAME=a\n" +
	"link 5 /d/member/snap/db\ncontained\nvolume /d /a\nend\n"

var engineObjects = map[string]string{
	"etcd:v3.5.9":    `{"Config": {"Cmd": ["/usr/local/bin/etcd"], "WorkingDir": "/var/lib/etcd/"}}`,
	"my-etcd:v3.5.9": `{"Config": {"Entrypoint": ["etcd"], "Env": ["ETCD_DATA_DIR=/d/m"], "User": "1001", "Volumes": {"/d/wal": {}}}}`,
	"wrapped:1":      `{"Config": {"Entrypoint": ["/entry.sh"], "Cmd": ["etcd"]}}`,
	"kv:1":           `{"Config": {"Entrypoint": ["/opt/bitnami/scripts/etcd/entrypoint.sh"]}}`,
	"data":           `{"Driver": "local", "Mountpoint": "/store/data/_data"}`,
}

// readScriptedRun returns the start of a unit that runs these commands in a script.
func readScriptedRun(t *testing.T, script, service string, objects map[string]string) (etcdunit.Start, conn.Reader) {
	t.Helper()
	h := engineHost{host{files: files{
		wrapper:       "#!/bin/bash\n" + script + "\n",
		unit:          "[Service]\n" + service,
		"/etc/e.env":  "ETCD_DATA_DIR=/d/m\nETCD_NAME=file\n",
		"/etc/kv/yml": "name: yml\ndata-dir: /d/m\nclient-transport-security:\n  cert-file: /c/cert.pem\n",
	}}, objects}
	s, err := etcdunit.Read(t.Context(), h, conn.Unit{
		LoadState: "loaded", FragmentPath: unit, ExecStart: [][]string{{wrapper}}, Environment: []string{"ETCD_NAME=unit", "ETCD_DATA_DIR=/srv/unit"},
	})
	if err != nil {
		t.Fatal(err)
	}
	return s, h
}

func TestRun(t *testing.T) {
	const passesAll = `host=$ETCD_DATA_DIR; ETCD_DATA_DIR=/d
proxy /run/notify docker run -u $(id -u etcd) -v $host:/d:rw --env-file <(env; echo ETCD_CERT_FILE=/d/c.pem) --entrypoint /usr/local/bin/etcd etcd:v3.5.9`
	for name, c := range map[string]struct {
		script, service string
		isDown          bool

		name, data, cert, user, why string
	}{
		"a named volume":       {script: "docker run --env-file /etc/e.env -v data:/d:Z etcd:v3.5.9", name: "file", data: "/store/data/_data/m"},
		"two options":          {script: "podman run -v /pki:/c:ro,Z etcd:v3.5.9 etcd --cert-file /c/a.pem", cert: "/pki/a.pem"},
		"the nearest mount":    {script: "docker run -v /a:/d -v /b:/d/m etcd:v3.5.9 etcd --data-dir /d/m", data: "/b"},
		"defaults of an image": {script: "docker run -v /a:/d my-etcd:v3.5.9 --name a", name: "a", data: "/a/m", user: "1001"},
		"a volume of an image": {script: "docker run -v /a:/d -u 0 my-etcd:v3.5.9 --data-dir /d/wal"},
		"etcd's default":       {script: "docker run -v /a:/var/lib/etcd -e ETCD_NAME etcd:v3.5.9", name: "unit", data: "/a/unit.etcd"},
		"not etcd's default":   {script: "docker run -v /a:/var/lib/etcd etcd:v3.5.9 etcd --data-dir /d"},
		"a launcher":           {script: "docker run -v /a:/d etcd:v3.5.9 tini -- /bin/etcd --data-dir /d", data: "/a"},
		"unknown options":      {script: "docker run $(limits) --env-file /etc/e.env -v /a:/d etcd:v3.5.9", name: "file", data: "/a/m"},
		"a pipe":               {script: passesAll, name: "unit", data: "/srv/unit", cert: "/srv/unit/c.pem"},
		"a configuration file": {
			script: "docker run -v /etc/kv:/c:ro -v data:/d etcd:v3.5.9 etcd --config-file /c/yml", name: "yml", data: "/store/data/_data/m", cert: "/etc/kv/cert.pem",
		},
		"a bind mount without the engine": {script: "docker run -u 7:7 --env-file /etc/e.env -v /a:/d etcd:v3.5.9", isDown: true, name: "file", data: "/a/m", user: "7"},
		"the store of another user":       {script: "podman run -u 7 --env-file /etc/e.env -v data:/d etcd:v3.5.9", service: "User=kv", name: "file"},
		"another daemon":                  {script: "DOCKER_HOST=unix:///b docker run --env-file /etc/e.env -v data:/d etcd:v3.5.9", name: "file"},

		"a volume without the engine": {
			script: "docker run --env-file /etc/e.env -v data:/d etcd:v3.5.9", isDown: true, name: "file",
			why: "/d/m is on the volume data, whose directory is unknown because `docker image inspect` fails: Cannot connect",
		},
		"a computed mount":          {script: "docker run -v $(disk):/d etcd:v3.5.9 etcd --data-dir /d", why: "--data-dir depends on the output of a command"},
		"a filtered pipe":           {script: "docker run --env-file=<(env | sed s/a/b/) etcd:v3.5.9", why: "the text of --env-file depends on the output"},
		"a configuration in images": {script: "docker run etcd:v3.5.9 etcd --config-file /etc/kv/yml", why: "the configuration file is not on a volume"},
		"an entry point":            {script: "docker run wrapped:1", why: "starts etcd through /entry.sh"},
		"Bitnami":                   {script: "docker run kv:1", why: "is Bitnami's"},
	} {
		t.Run(name, func(t *testing.T) {
			objects := engineObjects
			if c.isDown {
				objects = nil
			}
			s, _ := readScriptedRun(t, c.script, c.service, objects)
			data, why := s.DataDir()
			got := []string{s.Value("name"), data.Value, s.HostPath(s.Value("cert-file")), s.User()}
			if want := []string{c.name, c.data, c.cert, c.user}; !slices.Equal(got, want) {
				t.Errorf("name, data, certificate and user: got %q, want %q", got, want)
			}
			if !strings.Contains(why, c.why) || (why != "" && c.why == "") {
				t.Errorf("got why %q, want %q", why, c.why)
			}
		})
	}
}

func TestContainerUserOwnsData(t *testing.T) {
	s, h := readScriptedRun(t, "docker run -u 1001:1001 etcd:v3.5.9", "", engineObjects)
	for owner, conflicts := range map[string]bool{"1001": false, "1002": true, "root": true, "": false} {
		if got := s.UserConflict(t.Context(), h, engine.Cluster{User: owner}); (got != "") != conflicts {
			t.Errorf("data of %q: got the conflict %q", owner, got)
		}
	}
}

func TestContainerChanges(t *testing.T) {
	for options, want := range map[string][]string{
		"-v /a:/d -e ETCD_NAME=a": nil,
		"-v /a:/d -e ETCD_NAME=b": {"name"},
		"-v /b:/d -e ETCD_NAME=a": {"data-dir"},
	} {
		s, h := readScriptedRun(t, "docker run "+options+" etcd:v3.5.9 etcd --data-dir=/d", "", engineObjects)
		if got, err := s.Changes(t.Context(), h, 7); !slices.Equal(got.Settings, want) || err != nil {
			t.Errorf("%s: got the changes %q, %v; want %q", options, got.Settings, err, want)
		}
	}
}
