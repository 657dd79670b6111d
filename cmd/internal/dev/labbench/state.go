package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// What a round leaves on a host, and how a member of the beginning looks there.
const (
	forget = `
		rm -rf /run/etcdplay /var/lib/etcdplay /var/tmp/* /var/lib/etcd[._]*
	`
	forgetUnit = `
		for d in /etc/systemd/system /etc/systemd/system.control /run/systemd/system /run/systemd/system.control /run/systemd/transient; do
			rm -rf $d/etcd-member.service.d
			[ $d = /etc/systemd/system ] || rm -rf $d/etcd-member.service
		done
	`
	// The data directory of the image cannot be renamed: it is on another layer of the
	// host's root file system.
	freshData = `
		rm -rf /var/lib/etcd && install -d -m 0700 -o etcd -g etcd /var/lib/etcd
	`
	spoiltData = `
		install -d -m 0700 -o etcd -g etcd /var/lib/etcd/member /var/lib/etcd/member/snap /var/lib/etcd/member/wal
		for f in snap/db wal/0000000000000000-0000000000000000.wal; do
			head -c 65536 /dev/urandom >/var/lib/etcd/member/$f && chown etcd:etcd /var/lib/etcd/member/$f
		done
	`
)

// picture prints what a round could leave on a host, or profit from: the units of
// etcd, the files that configure anything, those of etcdplay, old data, and processes
// that have stayed. Connections, their shells and the script itself are left out.
const picture = `
	export LC_ALL=C
	for unit in etcd-member etcd; do
		systemctl show $unit -p Id -p LoadState -p ActiveState -p SubState -p Result -p NRestarts -p UnitFileState -p FragmentPath -p DropInPaths -p NeedDaemonReload
	done
	find /etc /root /usr/local /var/tmp /run/systemd/system /run/systemd/system.control /run/systemd/transient /run/etcdplay /var/lib/etcdplay -mindepth 1 \
		-printf '%p %y %m %u:%g %l\n' 2>/dev/null | sort
	find /etc/systemd -type f -exec sha256sum {} + | sort -k 2
	ls -d /var/lib/etcd*
	systemctl -q is-active etcd-member || systemctl -q is-active etcd || find /var/lib/etcd -type f -printf '%p %m %u:%g %s\n' | sort
	session() { read -r _ _ _ _ _ session _; }
	session </proc/self/stat
	own=$session
	for p in /proc/[0-9]*; do
		read -r name 2>/dev/null <$p/comm && session 2>/dev/null <$p/stat || continue
		[ "$session" = "$own" ] || [ "$name" = sshd ] || [ "$name" = sh ] || [ "$name" = sleep ] || echo "process $name"
	done | sort
`

// isSame is nil if the hosts are in the same state as when it was called first. It waits a
// moment for processes that are about to end.
func (c *cluster) isSame(ctx context.Context) error {
	for try := 0; ; try++ {
		now, err := c.outputs(picture, "")
		if err != nil {
			return err
		}
		if len(c.before) == 0 {
			c.before = now
		}
		var d strings.Builder
		for n := 1; n <= 3; n++ {
			d.WriteString(differences(c.before[n], now[n]))
		}
		if d.String() == "" {
			return nil
		}
		if try == 20 {
			return fmt.Errorf("the hosts are not as they were before the first round:\n%s", d.String())
		}
		if err := rest(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

// differences lists the lines that only one of two texts has.
func differences(before, now string) string {
	old, lines := strings.Split(before, "\n"), strings.Split(now, "\n")
	var b strings.Builder
	for _, l := range old {
		if !slices.Contains(lines, l) {
			fmt.Fprintf(&b, "- %s\n", l)
		}
	}
	for _, l := range lines {
		if !slices.Contains(old, l) {
			fmt.Fprintf(&b, "+ %s\n", l)
		}
	}
	return b.String()
}

// fresh is the same for this machine: no round has a state from before, and all have
// their programs and the snapshot in the page cache.
func (s setup) fresh() error {
	if err := os.RemoveAll(s.state()); err != nil {
		return err
	}
	programs := []string{s.Etcdplay, filepath.Join(s.Etcd, "etcd"), filepath.Join(s.Etcd, "etcdctl")}
	if _, err := os.Stat(s.snapshot()); err == nil {
		programs = append(programs, s.snapshot())
	}
	for _, name := range []string{"bash", "ssh"} {
		path, err := exec.LookPath(name)
		if err != nil {
			return err
		}
		programs = append(programs, path)
	}
	for _, path := range programs {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, f)
		f.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// state is etcdplay's folder on this machine.
func (s setup) state() string { return filepath.Join(s.Lab, "state") }
