package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest/load"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

const (
	// spareDisk is outside /dev, because systemd in a container ignores the entries of fstab for devices there.
	spareDisk  = "/spare-disk"
	spareEntry = spareDisk + " /ssd ext4 nofail 0 0"
	movedData  = "/ssd/etcd"
)

// TestLabMoveData moves all members to another file system while clients write. The old directory is a mount point on
// one host, and below a directory of etcd's user on another, as on Debian. The third has a unit that may write nowhere else.
func TestLabMoveData(t *testing.T) {
	l, _ := relocatedLab(t, "chown -R etcd: /var/lib/etcd", "User=etcd")
	l.shell(1, `systemctl stop etcd && cd /var/lib && mv etcd /old-disk && mkdir etcd && mount --bind /old-disk etcd && systemctl start etcd`)
	l.shell(2, `systemctl stop etcd && cd /var/lib/etcd && install -d -m 700 -o etcd -g etcd default && mv member default &&
sed -i 's,data-dir=/var/lib/etcd,&/default,' /etc/systemd/system/etcd.service && systemctl daemon-reload && systemctl start etcd`)
	l.addDropin(3, "strict", "ProtectSystem=strict\nStateDirectory=etcd\nStateDirectoryMode=0700")
	l.shell(3, "systemctl restart etcd")
	for host := 1; host <= 3; host++ {
		l.addSpareDisk(host)
		l.shell(host, "systemctl enable -q etcd")
	}
	inventory := l.inventory("core", 3, nil)
	move := []string{"move-data", "-i", inventory, "--var", "to=" + movedData}

	clients := l.useMembers(3)
	l.etcdplay(0, append([]string{"run", "--yes"}, move...)...)
	l.stopMoveClients(clients)

	clients = l.useMembers(3)
	clients.MayBeRefused = true // a leader may lose its power
	for host := 1; host <= 3; host++ {
		l.reboot(host)
		l.awaitMoved(host)
		l.prints(host, "stat -c '%a %U:%G' /ssd/etcd /ssd/etcd/member /ssd/etcd/member/snap/db", "700 etcd:etcd\n700 etcd:etcd\n600 etcd:etcd\n")
	}
	l.etcdplay(0, append([]string{"plan", "--detailed-exitcode"}, move...)...)

	// Without its disk, etcd does not start empty in the directory below the mount point.
	l.shell(2, ": >/etc/fstab")
	l.reboot(2)
	l.eventually("the start is refused", func() bool {
		_, err := l.tryShell(2, "journalctl -b -u etcd | grep -i 'assert'")
		return err == nil
	})
	l.prints(2, "ls /ssd", "")
	l.shell(2, "echo '"+spareEntry+"' >/etc/fstab && systemctl daemon-reload && systemctl start etcd")
	l.awaitMoved(2)

	// Another tool puts the old setting back. check reports that while etcd runs, and a restart finds no stale data.
	const setDataDir = "sed -i 's,data-dir=[^ ]*,data-dir=%s,' /etc/systemd/system/etcd.service && systemctl daemon-reload"
	l.shell(3, fmt.Sprintf(setDataDir, "/var/lib/etcd"))
	if out, code := l.attempt(nil, "check", "-i", inventory); code == 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), "/var/lib/etcd, which contains no member data") {
		t.Errorf("check with the old setting: exit code %d\n%s", code, out)
	}
	l.shell(3, "! systemctl restart etcd && test -f /var/lib/etcd/member")
	l.shell(3, fmt.Sprintf(setDataDir, movedData)+" && systemctl restart etcd")
	l.awaitMoved(3)

	l.stopMoveClients(clients)
	l.whole(1, 2, 3)
}

// TestLabMoveDataRefused asks the genuine systemd about mounts that would not return, and about units that hide the directory.
func TestLabMoveDataRefused(t *testing.T) {
	l := newLab(t, "3.6", 1)
	l.bootstrap(1, "")
	l.addSpareDisk(1)
	move := []string{"move-data", "-i", l.inventory("core", 1, nil), "--var", "allow_downtime=true", "--var", "to=" + movedData}
	const (
		reload    = "; systemctl daemon-reload"
		unlisted  = ": >/etc/fstab" + reload
		mountUnit = `: >/etc/fstab; printf '[Mount]\nWhat=` + spareDisk + `\nWhere=/ssd\n[Install]\nWantedBy=local-fs.target\n' >/etc/systemd/system/ssd.mount` + reload
		bound     = `umount /ssd; mount ` + spareDisk + ` /mnt; mount --bind /mnt /ssd; echo /mnt /ssd none bind >/etc/fstab`
		directive = `printf '[Service]\n%s\n' >/etc/systemd/system/etcd-member.service.d/90-test.conf `
	)
	for _, c := range []struct{ change, want string }{
		{"true", ""},
		{unlisted, "neither /etc/fstab nor a permanent mount unit lists it"},
		{": >/etc/fstab", "systemd has not read /etc/fstab since it changed"},
		{"sed -i s/nofail/noauto/ /etc/fstab" + reload, "not for the boot"},
		{"sed -i s/spare-disk/other-disk/ /etc/fstab" + reload, "would mount /other-disk there"},
		{"umount /ssd", "/ssd is not mounted, although /etc/fstab lists it"},
		{"umount /ssd; echo tmpfs /ssd tmpfs defaults >/etc/fstab" + reload + "; mount /ssd", "is in memory (tmpfs)"},
		{"mount -o remount,ro /ssd", "mounted read-only"},
		{mountUnit, "ssd.mount is not enabled"},
		{mountUnit + "; systemctl enable -q ssd.mount", ""},
		{bound + reload, "/mnt would not be mounted after a reboot"},
		{bound + "; echo " + spareDisk + " /mnt ext4 defaults >>/etc/fstab" + reload, ""},
		{"chmod 700 /ssd", "etcd's user cannot enter /ssd"},
		{"fallocate -l 800M /ssd/large", "new WAL files need"},
		{"mv /usr/bin/diff /root", "a program for the copy is missing"},
		{"mv /root/diff /usr/bin", ""},
		{directive + "InaccessiblePaths=/ssd" + reload, "changes what etcd sees at /ssd/etcd"},
		{directive + "DynamicUser=yes" + reload, "has DynamicUser=yes"},
	} {
		l.shell(1, "set -e; "+c.change)
		if c.want == "" {
			l.etcdplay(0, append([]string{"plan"}, move...)...)
		} else {
			l.refuses(3, c.want, move...)
		}
		l.shell(1, `cd /etc/systemd/system; rm -f ssd.mount */ssd.mount */90-test.conf; umount -q /ssd /mnt
echo '`+spareEntry+`' >/etc/fstab && systemctl daemon-reload && mount /ssd && chmod 755 /ssd && rm -f /ssd/large`)
	}
}

// TestLabMoveDataKilled kills a move while clients write, and reboots the host before it resumes or aborts the run.
func TestLabMoveDataKilled(t *testing.T) {
	for _, then := range []string{"resume", "abort"} {
		t.Run("then="+then, func(t *testing.T) { killMoveData(t, then) })
	}
}

func killMoveData(t *testing.T, then string) {
	if conntest.WantsSlow() {
		programtest.Program(t, "faultinject")
	}
	l := newLab(t, "3.6", 3)
	l.bootstrap(3, "")
	l.addSpareDisk(2)
	l.shell(2, "systemctl enable -q etcd-member")
	inventory := l.inventory("core", 3, nil)
	moveTo := func(dir string) []string {
		return []string{"run", "move-data", "--yes", "-i", inventory, "--var", "members=" + hostName(2), "--var", "to=" + dir}
	}
	moveBack := func() {
		l.etcdplay(0, moveTo("/var/lib/etcd")...)
		l.shell(2, "rm -rf /ssd/etcd /var/lib/etcd/member.moved-*")
	}
	clients := l.useMembers(3)
	clients.MayBeRefused = true // a leader may lose its power
	file := filepath.Join(t.TempDir(), "points")
	if out, code := l.attempt([]string{"ETCDPLAY_KILL_COUNT=" + file}, moveTo(movedData)...); code != 0 {
		t.Fatalf("undisturbed run: exit code %d\n%s", code, out)
	}
	moveBack()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	points := strings.Split(string(text), "\n")
	first := slices.IndexFunc(points, func(p string) bool { return strings.HasSuffix(p, "/task.stop") })
	last := slices.IndexFunc(points, func(p string) bool { return strings.HasSuffix(p, "/task.done") })
	for _, n := range sample.Points(t, 1, last-first) {
		n += first
		t.Logf("point %d (%s), then %s", n, points[n-1], then)
		if out, code := l.attempt([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(n)}, moveTo(movedData)...); code != -1 {
			t.Fatalf("exit code %d, want to be killed\n%s", code, out)
		}
		l.reboot(2)
		runs, _ := filepath.Glob(filepath.Join(l.state, "etcdplay/runs/2*")) // the pattern is right
		l.etcdplay(0, then, "--yes", filepath.Base(runs[len(runs)-1]))
		if then == "resume" {
			l.awaitMoved(2)
		}
		l.whole(1, 2, 3)
		l.prints(2, "ls -d /ssd/etcd/member/ /var/lib/etcd/member/ /ssd/etcd/member.copy-* /var/lib/etcd/member.copy-* 2>/dev/null | wc -l", "1\n")
		moveBack()
	}
	l.stopMoveClients(clients)
}

// stopMoveClients fails if a write that was accepted is lost.
func (l *lab) stopMoveClients(clients *load.Clients) {
	l.t.Helper()
	report, err := clients.Stop()
	l.t.Log(report)
	if err != nil {
		l.t.Error(err)
	}
}

// addSpareDisk gives a host an empty disk of 1 GB with ext4, which its own systemd mounts at /ssd.
func (l *lab) addSpareDisk(host int) {
	l.t.Helper()
	needPrograms(l.t, "mkfs.ext4", "losetup")
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		conntest.Skip(l.t, "the test needs loop devices")
	}
	defer rig.SetUp(l.t)()
	dir := filepath.Join(l.dir, fmt.Sprint(host))
	image := filepath.Join(dir, "spare-disk")
	l.runOutside("mkfs.ext4", "-q", "-m", "0", image, "1G")
	name := l.runOutside("losetup", "--find", "--show", image)
	device, err := os.Open(name)
	// The kernel frees a device that is detached while it is open once its last user has gone, even if the test is killed.
	l.runOutside("losetup", "--detach", name)
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = device.Close() }) // nothing was written through it
	l.runOutside("cp", "-a", name, filepath.Join(dir, "root", spareDisk))
	l.shell(host, "mkdir /ssd && echo '"+spareEntry+"' >/etc/fstab && systemctl daemon-reload && systemctl start ssd.mount")
}

// awaitMoved waits until the member of a host serves, and expects its open database on the spare disk.
func (l *lab) awaitMoved(host int) {
	l.t.Helper()
	l.eventually(hostName(host)+" serves", func() bool {
		_, err := l.try(host, "endpoint", "health")
		return err == nil
	})
	unit, _ := l.service()
	l.shell(host, "mountpoint /ssd && readlink /proc/$(systemctl show -p MainPID --value "+unit+")/fd/* | grep -x "+movedData+"/member/snap/db")
}
