package etcdunit

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
)

func TestStartsAtBoot(t *testing.T) {
	for state, want := range map[string]bool{"enabled": true, "static": true, "disabled": false, "masked": false, "masked-runtime": false} {
		u := conn.Unit{UnitFileState: state, FragmentPath: "/etc/systemd/system/etcd.service"}
		if got := (Host{Unit: u}).StartsAtBoot(); got != want {
			t.Errorf("%s: got %v, want %v", state, got, want)
		}
		// etcd_configure enables what does not start, and systemctl refuses that for a masked unit.
		if got, want := (&Configuration{systemd: u}).StartsAtBoot(), state != "disabled"; got != want {
			t.Errorf("the configuration, %s: got %v, want %v", state, got, want)
		}
	}
}
