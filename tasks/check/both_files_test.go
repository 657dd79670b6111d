package check

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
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
		damageBothFiles(f.cutPower()[0])
		if !judge(f.Facts).HasUnfinishedTrial() {
			t.Error("repair would try no salvage")
		}
		f.addSalvage(clusterID, 0)
		if got := firstRemedy(f).Playbook; got != want {
			t.Errorf("with data of cluster %s: got %q, want %q", clusterID, got, want)
		}
	}
}

// damageBothFiles leaves nothing that identifies the data of a member.
func damageBothFiles(d *memberdata.Observation) {
	damage(d)
	d.LogReadable, d.Member, d.Cluster, d.Index, d.LastWrite = false, "", "", 0, 0
}

// addSalvage adds a complete salvage of host a, at revision 60.
func (f *fixture) addSalvage(clusterID string, uncommitted int64) {
	f.Hosts[0].Salvage = &facts.Salvage{}
	f.Sources.Sources = append(f.Sources.Sources, sources.Source{
		Kind: sources.Salvage, Name: "a", Title: "the salvaged data of a", ClusterID: clusterID, Begin: now, End: now,
		Revision: 60, Uncommitted: uncommitted, Playbook: "restore-v3", Vars: []string{"salvage=a"},
	})
}

// The intact member is at revision 50.
func TestUncommittedEntriesOfUnreadableWAL(t *testing.T) {
	for uncommitted, want := range map[int64]string{2: "restore-v3", 20: "recover-quorum-v3"} {
		f := withData(3)
		data := f.cutPower()
		damageBothFiles(data[0])
		damage(data[1])
		f.addSalvage("c1", uncommitted)
		if got := firstRemedy(f).Playbook; got != want {
			t.Errorf("with %d uncommitted revisions: got %q, want %q", uncommitted, got, want)
		}
	}
}

// The backup is of the cluster c1. A restore may have given the cluster another ID since, or the WAL may have lost its ID.
func TestUnidentifiedDataBesideOlderBackup(t *testing.T) {
	for _, c := range []struct{ clusterID, restoredBy, want string }{
		{"c2", "run", "salvage=a"},
		{"c2", "", "salvage=a"},
		{"", "", "salvage=a"},
		{"", "run", "snapshot=latest"},
	} {
		f := healthy(1)
		damageBothFiles(f.cutPower()[0])
		f.Hosts[0].RestoredBy = c.restoredBy
		f.addBackup(30)
		f.addSalvage(c.clusterID, 0)
		got := firstRemedy(f)
		text := judge(f.Facts).Findings[0].Cause + got.Cost
		if strings.Join(got.Vars, " ") != c.want || !strings.Contains(text, "the salvaged data of a") {
			t.Errorf("%+v: got %q and %q, which must name the salvage", c, got.Vars, text)
		}
	}
}
