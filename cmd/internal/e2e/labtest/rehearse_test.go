package labtest

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// TestLabRehearse rehearses on hosts that are like real ones: first nothing is wrong. Then the unit
// does not start again on two hosts.
func TestLabRehearse(t *testing.T) {
	l := newLab(t, "3.6", 3)
	l.bootstrap(3, "")
	inventory := l.inventory("core", 3, nil)
	before := l.unitFiles()
	etcds := t.TempDir()
	if _, err := programtest.LinkReleases(etcds); err != nil {
		t.Fatal(err)
	}
	rehearse := []string{"rehearse", "rolling-restart", "--read-hosts", "-i", inventory, "--etcd", etcds + "/{version}/etcd"}
	out := l.etcdplay(0, rehearse...)
	if strings.Contains(out, "Would fail") {
		t.Errorf("findings without a fault:\n%s", out)
	}

	l.addDropin(1, "ready", "ExecStartPre=/usr/bin/test -f /etc/etcd-is-ready")
	l.addDropin(2, "user", "User=ghost")
	out = l.etcdplay(1, rehearse...)
	for _, want := range []string{
		"the command /usr/bin/test -f /etc/etcd-is-ready fails (/etc/systemd/system/etcd-member.service.d/10-ready.conf:2)",
		"The user ghost does not exist (User=ghost in /etc/systemd/system/etcd-member.service.d/10-user.conf:2)",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in\n%s", want, out)
		}
	}
	l.shell(1, "rm /etc/systemd/system/etcd-member.service.d/10-ready.conf && systemctl daemon-reload")
	l.shell(2, "rm /etc/systemd/system/etcd-member.service.d/10-user.conf && systemctl daemon-reload")
	if after := l.unitFiles(); after != before {
		t.Errorf("the hosts have changed:\n%s\n%s", before, after)
	}
}

// unitFiles returns what the hosts have of etcd's unit, and which start of it runs.
func (l *lab) unitFiles() (text string) {
	for host := 1; host <= l.hosts; host++ {
		text += l.shell(host, `find /etc /usr/lib/coreos /opt -xdev -type f | sort | xargs -d '\n' sha256sum; systemctl show -p InvocationID etcd-member.service`)
	}
	return text
}
