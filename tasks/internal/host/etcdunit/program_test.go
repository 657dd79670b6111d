package etcdunit_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// TestScriptIsNotAsked has scripts called etcd that would start the member whatever their arguments.
func TestScriptIsNotAsked(t *testing.T) {
	here, err := local.Dial("here")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ file, command string }{
		"an image without a version": {"etcd", `/no/bin/docker run etcd:latest etcd "$@"`},
		"an unknown program":         {"etcd", "/no/bin/server --config-file /c"},
		"a link to a script":         {"start.sh", "/no/bin/etcd"},
	} {
		dir := t.TempDir()
		program, mark := filepath.Join(dir, "etcd"), filepath.Join(dir, "started")
		err := os.WriteFile(filepath.Join(dir, c.file), []byte("#!/bin/sh\n: >"+mark+"\nexec "+c.command+"\n"), 0o700)
		if c.file != "etcd" {
			err = errors.Join(err, os.Symlink(c.file, program))
		}
		s, readErr := etcdunit.Read(t.Context(), here, conn.Unit{LoadState: "loaded", ExecStart: [][]string{{program}}})
		_, _, versionErr := s.Version(t.Context(), here, nil)
		_, _, namedErr := s.Version(t.Context(), here, &program)
		_, refusesErr := s.Refuses(t.Context(), here, []string{"--name=a"})
		if err := errors.Join(err, readErr, versionErr, namedErr, refusesErr); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := os.Stat(mark); err == nil {
			t.Errorf("%s: the script was run", name)
		}
	}
}

// TestScriptFindsItsFiles compares the data directory with the one that bash gives to etcd. The unit starts the script through
// a link to the directory opt/bin, and has the working directory opt.
func TestScriptFindsItsFiles(t *testing.T) {
	for _, begin := range []string{
		`. "$(dirname "$(readlink -f "$0")")/../env"`,
		`. "$(dirname -- "$(readlink -e -- "$0")")/../env"`,
		`. "$(realpath "$(dirname "$0")/..")/env"`,
		`. "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../env"`,
		`. "${BASH_SOURCE%/*}/env"`,
		`. lib/common; . "${BASH_SOURCE[0]%/*}/env"`,
		`. lib/common`,
		`. "$(cd -- "$(dirname -- "$0")" && pwd)/env"`,
		`cd "$(dirname -- "$0")" || exit 1; . ./env`,
		`. ./env`,
		`realpath() { (cd "$1" && pwd -P); }; . "$(realpath "$(dirname "$0")")/env"`,
		`[ -e ../loop ] || echo "no file" >&2; . ./env`,
		`cd -P "$(dirname "$0")/.."; . ./env`,
		`DIR=$(cd "$(dirname "$0")" && pwd -P)/data`,
		`[ -d ../current ] && . ../current/env`,
		`cd lib; exec "$PWD/next"`,
		`DIR=$(realpath data)`,
		`DIR=$(readlink -f .)/data`,
		`DIR=$PWD/data`,
		`DIR=$(readlink -f "$UNSET" || echo /srv/unset)`,
	} {
		dir := t.TempDir()
		start := "exec " + dir + `/etcd --data-dir="${DIR:-/srv/default}"`
		for name, text := range map[string]string{
			"etcd.service":   "[Service]\nWorkingDirectory=" + dir + "/opt\n",
			"etcd":           "#!/bin/sh\nprintf %s \"$1\"",
			"opt/bin/start":  "#!/bin/bash\n" + begin + "\n" + start,
			"opt/bin/env":    "DIR=/srv/bin",
			"opt/env":        "DIR=/srv/opt",
			"opt/lib/env":    "DIR=/srv/lib",
			"opt/lib/common": `. "$(dirname "${BASH_SOURCE[0]}")/env"`,
			"opt/lib/next":   "#!/bin/sh\n. ./env\n" + start,
		} {
			file := filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o700)); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(os.Symlink(dir+"/opt/bin", dir+"/current"), os.Symlink("loop", dir+"/loop")); err != nil {
			t.Fatal(err)
		}
		bash := exec.CommandContext(t.Context(), dir+"/current/start")
		bash.Dir = dir + "/opt"
		want, runErr := bash.Output()
		here, err := local.Dial("here")
		if err := errors.Join(runErr, err, os.Remove(dir+"/etcd")); err != nil { // else etcd would count as one more script
			t.Fatal(err)
		}
		s, err := etcdunit.Read(t.Context(), here, conn.Unit{LoadState: "loaded", FragmentPath: dir + "/etcd.service", ExecStart: [][]string{bash.Args}})
		if got, why := s.DataDir(); err != nil || "--data-dir="+got.Value != string(want) {
			t.Errorf("%s: got %q (%q, %v), want %s", begin, got.Value, why, err, want)
		}
	}
}
