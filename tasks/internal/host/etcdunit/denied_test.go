package etcdunit_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

const (
	secretDir  = "/etc/secret"
	secretFile = secretDir + "/env"
)

func describeDenial(path string) string {
	return "a start script uses " + path + `, which the SSH user is not allowed to read without become = "sudo"`
}

func describeComputed(path string) string {
	return "a start script reads " + path + ", which etcdplay can find only if the script spells out the path"
}

// deniedHost is a host on which each access to a file in secretDir fails with err.
type deniedHost struct {
	host
	err error
}

func (h deniedHost) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if strings.HasPrefix(path, secretDir) {
		return nil, h.err
	}
	return h.host.ReadFile(ctx, path)
}

func (h deniedHost) Stat(ctx context.Context, path string) (conn.Info, error) {
	if strings.HasPrefix(path, secretDir+"/") {
		return conn.Info{}, h.err
	}
	return h.host.Stat(ctx, path)
}

func (h deniedHost) ReadDir(ctx context.Context, dir string) ([]conn.Info, error) {
	if dir == secretDir {
		return nil, h.err
	}
	return h.host.ReadDir(ctx, dir)
}

// readWithSecret reads a unit that sets a data directory. The unit's start script begins with the given commands.
func readWithSecret(t *testing.T, begin string, err error) (etcdunit.Start, error) {
	h := deniedHost{err: err, files: files{
		unit:            "[Service]\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd\n",
		wrapper:         "#!/bin/bash\n" + begin + "\nexec /usr/bin/etcd \"$@\"\n",
		"//":            "", // the root directory
		"/etc/":         "",
		secretDir + "/": "",
		"/etc/dir":      "/srv/etcd\n",
	}}
	u := conn.Unit{
		LoadState: "loaded", FragmentPath: unit, ExecStart: [][]string{{wrapper}},
		Environment: []string{"ETCD_DATA_DIR=/var/lib/etcd"},
	}
	return etcdunit.Read(t.Context(), h, u)
}

// TestUnreadFileLeavesSettingsUnknown: the unit may be able to read a file that etcdplay may not read or cannot find.
func TestUnreadFileLeavesSettingsUnknown(t *testing.T) {
	denied := describeDenial(secretFile)
	for begin, want := range map[string]string{
		`set -a; . /etc/secret/env`:                             denied,
		`set -e; . /etc/secret/env`:                             denied,
		`read -r dir </etc/secret/env; set -- --data-dir=$dir`:  denied,
		`[ -f /etc/secret/env ] && set -- --data-dir=/srv/etcd`: denied,
		`for f in /etc/secret/*; do set -- --data-dir=$f; done`: describeDenial(secretDir),

		`set -e; . "/etc/$(hostname).env"; set -- --data-dir="${DIR:-/srv/default}"`: describeComputed("/etc/$(…).env"),
		`while read -r line; do export "$line"; done <"/etc/$(hostname).env"`:        describeComputed("/etc/$(…).env"),
		`set -- --data-dir="$(<"$(find-bin)/../etc/dir")"`:                           describeComputed("$(…)/../etc/dir"),
		`set -- --data-dir="$(cat <"$(find-etc)/dir")/x"`:                            describeComputed("$(…)/dir"),
		`F=/etc/$(hostname).env; [ -f "$F" ] && . "$F"`:                              describeComputed("/etc/$(…).env"),
		`D=/etc/$(hostname); if [ -d "$D" ]; then . "$D/env"; fi`:                    describeComputed("/etc/$(…)/env"),
		`for f in /etc/$(hostname)/*; do [ -r "$f" ] && . "$f"; done`:                describeComputed("/etc/$(…)/*"),
		`cd "$(find-etc)"; . ./dir`:                                                  describeComputed("/$(…)/dir"),
	} {
		s, err := readWithSecret(t, begin, fs.ErrPermission)
		if err != nil {
			t.Fatalf("%s: %v", begin, err)
		}
		if why := s.Unclear(); why != want {
			t.Errorf("%s: the settings are unclear because %q", begin, why)
		}
		if dir, why := s.DataDir(); dir.Value != "" || why != want {
			t.Errorf("%s: the data directory is %q, because %q", begin, dir.Value, why)
		}
		if _, why := s.ForcesNewCluster(); why != want {
			t.Errorf("%s: force-new-cluster is unknown because %q", begin, why)
		}
	}
}

// TestUnreadFileHidesOnlyWhatDependsOnIt: the output of cat is unknown like that of any command, and a missing file sets nothing.
func TestUnreadFileHidesOnlyWhatDependsOnIt(t *testing.T) {
	for begin, want := range map[string]string{
		`set -- --data-dir="$(cat /etc/secret/env)"`:                 "",
		`PASSWORD=$(cat /etc/secret/env)`:                            "/var/lib/etcd",
		`set -- --data-dir="$(cat "$(find-etc)/dir")"`:               "",
		`set -- --data-dir="$(cat -n /etc/dir)"`:                     "",
		`set -- --data-dir="$(cat /etc/missing /dev/null /etc/dir)"`: "/srv/etcd",
		`set -- --data-dir="$(<"$(readlink -f /etc)/dir")"`:          "/srv/etcd",
		`cd /etc; set -- --data-dir="$(realpath dir)"`:               "/etc/dir",
		`set -- --data-dir="$(realpath /etc/secret/env)"`:            "",
		`cd /etc/secret; set -- --data-dir="$(pwd -P)"`:              "/etc/secret",
		`. /etc/missing`: "/var/lib/etcd",

		`[ -f "/etc/$(hostname)" ] && set -- --data-dir=/srv/etcd`:     "",
		`[ -d "/srv/$(hostname)" ] || set -- --data-dir=/srv/etcd`:     "",
		`F=/etc/$(hostname); [ -s "$F" ] && ETCD_DATA_DIR=$(cat "$F")`: "",
		`[ -f "/etc/$(hostname)" ] && set -- --name=other`:             "/var/lib/etcd",
		`[ -f "/etc/$(hostname).pem" ] || exit 1`:                      "/var/lib/etcd",
		`D=/var/log/$(hostname); [ -d "$D" ] || mkdir "$D"`:            "/var/lib/etcd",
	} {
		s, err := readWithSecret(t, begin, fs.ErrPermission)
		if err != nil {
			t.Fatalf("%s: %v", begin, err)
		}
		dir, why := s.DataDir()
		if dir.Value != want || (why == "") == (want == "") || s.Unclear() != "" {
			t.Errorf("%s: the data directory is %q (%q, %q), want %q", begin, dir.Value, why, s.Unclear(), want)
		}
	}
}

// TestExportedOutputMayAddSettings: output counts also if the script keeps it in a variable first.
func TestExportedOutputMayAddSettings(t *testing.T) {
	for begin, showsAll := range map[string]bool{
		`export $(cat /etc/secret/env)`:                                        false,
		`V=$(cat /etc/secret/env); export $V`:                                  false,
		`V="ETCD_$(cat /etc/secret/env)"; export $V`:                           false,
		`V=$(print-settings); eval "${V}"`:                                     false,
		`while read -r line; do export "$line"; done < <(cat /etc/secret/env)`: false,
		`[ -f "/etc/$(hostname)" ] && set -- $(print-flags)`:                   false,
		`PW=$(cat /etc/secret/env); D=/etc; . "$D/missing"`:                    true,
		`RUN="/usr/bin/etcd --name=$(hostname)"; eval "$RUN"`:                  true,
		"cat >/run/e <<END\nETCD_NAME=a\nEND\nset -a; . /run/e":                true,
		`V=ETCD_NAME=a; export $V`:                                             true,
		`V=$(cat /etc/secret/env); export PW=$V`:                               true,
	} {
		s, err := readWithSecret(t, begin, fs.ErrPermission)
		if err != nil || s.ShowsAll() != showsAll {
			t.Errorf("%s: ShowsAll is %t (%v), want %t", begin, s.ShowsAll(), err, showsAll)
		}
	}
}

// TestDeniedFileMayForceNewCluster: a file counts whichever command of the script reads the file.
func TestDeniedFileMayForceNewCluster(t *testing.T) {
	for _, begin := range []string{
		`export $(cat /etc/secret/env)`,
		`eval "$(cat /etc/secret/env)"`,
		`exec env $(cat /etc/secret/env) /usr/bin/etcd`,
		`cat /etc/secret/env | while read -r line; do export $line; done`,
		`export $(grep -v '^#' /etc/secret/env | xargs)`,
	} {
		s, err := readWithSecret(t, begin, fs.ErrPermission)
		if err != nil {
			t.Fatalf("%s: %v", begin, err)
		}
		if by, why := s.ForcesNewCluster(); by != "" || why != describeDenial(secretFile) {
			t.Errorf("%s: force-new-cluster is %q, because %q", begin, by, why)
		}
	}
}

func TestComputedFileMayForceNewCluster(t *testing.T) {
	for _, begin := range []string{
		`export $(cat "/etc/$(hostname).env")`,
		`exec env $(cat "/etc/$(hostname).env") /usr/bin/etcd`,
		`F=/etc/$(hostname).env; [ -f "$F" ] && export $(cat "$F")`,
		`F=/etc/$(hostname).env; [ -f "$F" ] && set -- $(cat "$F")`,
		`while read -r line; do export "$line"; done < <(cat "/etc/$(hostname).env")`,
		`export ETCD_NAME=a $(cat "/etc/$(hostname).env")`,
		`export -- $(cat "/etc/$(hostname).env") 2>/dev/null`,
		`declare -x $(cat "/etc/$(hostname).env" | xargs)`,
		`eval "export $(cat "/etc/$(hostname).env")"`,
		`for kv in $(cat "/etc/$(hostname).env") A=1; do export "ETCD_$kv"; done`,
		`while IFS== read -r k v; do export "ETCD_$k=$v"; done < <(cat "/etc/$(hostname).env")`,
		`V=$(cat "/etc/$(hostname).env"); export $V; V=x`,
		`V=$(cat "/etc/$(hostname).env"); (export $V; exec /usr/bin/etcd)`,
		`for kv in $(cat "/etc/$(hostname).env"); do case $kv in ETCD_*) export "$kv";; esac; done`,
		`for kv in $(cat "/etc/$(hostname).env"); do case $kv in ETCD_*) declare -x "$kv";; esac; done`,
		`V=$(cat "/etc/$(hostname).env"); if [ "$(id -u)" = 0 ]; then export $V; fi`,
		`V=$(cat "/etc/$(hostname).env"); builtin export $V`,
		`while read -r k v; do [ -n "$v" ] && export "$k=$v"; done < <(cat "/etc/$(hostname).env")`,
		`set -a; . /dev/stdin <<<"$(cat "/etc/$(hostname).env")"`,
	} {
		s, err := readWithSecret(t, begin, fs.ErrPermission)
		if by, why := s.ForcesNewCluster(); err != nil || by != "" || why != describeComputed("/etc/$(…).env") {
			t.Errorf("%s: force-new-cluster is %q, because %q (%v)", begin, by, why, err)
		}
	}
}

// TestLoggerIsNotTheNextProgram: the interpreter runs a process substitution beside the script, and the two may end in any order.
func TestLoggerIsNotTheNextProgram(t *testing.T) {
	const begin = `exec > >(for i in {1..200}; do logger -t etcd; done); exec /bin/bash -c 'exec /usr/bin/etcd --data-dir=/srv/etcd'`
	for range 200 {
		s, err := readWithSecret(t, begin, fs.ErrPermission)
		if dir, why := s.DataDir(); err != nil || dir.Value != "/srv/etcd" {
			t.Fatalf("got the data directory %q (%q, %v), want /srv/etcd", dir.Value, why, err)
		}
	}
}

// TestComputedFileThatAddsNoSetting: output that is only logged, or is the value of a variable, refuses no start.
func TestComputedFileThatAddsNoSetting(t *testing.T) {
	for _, begin := range []string{
		`echo "limit: $(cat "/sys/$(find-group)/memory.max")"`,
		`cat "/sys/$(find-group)/memory.max" >>/var/log/etcd.log`,
		`[ "$(id -u)" = 0 ] || exit 1; LIMIT=$(cat "/sys/$(find-group)/memory.max"); export GOMEMLIMIT=$LIMIT`,
	} {
		s, err := readWithSecret(t, begin, fs.ErrPermission)
		if by, why := s.ForcesNewCluster(); err != nil || by+why != "" || !s.ShowsAll() {
			t.Errorf("%s: force-new-cluster is %q, because %q (%v)", begin, by, why, err)
		}
	}
}

// TestLostHostFailsTheReading: a lost connection says nothing about the file.
func TestLostHostFailsTheReading(t *testing.T) {
	for _, begin := range []string{`. /etc/secret/env`, `[ -f /etc/secret/env ]`, `PASSWORD=$(cat /etc/secret/env)`} {
		if _, err := readWithSecret(t, begin, conn.ErrUnreachable); !errors.Is(err, conn.ErrUnreachable) {
			t.Errorf("%s: the error is %v", begin, err)
		}
	}
}
