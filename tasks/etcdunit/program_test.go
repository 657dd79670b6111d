package etcdunit_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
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

// TestScriptFindsItsFiles has a start script behind a link, which reads the file beside the script's real directory.
func TestScriptFindsItsFiles(t *testing.T) {
	const script = `#!/bin/sh
. "$(dirname "$(readlink -f "$0")")/../env"
exec /no/bin/etcd --data-dir="$DIR"
`
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "current")
	here, err := local.Dial("here")
	err = errors.Join(err,
		os.Mkdir(filepath.Join(dir, "bin"), 0o700),
		os.WriteFile(filepath.Join(dir, "bin/start"), []byte(script), 0o700),
		os.WriteFile(filepath.Join(dir, "env"), []byte("DIR=/srv/etcd\n"), 0o600),
		os.Symlink(filepath.Join(dir, "bin"), link))
	if err != nil {
		t.Fatal(err)
	}
	s, err := etcdunit.Read(t.Context(), here, conn.Unit{LoadState: "loaded", ExecStart: [][]string{{link + "/start"}}})
	if dataDir, why := s.DataDir(); err != nil || dataDir.Value != "/srv/etcd" {
		t.Errorf("the data directory is %q (%q, %v)", dataDir.Value, why, err)
	}
}
