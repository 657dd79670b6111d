package etcdunit_test

import (
	"cmp"
	"context"
	"io/fs"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

const secretDir = "/etc/secret"

// deniedHost is a host on which etcdplay may not enter secretDir.
type deniedHost struct{ host }

func (h deniedHost) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if strings.HasPrefix(path, secretDir) {
		return nil, fs.ErrPermission
	}
	return h.host.ReadFile(ctx, path)
}

func (h deniedHost) Stat(ctx context.Context, path string) (conn.Info, error) {
	if strings.HasPrefix(path, secretDir+"/") {
		return conn.Info{}, fs.ErrPermission
	}
	return h.host.Stat(ctx, path)
}

// TestDeniedFileLeavesSettingsUnknown: the unit may be able to read a file that etcdplay may not read.
func TestDeniedFileLeavesSettingsUnknown(t *testing.T) {
	const denied = "permission to read /etc/secret/env is denied"
	for begin, want := range map[string]string{
		`set -a; . /etc/secret/env`:                             denied,
		`set -e; . /etc/secret/env`:                             denied,
		`read -r dir </etc/secret/env; set -- --data-dir=$dir`:  denied,
		`[ -f /etc/secret/env ] && set -- --data-dir=/srv/etcd`: denied,
		`set -- --data-dir="$(cat /etc/secret/env)"`:            "output of a command",
		`PASSWORD=$(cat /etc/secret/env)`:                       "",
		`. /etc/missing`:                                        "",
	} {
		h := deniedHost{host{files: files{wrapper: "#!/bin/bash\n" + begin + "\nexec /usr/bin/etcd \"$@\"\n"}}}
		s, err := etcdunit.Read(t.Context(), h, conn.Unit{LoadState: "loaded", FragmentPath: unit, ExecStart: [][]string{{wrapper}}})
		if err != nil {
			t.Fatalf("%s: %v", begin, err)
		}
		_, whyNoDir := s.DataDir()
		why := cmp.Or(s.Unclear(), whyNoDir)
		isAsWanted := strings.Contains(why, want) && (why == "") == (want == "")
		if !isAsWanted {
			t.Errorf("%s: the settings are unknown because %q, want %q", begin, why, want)
		}
	}
}
