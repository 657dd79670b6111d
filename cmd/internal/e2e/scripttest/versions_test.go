package scripttest

import (
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// versionsCommand makes a folder that has the etcds of $ETCDPLAY_ETCDS by their whole versions,
// such as FOLDER/3.5.35/etcd, and sets variables such as $V3_5 to these.
func versionsCommand(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 1 || neg {
		ts.Fatalf("usage: versions FOLDER")
	}
	versions, err := programtest.LinkReleases(ts.MkAbs(args[0]))
	ts.Check(err)
	for release, version := range versions {
		ts.Setenv("V"+strings.ReplaceAll(release, ".", "_"), version)
	}
}
