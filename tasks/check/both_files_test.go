package check

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/sources"
)

func TestShortWALDoesNotHideLostKeys(t *testing.T) {
	for _, lacksWrites := range []bool{false, true} {
		f := withData(1)
		f.Hosts[0].WALLacksWrites = lacksWrites
		f.Database.MemberID, f.Database.Committed, f.Database.Applied = "1", 50, 100
		f.wantAdvice(t, "even_if_healthy", "stop-member", "restore-v3")
		f.Database.Missing.Count = 37
		f.wantAdvice(t, "stop-member --var hosts=a", "even_if_healthy|Rebuild", "")
	}
}

// With damage to both files, only the salvage finds out whose data a host has.
func TestSalvageOfUnreadableWAL(t *testing.T) {
	for clusterID, want := range map[string]string{"c1": "restore-v3", "c2": ""} {
		f := healthy(1)
		f.Client.ID = "c1"
		d := f.cutPower()[0]
		damage(d)
		d.LogReadable, d.Member, d.Cluster, d.Index, d.LastWrite = false, "", "", 0, 0
		if !judge(f.Facts).HasUnfinishedTrial() {
			t.Error("repair would try no salvage")
		}
		f.Hosts[0].Salvage = &facts.Salvage{}
		f.Sources.Sources = []sources.Source{{
			Kind: sources.Salvage, Name: "a", ClusterID: clusterID, Begin: now, End: now, Revision: 60, Playbook: "restore-v3", Vars: []string{"salvage=a"},
		}}
		if got := firstRemedy(f).Playbook; got != want {
			t.Errorf("with data of cluster %s: got %q, want %q", clusterID, got, want)
		}
	}
}
