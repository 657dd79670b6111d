package labtest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// TestLabUpgrade takes a cluster from etcd 3.4 to 3.7 with one command, with certificates and a
// password, while clients use it.
func TestLabUpgrade(t *testing.T) {
	l := newUpgradeLab(t, "kubespray", "root")
	l.lock()
	inventory := l.initialize("core")
	before, owner := l.settings(1), l.dataOwner(1)

	clients := l.useMembers(3)
	out := l.upgrade(0, "3.7", inventory)
	report, err := clients.Stop()
	t.Log(report)
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}

	l.runs("3.7", 1, 2, 3)
	if got := l.dataOwner(1); got != owner {
		t.Errorf("the data directory belongs to %s, want %s", got, owner)
	}
	// What kubespray sets and etcd 3.7 does not know.
	if got, want := l.settings(1), strings.Replace(before, "ETCD_PROXY=off\n", "", 1); got != want {
		t.Errorf("%s is configured by\n%s\nwant\n%s", hostName(1), got, want)
	}
	if out := l.shell(1, "cd /usr/local/bin && echo etcd*"); out != "etcd etcd-"+l.releases["3.6"]+".old\n" {
		t.Errorf("programs left on %s: %s", hostName(1), out)
	}
	l.etcdplay(0, "plan", "upgrade", "--detailed-exitcode", "-i", inventory, "--var", "to=3.7.5", "--var", "source="+l.source)
}

// TestLabUpgradeSteps takes a cluster of Debian's packages from release to release. On one host
// a new program does not start: it gets its old one back, and the run goes on when that is cured.
func TestLabUpgradeSteps(t *testing.T) {
	l := newUpgradeLab(t, "debian", "etcd")
	inventory := l.initialize("core")

	clients := l.useMembers(3)
	l.upgrade(0, "3.5", inventory)
	l.runs("3.5", 1, 2, 3)

	l.etcdplay(0, "run", "move-leader", "--yes", "-i", inventory, "--var", "to="+hostName(3))
	l.addDropin(2, "obstacle", `ExecStartPre=/bin/sh -c "if /usr/bin/etcd --version | grep -q 'Version: 3.6'; then echo no room for 3.6 >&2; exit 1; fi"`)
	out := l.upgrade(1, "3.6", inventory)
	for _, want := range []string{"no room for 3.6", "etcdplay resume "} {
		if !strings.Contains(out, want) {
			t.Errorf("a program that does not start: no %q in\n%s", want, out)
		}
	}
	l.whole(1, 2, 3)
	if got := l.versions(2); got != (versions{l.releases["3.5"], "3.5.0"}) {
		t.Errorf("%s, whose new program did not start, runs %+v", hostName(2), got)
	}
	l.shell(2, "rm /etc/systemd/system/etcd.service.d/10-obstacle.conf && systemctl daemon-reload")
	l.etcdplay(0, "resume", "--yes")
	l.runs("3.6", 1, 2, 3)

	l.upgrade(0, "3.7", inventory)
	l.runs("3.7", 1, 2, 3)
	report, err := clients.Stop()
	t.Log(report)
	if err != nil {
		t.Error(err)
	}
}

// newUpgradeLab is a lab whose first three hosts run Debian's etcd 3.4 in this layout.
func newUpgradeLab(t *testing.T, layout, owner string) *lab {
	t.Helper()
	return newUpgradeLabOf(t, "3.4", 3, layout, owner)
}

// newUpgradeLabOf is newUpgradeLab with further hosts.
func newUpgradeLabOf(t *testing.T, version string, hosts int, layout, owner string) *lab {
	t.Helper()
	l := newLab(t, version, hosts)
	i := slices.IndexFunc(programtest.Layouts, func(l programtest.Layout) bool { return l.Name == layout })
	l.installation = &programtest.Layouts[i]
	l.install(owner)
	l.etcdctl(1, "put", "greeting", "hello")
	l.publish()
	return l
}

// publish makes the folder from which a site installs releases of etcd.
func (l *lab) publish() {
	l.t.Helper()
	l.releases = map[string]string{}
	folder := filepath.Join(l.files, "releases")
	for _, minor := range []string{"3.5", "3.6", "3.7"} {
		program := programtest.Etcd(l.t, minor)
		out, err := exec.Command(program, "--version").Output()
		found := regexp.MustCompile(`etcd Version: (\S+)`).FindSubmatch(out)
		if err != nil || found == nil {
			l.t.Fatalf("%s --version: %v\n%s", program, err, out)
		}
		version := string(found[1])
		l.releases[minor] = version
		if err := os.MkdirAll(filepath.Join(folder, version), 0o755); err != nil {
			l.t.Fatal(err)
		}
		if err := os.Symlink(program, filepath.Join(folder, version, "etcd")); err != nil {
			l.t.Fatal(err)
		}
	}
	if out, err := exec.Command("sh", "-c", `cd "$1" && for d in *; do (cd "$d" && sha256sum etcd >SHA256SUMS) || exit; done`, "sh", folder).CombinedOutput(); err != nil {
		l.t.Fatalf("%v\n%s", err, out)
	}
	l.source = filepath.Join(folder, "{version}", "etcd")
}

// upgrade takes the cluster to the newest patch of a minor release, which has to end with this
// exit code.
func (l *lab) upgrade(code int, minor, inventory string) string {
	l.t.Helper()
	return l.etcdplay(code, "run", "upgrade", "--yes", "-i", inventory, "--var", "to="+l.releases[minor], "--var", "source="+l.source)
}

// runs fails unless the cluster is whole, and these hosts run that release in all respects.
func (l *lab) runs(minor string, hosts ...int) {
	l.t.Helper()
	l.whole(hosts...)
	for _, host := range hosts {
		if got, want := l.versions(host), (versions{l.releases[minor], minor + ".0"}); got != want {
			l.t.Errorf("%s runs %+v, want %+v", hostName(host), got, want)
		}
	}
	if minor < "3.6" {
		return
	}
	l.version = minor // older releases of etcdctl do not show the version of the storage
	var all []struct {
		Endpoint string
		Status   struct{ StorageVersion string }
	}
	if err := json.Unmarshal([]byte(l.etcdctl(hosts[0], "endpoint", "status", "--cluster", "-w", "json")), &all); err != nil {
		l.t.Fatal(err)
	}
	for _, m := range all {
		if m.Status.StorageVersion != minor+".0" {
			l.t.Errorf("%s stores its data as etcd %s, want %s.0", m.Endpoint, m.Status.StorageVersion, minor)
		}
	}
	if len(all) != len(hosts) {
		l.t.Errorf("%d members have a status, want %d", len(all), len(hosts))
	}
}
