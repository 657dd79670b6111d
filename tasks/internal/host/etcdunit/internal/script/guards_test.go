package script

import (
	"context"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// host has these files and nothing else.
type host struct {
	conn.Reader
	files map[string]string
}

func (h host) ReadFile(_ context.Context, path string) ([]byte, error) {
	if text, ok := h.files[path]; ok {
		return []byte(text), nil
	}
	return nil, fs.ErrNotExist
}

func (h host) Stat(ctx context.Context, path string) (conn.Info, error) {
	text, err := h.ReadFile(ctx, path)
	return conn.Info{Path: path, Mode: 0o755, Size: int64(len(text))}, err
}

const wrapper = "/usr/local/bin/start-etcd"

// follow gives a script the flag --force-new-cluster, and returns the last step and Chain.Broken.
func follow(t *testing.T, script string) (end cmdline.Process, broken string) {
	t.Helper()
	h := host{files: map[string]string{
		wrapper:       "#!/bin/bash\n" + script + "\n",
		"/opt/forced": "#!/bin/sh\n/usr/bin/etcd --force-new-cluster\n",
		"/opt/role":   "#!/bin/sh\nexec uname -n\n",
	}}
	program := conn.Glance{What: conn.Stat, Path: wrapper}
	conn.LookAt(t.Context(), h, &program)
	chain, err := Follow(t.Context(), h, cmdline.Process{Argv: []string{wrapper, "--force-new-cluster"}}, "/", program, Guess{})
	if err != nil {
		t.Fatal(err)
	}
	return chain.LastStep(), chain.Broken
}

// TestScriptReachesEtcd reads etcd's settings behind a guard, and from each program that may run it.
func TestScriptReachesEtcd(t *testing.T) {
	const start = `; exec /usr/bin/etcd "$@"`
	for _, script := range []string{
		`[ "$(whoami)" = root ] || exit 1` + start,
		`[[ $(id -u) != 0 ]] && { echo "root only" >&2; exit 1; }` + start,
		`if [ -n "$(pgrep -x etcd)" ]; then logger -t etcd "it runs"; exit 0; fi` + start,
		`die() { logger -t etcd "$1"; exit 1; }; [ "$(whoami)" = root ] || die "root only"` + start,
		`check() { [ "$(/usr/bin/etcd --version)" = 3 ] || exit; }; check` + start,
		`[ "$(docker ps -q)" = "" ] || exit 1; docker run quay.io/coreos/etcd etcd "$@"`,
		`if true; then docker run quay.io/coreos/etcd etcd "$@"; exit; fi; usage -h`,
		`if true; then /opt/forced; exit; fi; usage -h`,
		`mkdir -p /srv/kv; /opt/kv/server "$@"`,
		`export ETCD_FORCE_NEW_CLUSTER=true; exec /opt/kv/server`,
	} {
		end, broken := follow(t, script)
		isForced := slices.Contains(end.Argv, "--force-new-cluster") || end.Env["ETCD_FORCE_NEW_CLUSTER"] == "true"
		if !isForced || broken != "" {
			t.Errorf("%s: got %q (%s), want a forced start", script, end.Argv, broken)
		}
	}
}

// TestScriptEndsEarly takes no other program for etcd, and keeps the settings that are known by then.
func TestScriptEndsEarly(t *testing.T) {
	for _, begin := range []string{
		`mkdir -p /var/lib/etcd; : "${UNSET:?}"`,
		`set -e; [ "$(uname -s)" = Linux ]`,
		`die() { logger -t etcd "$1"; exit 1; }; case $(hostname -s) in node1) name=a ;; *) die "unknown host" ;; esac`,
		`[ "$(id -u)" = 0 ] || { name=b; exit 1; }`,
		`if [ "$(/opt/role -q)" = first ]; then name=a; else exit 1; fi`,
		`etcdutl defrag --data-dir /srv/old; exit`,
	} {
		end, broken := follow(t, "export ETCD_DATA_DIR=/srv/kv; "+begin+`; exec /usr/bin/etcd --name=$name "$@"`)
		if !slices.Equal(end.Argv[1:], []string{"--force-new-cluster"}) || end.Env["ETCD_DATA_DIR"] != "/srv/kv" || !strings.Contains(broken, wrapper+" does not start any") {
			t.Errorf("%s: got %q, with data in %q (%s)", begin, end.Argv[1:], end.Env["ETCD_DATA_DIR"], broken)
		}
	}
	if end, broken := follow(t, `[ -e /etc/missing ] || exit 1; exec /usr/bin/etcd`); broken == "" {
		t.Errorf("a guard that reads only files was passed: got %q", end.Argv[1:])
	}
}
