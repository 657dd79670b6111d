package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestLabOwnedTree has program, settings and data in one tree that belongs to etcd's user. The plans
// of replace, configure and restore name the folder and the cure, and after that all three work.
func TestLabOwnedTree(t *testing.T) {
	l, inventory := relocatedLab(t, `mkdir -p /srv/etcd/bin /srv/etcd/conf /srv/etcd/data && mv /var/lib/etcd /srv/etcd/data/default.etcd && cp /opt/etcd/etcd /srv/etcd/bin
sed -i -e 's|/usr/local/bin/etcd|/srv/etcd/bin/etcd|' -e '/--data-dir=/d' -e '/--snapshot-count=/d' /etc/systemd/system/etcd.service
printf 'ETCD_DATA_DIR=/srv/etcd/data/default.etcd\nETCD_SNAPSHOT_COUNT=50000\n' >/srv/etcd/conf/etcd.conf && chown -R etcd: /srv/etcd`,
		"User=etcd\nEnvironmentFile=/srv/etcd/conf/etcd.conf\nWorkingDirectory=/")
	layout := *l.installation
	layout.DataDir = "/srv/etcd/data/default.etcd"
	l.installation = &layout
	snapshot := filepath.Join(l.files, "early.db")
	l.etcdctl(1, "snapshot", "save", snapshot)
	const cure = "chown root /srv/etcd"
	l.refuses(3, cure, "configure", "-i", inventory, "--var", "set=snapshot-count=20000")
	l.refuses(3, cure, "restore-v3", "-i", inventory, "--var", "snapshot="+snapshot, "--var", "even_if_healthy=true")
	l.wreck(2)
	l.refuses(3, cure, "replace-member", "-i", inventory, "--var", "failed="+hostName(2))
	for host := 1; host <= 3; host++ {
		l.shell(host, cure)
	}
	l.replaceConfigureRestore(inventory, func() {})
	l.prints(2, "stat -c %U /srv/etcd/data/default.etcd/member/snap/db; grep COUNT /srv/etcd/conf/etcd.conf", "etcd\nETCD_SNAPSHOT_COUNT=20000\n")

	// The folder of a scheduled backup belongs to its user, and a backup by hand is stored there too.
	inventory = l.initialize("core")
	text, err := os.ReadFile(inventory)
	if err != nil {
		t.Fatal(err)
	}
	text = fmt.Appendf(text, "backup \"nas\" {\n  host = %q\n  directory = \"/srv/backups\"\n}\n", hostName(4))
	if err := os.WriteFile(inventory, text, 0o600); err != nil {
		t.Fatal(err)
	}
	l.shell(4, "install -d -o etcd -g etcd /srv/backups/etcd")
	l.etcdplay(0, "run", "backup", "--yes", "-i", inventory)
	l.prints(4, "stat -c %U /srv/backups/etcd/*", "etcd\netcd\n")
}
