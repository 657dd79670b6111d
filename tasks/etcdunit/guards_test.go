package etcdunit_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// readScript reads the start of a unit that gives a script the flag --force-new-cluster.
func readScript(t *testing.T, script string) etcdunit.Start {
	return layout{exec: []string{wrapper, "--force-new-cluster"}, files: files{
		wrapper:       "#!/bin/bash\n" + script + "\n",
		"/opt/forced": "#!/bin/sh\n/usr/bin/etcd --force-new-cluster\n",
		"/opt/role":   "#!/bin/sh\nexec uname -n\n",
	}}.read(t)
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
		s := readScript(t, script)
		if by, _ := s.ForcesNewCluster(); by == "" || s.Unclear() != "" {
			t.Errorf("%s: got %q, forced by %q (%s)", script, s.Args, by, s.Unclear())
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
		s := readScript(t, "export ETCD_DATA_DIR=/srv/kv; "+begin+`; exec /usr/bin/etcd --name=$name "$@"`)
		if !slices.Equal(s.Args, []string{"--force-new-cluster"}) || s.Value("data-dir") != "/srv/kv" || !strings.Contains(s.Unclear(), wrapper+" does not start any") {
			t.Errorf("%s: got %q, with data in %q (%s)", begin, s.Args, s.Value("data-dir"), s.Unclear())
		}
	}
	if s := readScript(t, `[ -e /etc/missing ] || exit 1; exec /usr/bin/etcd`); s.Unclear() == "" {
		t.Errorf("a guard that reads only files was passed: got %q", s.Args)
	}
}
