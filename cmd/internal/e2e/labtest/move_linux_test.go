package labtest

import (
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest/load"
)

// TestLabMove moves three members to three new hosts under load, and measures from outside what the cluster
// tolerates meanwhile.
func TestLabMove(t *testing.T) {
	l := newLab(t, "3.5", 6)
	l.bootstrap(3, "")
	var hosts []clientv3.Config
	for host := 1; host <= 6; host++ {
		hosts = append(hosts, clientv3.Config{Endpoints: []string{l.client(host)}, Logger: zap.NewNop(), DialOptions: l.dialMember(host)})
	}
	stop, err := load.WatchTolerance(hosts...)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	clients := l.useMembers(6)
	clients.MayBeRefused = true

	out := l.etcdplay(0, "run", "move-cluster", "--yes", "-i", l.inventory("core", 3, nil), "--var", "to="+hostName(4)+","+hostName(5)+","+hostName(6))
	got := stop()
	report, err := clients.Stop()
	if t.Logf("%+v; %s", got, report); err != nil {
		t.Error(err)
	}
	if got.Least != 1 || slices.Max(got.Sizes) != 6 {
		t.Errorf("got %+v, want a tolerance of 1 on the way over 6 voters\n%s", got, out)
	}
	l.whole(4, 5, 6)
	for host := 1; host <= 3; host++ {
		if state, _ := l.tryShell(host, "systemctl start etcd-member; systemctl is-active etcd-member"); !strings.HasSuffix(state, "inactive\n") {
			t.Errorf("%s after a start of etcd: %s", hostName(host), state)
		}
		l.shell(host+3, "systemctl is-enabled etcd-member")
	}
}
