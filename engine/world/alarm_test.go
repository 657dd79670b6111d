package world

import (
	"strings"
	"testing"
)

// TestAlarmAdvice: each command can be typed as it is.
func TestAlarmAdvice(t *testing.T) {
	c := clusterOf([]kind{down, up, up})
	c.Members[1].ClientURLs = []string{"https://b:2379"}
	c.Alarms = []Alarm{{Member: "a1", Kind: NoSpace}, {Member: "ff", Kind: NoSpace}, {Kind: Corrupt}}
	c.ClientOptions = "--cacert=/ca.pem --user=root"
	all := c.AlarmAdvice(7)
	if len(all) != 2 || all[0].Kind != Corrupt || all[1].Kind != NoSpace {
		t.Fatalf("got %+v", all)
	}
	const etcdctl = "`etcdctl --endpoints=https://b:2379 --cacert=/ca.pem --user=root "
	for _, want := range []string{etcdctl + "compact 7`", etcdctl + "defrag --cluster`", etcdctl + "alarm disarm`"} {
		if !strings.Contains(all[1].Cure, want) {
			t.Errorf("got %q, want %s in it", all[1].Cure, want)
		}
	}
	if want := "on ff (no longer a member), m1 makes etcd refuse writes"; !strings.Contains(all[1].What, want) {
		t.Errorf("got %q, want %q in it", all[1].What, want)
	}
	if strings.Contains(all[1].Cure, "free-space") {
		t.Errorf("without an inventory: got %q", all[1].Cure)
	}
	c.Inventory = map[string][]string{"b": {"https://b:2380"}}
	if got, want := c.AlarmAdvice(7)[1].Cure, "free up space and disarm the alarm: `etcdplay run free-space`, or by hand: "+etcdctl; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q at its beginning", got, want)
	}
	c.Members[2].Version = "3.3.27"
	if got := c.Etcdctl("alarm disarm"); !strings.HasPrefix(got, "`ETCDCTL_API=3 etcdctl ") {
		t.Errorf("for etcd 3.3: got %s", got)
	}
}
