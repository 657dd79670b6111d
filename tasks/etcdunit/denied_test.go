package etcdunit_test

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

const secretDir = "/etc/secret"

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

// readWithSecret reads a unit that sets a data directory. The unit's start script begins with the given commands.
func readWithSecret(t *testing.T, begin string, err error) (etcdunit.Start, error) {
	h := deniedHost{err: err, host: host{files: files{
		unit:    "[Service]\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd\n",
		wrapper: "#!/bin/bash\n" + begin + "\nexec /usr/bin/etcd \"$@\"\n",
	}}}
	u := conn.Unit{
		LoadState: "loaded", FragmentPath: unit, ExecStart: [][]string{{wrapper}},
		Environment: []string{"ETCD_DATA_DIR=/var/lib/etcd"},
	}
	return etcdunit.Read(t.Context(), h, u)
}

// TestDeniedFileLeavesSettingsUnknown: the unit may be able to read a file that etcdplay may not read.
func TestDeniedFileLeavesSettingsUnknown(t *testing.T) {
	const want = "a start script uses /etc/secret/env, which the SSH user is not allowed to read"
	for _, begin := range []string{
		`set -a; . /etc/secret/env`,
		`set -e; . /etc/secret/env`,
		`read -r dir </etc/secret/env; set -- --data-dir=$dir`,
		`[ -f /etc/secret/env ] && set -- --data-dir=/srv/etcd`,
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
		`set -- --data-dir="$(cat /etc/secret/env)"`: "",
		`PASSWORD=$(cat /etc/secret/env)`:            "/var/lib/etcd",
		`. /etc/missing`:                             "/var/lib/etcd",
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

// TestLostHostFailsTheReading: a lost connection says nothing about the file.
func TestLostHostFailsTheReading(t *testing.T) {
	for _, begin := range []string{`. /etc/secret/env`, `[ -f /etc/secret/env ]`, `PASSWORD=$(cat /etc/secret/env)`} {
		if _, err := readWithSecret(t, begin, conn.ErrUnreachable); !errors.Is(err, conn.ErrUnreachable) {
			t.Errorf("%s: the error is %v", begin, err)
		}
	}
}
