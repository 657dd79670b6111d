package labtest

import (
	"slices"
	"strings"
	"testing"
)

// TestLabNoForwarding prohibits forwarding on the host of a member and on a spare.
func TestLabNoForwarding(t *testing.T) {
	for _, transport := range []string{"native", "openssh"} {
		t.Run("transport="+transport, func(t *testing.T) { testNoForwarding(t, transport) })
	}
}

func testNoForwarding(t *testing.T, transport string) {
	l := newLab(t, "3.6", 4)
	needPrograms(t, "nft")
	l.bootstrap(3, "")
	l.connection = "\n  transport = \"" + transport + "\""
	inventory := l.inventory("root", 3, nil)
	for _, host := range []int{3, 4} {
		l.shell(host, "echo DisableForwarding yes >/etc/ssh/sshd_config.d/00-closed.conf && systemctl restart ssh")
	}
	drop := func(match string) {
		rules := "table bridge fault {\nchain out {\ntype filter hook postrouting priority 0\n" + match + " drop\n}\n}\n"
		l.lab(l.inHub("nft", "-f", l.file("fault.nft", rules))...)
	}
	fails := func(want string, args ...string) {
		t.Helper()
		out, code := l.attempt(nil, slices.Concat(args, []string{"-i", inventory})...)
		if code == 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%v: got exit code %d, want a failure with %q\n%s", args, code, want, out)
		}
	}
	const third, spare = "--var=failed=demo-etcd-3", "--var=replacement=demo-etcd-4"

	fails("demo-etcd-3 is healthy", "plan", "replace-member", third)

	drop("ip daddr " + address(4) + " tcp dport 2379")
	fails("could not see a new member on demo-etcd-4", "plan", "scale", "--var=new=demo-etcd-4")
	l.passPackets()

	drop("ip daddr " + address(3) + " tcp dport 2379")
	fails("Cannot determine whether member demo-etcd-3 serves", "check")
	fails("demo-etcd-3 may be healthy", "plan", "replace-member", third, spare)
	fails("could not see a new member on demo-etcd-3", "plan", "replace-member", third, "--var=even_if_healthy=true")
	l.passPackets()

	// The machine is lost, and the spare's closed port can be reached only from the other hosts.
	drop("ip daddr " + address(3))
	drop("ip saddr " + address(254) + " tcp dport 2379")
	l.etcdplay(0, "run", "replace-member", third, spare, "--yes", "-i", inventory)
	l.passPackets()
	l.whole(1, 2, 4)
}
