package etcdunit_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// TestForcingOnAnyWay: a force counts also on a way that the interpreter does not take, unless files rule that way out.
func TestForcingOnAnyWay(t *testing.T) {
	const (
		force   = "export ETCD_FORCE_NEW_CLUSTER=true"
		guard   = `[ "$(id -u)" = 0 ] || exit 1; `
		sure    = "ETCD_FORCE_NEW_CLUSTER=true"
		output  = " mentions force-new-cluster, but the start depends on the output of a command in "
		arch    = `if [ "$(uname -m)" = aarch64 ]; then export ETCD_UNSUPPORTED_ARCH=arm64; fi; `
		unclear = " mentions force-new-cluster, but cannot be evaluated"
	)
	line := regexp.MustCompile(`:\d+`)
	for begin, want := range map[string]string{
		`if [ "$(id -u)" = 0 ]; then set -- --force-new-cluster; fi`:                   wrapper + output,
		`me=$(hostname); name=${me%%.*}; [[ $name = a ]] && ` + force:                  wrapper + output,
		`case $(hostname) in a) ` + force + `;; esac`:                                  wrapper + output,
		`if (( $(id -u) == 1 )); then F=/etc/force; . "$F"; fi`:                        "/etc/force" + output,
		`HERE=$(dirname "$(readlink -f "$0")"); . "$HERE/force"`:                       sure,
		`HERE=$(dirname "$(command -v start)"); [ "$(id -u)" = 0 ] && . "$HERE/force"`: "/usr/local/bin/force" + output,
		`HERE=$(dirname "$(which start)"); . "$HERE/force"`:                            describeComputed("$(…)/force"),
		`ip a | while read -r l; do [ "$l" = a ] && etcd --force-new-cluster; done`:    wrapper + output,
		`. /etc/root-only`:                                                                 "/etc/root-only" + output,
		`export $(grep -v '^#' /etc/force | xargs)`:                                        "/etc/force" + output,
		`[ "$(id -u)" = 0 ] && exec /opt/recover`:                                          "/opt/recover" + output,
		`case $(uname -m) in x86_64) ;; *) exit 1 ;; esac; . /etc/force`:                   "/etc/force" + unclear,
		`until [ "$(id -u)" = 0 ]; do sleep 1; done; ` + force:                             wrapper + unclear,
		`while pgrep -x old; do sleep 1; done; ` + force:                                   wrapper + unclear,
		`[ "$(id -u)" = 0 ] && mode=new; if [ "$mode" = new ]; then ` + force + `; fi`:     wrapper + output,
		`isRoot() { [ "$(id -u)" = 0 ]; }; if isRoot; then ` + force + `; fi`:              wrapper + output,
		`flags=(--force-new-cluster); [ "$(id -u)" = 0 ] && set -- "${flags[@]}"`:          wrapper + output,
		`[ "$(id -u)" = 0 ] && set -- --config-file /etc/yml`:                              "/etc/yml" + output,
		`[ "$(id -u)" != 0 ] && exec etcd; [ -e /etc/off ] && ` + force:                    wrapper + output,
		`if [ "$(id -u)" != 0 ]; then etcd; fi; if [ -e /etc/off ]; then . /etc/force; fi`: "/etc/force" + output,
		`. /etc/root-marker`: "/etc/root-marker" + output,
		`if [ -e /etc/off ]; then F=--force-new-cluster; fi; [ "$(id -u)" = 0 ] && set -- $F`:                           wrapper + output,
		`[ -e /etc/off ] && F=(--config-file /etc/yml); [ "$(id -u)" = 0 ] && set -- "${F[@]}"`:                         "/etc/yml" + output,
		`F=-a; if [ -e /etc/missing ]; then F="$F --force-new-cluster"; fi; [ "$(id -u)" = 0 ] && set -- $F`:            "",
		`[ "$(id -u)" = 0 ] && exec etcd; [ -e /etc/missing ] && ` + force:                                              "",
		guard + `[[ -e /etc/missing ]] && ` + force:                                                                     "",
		arch + `ping -c 1 other || ` + force:                                                                            "if a command that it runs fails",
		arch + `unset ETCD_FORCE_NEW_CLUSTER`:                                                                           "",
		arch + `export ETCD_FORCE_NEW_CLUSTER="${ETCD_FORCE_NEW_CLUSTER:-false}"; : "${ETCD_FORCE_NEW_CLUSTER:=false}"`: "",
		arch + `if [ -f /etc/missing ]; then set -- --force-new-cluster; fi`:                                            "",
		arch + `[ -f /etc/missing ] && . /etc/force`:                                                                    "",
		arch + `for a; do case $a in --force-new-cluster) echo "no --force-new-cluster"; exit 1 ;; esac; done`:          "",
		arch + `sed -i /ETCD_FORCE_NEW_CLUSTER/d /etc/off`:                                                              "",
		`[ "$(id -u)" = 0 ] || . "$0"; ` + force:                                                                        wrapper + unclear,
		`. /etc/alone`:                                                                                                  "if a command that it runs fails",
		`. "$(dirname "$0")/force"`:                                                                                     sure,
		`. /etc/missing; . /etc/force`:                                                                                  sure,
		`read -r mode </etc/missing; . /etc/force`:                                                                      sure,
		`cd /etc; . ./force`: sure,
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
			"/etc/root-marker":     `[ "$(id -u)" = 0 ] || return 0; [ -e /etc/off ] && ` + force,
			"/etc/alone":           "ping -c 1 other || " + force,
			"/etc/off":             "# " + force + "\nexport ETCD_FORCE_NEW_CLUSTER=\"false\"\nETCD_FORCE_NEW_CLUSTER= A=1\nETCD_FORCE_NEW_CLUSTER=''",
			"/etc/yml":             "force-new-cluster: true",
			"/var/log/etcd":        `{"force-new-cluster":true}`,
			"/opt/recover":         "#!/bin/sh\nexec /usr/bin/etcd --force-new-cluster",
		}}.read(t)
		by, why := s.ForcesNewCluster()
		if got := line.ReplaceAllString(by+why, ""); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", begin, got, want)
		}
	}
}

// TestDoubtNamesLines gives the line of the setting, and that of the decision.
func TestDoubtNamesLines(t *testing.T) {
	_, why := layout{exec: []string{wrapper}, files: files{wrapper: `#!/bin/sh
# A comment
if [ -e /etc/missing ]; then
  exit
fi
me=$(id -u)
if [ "$me" = 0 ]; then
  set -- --force-new-cluster
fi
exec /usr/bin/etcd "$@"`}}.read(t).ForcesNewCluster()
	if !strings.HasPrefix(why, wrapper+":8 mentions") || !strings.HasSuffix(why, wrapper+":7") {
		t.Errorf("got %q", why)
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
