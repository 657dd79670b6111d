package etcdunit_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// TestForcingOnAnyWay: a script that may force a new cluster is never read as one that does not.
func TestForcingOnAnyWay(t *testing.T) {
	const (
		force   = "export ETCD_FORCE_NEW_CLUSTER=true"
		guard   = `[ "$(id -u)" = 0 ] || exit 1; `
		sure    = "ETCD_FORCE_NEW_CLUSTER=true"
		output  = " mentions force-new-cluster, but the start depends on the output"
		unclear = " mentions force-new-cluster, but cannot be evaluated"
	)
	for begin, want := range map[string]string{
		`if [ "$(id -u)" = 0 ]; then set -- --force-new-cluster; fi`:                wrapper + output,
		`me=$(hostname); name=${me%%.*}; [[ $name = a ]] && ` + force:               wrapper + output,
		`case $(hostname) in a) ` + force + `;; esac`:                               wrapper + output,
		`if (( $(id -u) == 1 )); then F=/etc/force; . "$F"; fi`:                     "/etc/force" + output,
		`HERE=$(dirname "$(readlink -f "$0")"); . "$HERE/force"`:                    "/usr/local/bin/force" + output,
		`ip a | while read -r l; do [ "$l" = a ] && etcd --force-new-cluster; done`: wrapper + output,
		`. /etc/root-only`:                                               "/etc/root-only" + output,
		`export $(grep -v '^#' /etc/force | xargs)`:                      "/etc/force" + output,
		`[ "$(id -u)" = 0 ] && exec /opt/recover`:                        "/opt/recover" + output,
		`case $(uname -m) in x86_64) ;; *) exit 1 ;; esac; . /etc/force`: "/etc/force" + unclear,
		`until [ "$(id -u)" = 0 ]; do sleep 1; done; ` + force:           wrapper + unclear,
		`while pgrep -x old; do sleep 1; done; ` + force:                 wrapper + unclear,
		`. /etc/alone`:              "if a program that it runs fails",
		`. "$(dirname "$0")/force"`: sure,
		`cd /etc; . ./force`:        sure,
		force + `; while true; do /usr/bin/etcd; sleep 1; done`:            sure,
		guard + `. /etc/off; exec >>/var/log/etcd`:                         "",
		`name=$(hostname); if [ -e /etc/missing ]; then . /etc/force; fi`:  "",
		`name=$(hostname); if [ -e /etc/missing ]; then ` + force + `; fi`: "",
	} {
		s := layout{exec: []string{wrapper}, files: files{
			wrapper:                "#!/bin/bash\n" + begin + "\nexec /usr/bin/etcd \"$@\"\n",
			"/etc/":                "",
			"/etc/force":           force,
			"/usr/local/bin/force": force,
			"/etc/root-only":       `[ "$(id -u)" = 0 ] || return 0; ` + force,
			"/etc/alone":           "ping -c 1 other || " + force,
			"/etc/off":             "# " + force + "\nexport ETCD_FORCE_NEW_CLUSTER=\"false\"",
			"/var/log/etcd":        `{"force-new-cluster":true}`,
			"/opt/recover":         "#!/bin/sh\nexec /usr/bin/etcd --force-new-cluster",
		}}.read(t)
		by, why := s.ForcesNewCluster()
		if got := by + why; !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", begin, got, want)
		}
	}
}

// TestSearchedFilesAreNoSettings: a file that is only searched is not among those that are edited, or copied to a new host.
func TestSearchedFilesAreNoSettings(t *testing.T) {
	conf, err := etcdunit.ReadConfiguration(t.Context(), unitHost{host{files: files{
		unit:           "[Service]\nExecStart=" + wrapper + "\n",
		wrapper:        "#!/bin/sh\n[ \"$(stat -c %a /etc/key.pem)\" = 600 ] || exit 1\nexec /usr/bin/etcd --name=a\n",
		"/etc/key.pem": "secret",
	}}}, "etcd.service", "20-member.conf")
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(conf.Files(t.Context())); strings.Contains(got, "secret") || !strings.Contains(got, wrapper) {
		t.Errorf("got the files %s", got)
	}
}
