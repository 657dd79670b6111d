package world

import "testing"

// TestMayInstall refuses what etcd refuses at its start, when the old program is gone.
func TestMayInstall(t *testing.T) {
	for _, c := range []struct {
		running   []string
		downgrade string
		version   string
		want      bool
	}{
		{[]string{"3.5.35", "3.5.35"}, "", "3.6.16", true},
		{[]string{"3.6.16", "3.5.35"}, "", "3.6.16", true},
		{[]string{"3.6.16", "3.5.35"}, "", "3.5.35", true},
		{[]string{"3.6.16", "3.6.16"}, "", "3.6.11", true},
		{[]string{"3.5.35", "3.4.45"}, "", "3.6.16", false},
		{[]string{"3.6.16", "3.6.16"}, "", "3.5.35", false},
		{[]string{"3.6.16", "3.6.16"}, "3.5.0", "3.5.35", true},
		{[]string{"3.7.3", "3.6.16"}, "3.6.0", "3.5.35", false},
		{[]string{"", "3.5.35"}, "", "3.6.16", true},
		{nil, "", "3.6.16", true},
	} {
		cluster := Cluster{Known: true, Downgrade: c.downgrade}
		for _, v := range c.running {
			cluster.Members = append(cluster.Members, Member{Version: v})
		}
		if v := cluster.MayInstall(c.version); v.OK() != c.want {
			t.Errorf("%v, downgrade %q, install %s: got %v, want allowed: %t", c.running, c.downgrade, c.version, v.Err(), c.want)
		}
	}
}

func TestCheckReadable(t *testing.T) {
	for cluster, want := range map[string]bool{"3.5.0": true, "3.4.0": true, "3.6.0": false, "4.0.0": false, "": true} {
		if c := CheckReadable("3.5.35", cluster); c.Holds != want {
			t.Errorf("3.5.35 in a cluster of version %q: got %t, want %t", cluster, c.Holds, want)
		}
	}
}

// TestProgramInModel holds that a member of the model changes its version with its next start.
func TestProgramInModel(t *testing.T) {
	w := &World{Cluster: Cluster{Known: true, Unit: "etcd.service", Members: []Member{{ID: "1", Host: "n1", Version: "3.5.35", Health: Healthy}}}}
	w.SetProgram("n1", "3.6.16")
	for _, step := range []struct{ state, want string }{{"started", "3.5.35"}, {"restarted", "3.6.16"}} {
		if w.SetUnit("n1", "etcd.service", step.state); w.Cluster.Members[0].Version != step.want {
			t.Errorf("%s: got %s, want %s", step.state, w.Cluster.Members[0].Version, step.want)
		}
	}
	w = w.Clone()
	w.SetProgram("n1", "3.7.3")
	w.SetUnit("n1", "etcd.service", "stopped")
	if w.SetUnit("n1", "etcd.service", "started"); w.Cluster.Members[0].Version != "3.7.3" {
		t.Errorf("after a stop and a start: got %s, want 3.7.3", w.Cluster.Members[0].Version)
	}
}

func TestIsFarRelease(t *testing.T) {
	for _, c := range []struct {
		running []string
		version string
		want    bool
	}{
		{[]string{"", "3.5.35", "3.5.35"}, "3.4.45", false},
		{[]string{"", "3.6.16", "3.6.16"}, "3.4.45", true},
		{[]string{"", "3.5.35", "3.6.16"}, "3.4.45", true},
		{[]string{"", "3.5.35", "3.5.35"}, "3.7.3", true},
		{[]string{"", ""}, "3.7.3", false},
	} {
		var cluster Cluster
		for _, v := range c.running {
			cluster.Members = append(cluster.Members, Member{Version: v})
		}
		if got := cluster.IsFarRelease(c.version); got != c.want {
			t.Errorf("%s beside %q: got %t, want %t", c.version, c.running, got, c.want)
		}
	}
}
