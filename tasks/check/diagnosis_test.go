package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// withData is healthy for a cluster at revision 50 and index 100, whose inventory has the addresses.
func withData(n int) fixture {
	f := healthy(n)
	for i := range f.Cluster.Members {
		m := &f.Cluster.Members[i]
		m.Revision, m.Applied = 50, 100
		f.InventoryHosts[i].Member.PeerURLs = slices.Clone(m.PeerURLs)
	}
	return f
}

// examine gives the host the observation of whole data, and returns that data.
func (f *fixture) examine(i int) *memberdata.Observation {
	d := &memberdata.Observation{
		Exists: true, LogReadable: true, Whole: true, Member: fmt.Sprint(i + 1), Cluster: "c1", Index: 100, Commit: 100, Applied: 100, Revision: 50,
		Outline: &memberdata.Outline{Revision: 50, Applied: 100, Version: "3.7.0"},
	}
	for _, m := range healthy(len(f.Hosts)).Cluster.Members {
		d.Outline.Members = append(d.Outline.Members, memberdata.OutlineMember{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs})
	}
	f.Hosts[i].Examined, f.Hosts[i].Evidence = true, facts.Evidence{Data: d}
	return d
}

// fail stops the member, and returns its data.
func (f *fixture) fail(i int) *memberdata.Observation {
	f.stop(i)
	return f.examine(i)
}

// cutPower lets no member answer, and returns the data of all.
func (f *fixture) cutPower() (data []*memberdata.Observation) {
	for i := range f.Hosts {
		data = append(data, f.fail(i))
	}
	f.Cluster, f.Members = world.Cluster{Why: "no endpoint answers"}, nil
	return data
}

// wait lets etcd run on the host, and wait for a quorum.
func (f *fixture) wait(i int) {
	h := f.Hosts[i]
	h.State, h.Evidence.Listening = "activating", "its address"
	h.Evidence.Data.Locked, h.Evidence.Data.Whole, h.Evidence.Data.Revision, h.Evidence.Data.Applied = true, false, 0, 0
}

// moveMember replaces the member by one that serves on a spare host.
func (f *fixture) moveMember(i int) {
	well := healthy(1)
	m := well.Cluster.Members[0]
	m.ID, m.Name, m.Host, m.PeerURLs, m.Revision, m.Applied = "9", "new", "new", []string{"https://10.0.0.9:2380"}, 50, 100
	f.Cluster.Members[i], f.Members[i] = m, well.Members[0]
	f.Members[i].ID = m.ID
}

func (f *fixture) addBackup(revision int64) {
	record := backup.Record{Name: "night", ClusterID: "c1", Revision: revision, Taken: now.Add(-time.Hour)}
	f.Backups = []facts.Destination{{Backups: []backup.Backup{{State: backup.Complete, Record: record}}}}
	f.listSources()
}

// listSources makes the account of the destinations.
func (f *fixture) listSources() {
	places := lists.Map(f.Backups, func(d facts.Destination) backup.Contents {
		return backup.Contents{Backups: d.Backups, Ranges: d.Ranges}
	})
	f.Sources = backup.NewAccount(places, f.Now).List
}

// addBreak adds the backup night, and a later one of a history that has begun with empty disks.
func (f *fixture) addBreak(b sources.Break) {
	f.addBackup(30)
	b.ClusterID, b.Revision, b.Time = "c1", 30, now.Add(-time.Hour)
	b.FoundRevision, b.Found = 1, now.Add(-time.Minute)
	record := backup.Record{Name: "empty", ClusterID: "c1", Revision: 1, Taken: b.Found, Breaks: []sources.Break{b}, Trial: &backup.Trial{}}
	f.Backups[0].Backups = append(f.Backups[0].Backups, backup.Backup{State: backup.Complete, Record: record})
}

// addRecording adds a range of a continuous backup that has ended a minute later than the one before it. With an empty
// name, it has no backup.
func (f *fixture) addRecording(backupName string, last int64) {
	d := &f.Backups[0]
	until := now.Add(time.Duration(len(d.Ranges)-2) * time.Minute)
	d.Ranges = append(d.Ranges, backup.Range{ClusterID: "c1", Backup: backupName, LastRevision: last, From: until, Until: until})
}

// tie lets a and b have different data. c has a damaged WAL, and its database has outvoted these members.
func (f *fixture) tie(outvoted ...string) {
	f.fail(2).Problem = "cannot read the log"
	f.Data = &examine.Comparison{Revision: 50, Missing: []string{"3"}, Different: outvoted}
}

// electOnOldData stops all members. a has the log of term 2. b and c have older copies, which go on in term 3.
func (f *fixture) electOnOldData(writeTerm uint64) {
	data := f.cutPower()
	data[0].Term, data[0].WriteTerm = 2, 2
	for _, d := range data[1:] {
		setProgress(d, 80, 30)
		d.Term, d.WriteTerm = 3, writeTerm
	}
}

func damage(d *memberdata.Observation) {
	d.Problem, d.Whole, d.Outline = "the database is damaged", false, nil
}

func setProgress(d *memberdata.Observation, index uint64, revision int64) {
	d.Index, d.Commit, d.Applied, d.Outline.Applied, d.Revision, d.Outline.Revision = index, index, index, index, revision, revision
}

// TestDiagnosis has the remedies that repair would try if none helped, and then what it would ask of a person.
func TestDiagnosis(t *testing.T) {
	for name, c := range map[string]struct {
		members int // 3 if zero
		change  func(f *fixture)
		want    string
	}{
		"healthy":                       {change: func(*fixture) {}},
		"stopped":                       {change: func(f *fixture) { f.fail(1) }, want: "start-member hosts=b"},
		"damaged, whatever it says":     {change: func(f *fixture) { damage(f.fail(1)) }, want: "replace-member failed=b"},
		"data of another member":        {change: func(f *fixture) { f.fail(1).Member = "3" }, want: "replace-member failed=b"},
		"it acts as another member":     {change: (*fixture).runOnCopy, want: "restore-v3 snapshot_on=c even_if_healthy=true"},
		"its program cannot be run":     {change: func(f *fixture) { f.fail(1); f.Hosts[1].ExitCode = 203 }, want: "start-member hosts=b; program b"},
		"it waits on a log that is cut": {members: 1, change: func(f *fixture) { f.cutPower()[0].Index = 60; f.wait(0) }, want: "recover-quorum-v3"},
		"it serves as another cluster": {
			members: 1, change: func(f *fixture) { f.examine(0).Cluster, f.Cluster.ID = "c2", "c2"; f.addBackup(30) }, want: "data",
		},
		"it serves after a restore": {
			members: 1, change: func(f *fixture) {
				d := f.examine(0)
				d.Cluster, f.Hosts[0].Evidence.RestoredBy, f.Cluster.ID = "c2", "r0", "c2"
				f.addBackup(30)
			},
		},
		"restored without two hosts, and the inventory has the old ID": {
			change: func(f *fixture) {
				d := f.cutPower()
				d[0].Cluster, f.Hosts[0].Evidence.RestoredBy, f.Client.ID = "c2", "r0", "c1"
			},
			want: "data",
		},
		"its log has lost entries": {
			change: func(f *fixture) { f.fail(1); f.Hosts[1].Failure = "tocommit(120) is out of range [lastIndex(100)]" }, want: "replace-member failed=b",
		},
		"etcd has ended on another log than it has now": {
			change: func(f *fixture) { f.fail(1); f.Hosts[1].Failure = "tocommit(100) is out of range [lastIndex(0)]" },
			want:   "start-member hosts=b; replace-member failed=b",
		},
		"it runs on another cluster's directory, and the setting was corrected": {
			change: func(f *fixture) {
				f.fail(1).Cluster, f.Hosts[1].Abandoned = "c2", "x"
				f.wait(1)
			},
			want: "settings b",
		},
		"it has begun a log in a directory that only its own settings name": {
			change: func(f *fixture) {
				setProgress(f.fail(1), 0, 1)
				f.Hosts[1].Failure, f.Hosts[0].Setup = "tocommit(100) is out of range [lastIndex(0)]", facts.Setup{"--data-dir": {Value: "/srv/HOST"}}
				f.Hosts[1].Setup = facts.Setup{"--data-dir": {Value: "/srv/new"}}
				f.Hosts[1].OtherWALs = []string{"/srv/b/member/wal"}
			},
			want: "settings b",
		},
		"two survivors have different values": {
			change: func(f *fixture) {
				d := f.cutPower()
				damage(d[0])
				d[1].Problem, d[1].KeysHash, d[2].KeysHash = "cannot read the log", "x", "y"
				f.addBackup(30)
			},
			want: "data",
		},
		"two voters differ, and the third database decides": {
			change: func(f *fixture) { f.tie("1") }, want: "restore-v3 snapshot_on=b even_if_healthy=true",
		},
		"two voters differ, and the third database is like neither": {change: func(f *fixture) { f.tie() }, want: "replace-member failed=c; data"},
		"its log needs a raft snapshot that is gone": {
			members: 1, change: func(f *fixture) { f.cutPower(); f.Hosts[0].Failure = "failed to open WAL: wal: file not found" }, want: "recover-quorum-v3",
		},
		"frozen": {
			change: func(f *fixture) { f.fail(1); f.wait(1); f.Hosts[1].State, f.Hosts[1].Evidence.Frozen = "active", true },
			want:   "start-member hosts=b restart=true",
		},
		"wrong owner": {
			change: func(f *fixture) { f.fail(1); f.Hosts[1].Evidence.Unowned = "x" }, want: "start-member hosts=b own_data=true",
		},
		"damaged, on a full disk": {change: func(f *fixture) { damage(f.fail(1)); f.Hosts[1].Free = 0 }, want: "disk b"},
		"read-only":               {change: func(f *fixture) { f.fail(1); f.Hosts[1].Evidence.ReadOnly = true }, want: "disk b"},
		"an older release":        {change: func(f *fixture) { f.fail(1); f.Hosts[1].Evidence.Version = "3.6.16" }, want: "program b"},
		"its port is taken":       {change: func(f *fixture) { f.fail(1); f.Hosts[1].Evidence.Listening = "x" }, want: "network b"},
		"etcd names a setting": {
			change: func(f *fixture) { f.fail(1); f.Hosts[1].Failure = "failed to verify flags" }, want: "start-member hosts=b; settings b",
		},
		"cut off": {
			change: func(f *fixture) { f.fail(1); f.wait(1); f.Hosts[1].Evidence.Unreached = []string{"a", "c"} }, want: "network b",
		},
		"damaged, and cut off": {
			change: func(f *fixture) {
				damage(f.fail(1))
				f.Hosts[1].Evidence.Unreached, f.Hosts[1].MayDial = []string{"a", "c"}, true
			},
			want: "network b",
		},
		"damaged, and sshd forwards nothing": {
			change: func(f *fixture) { damage(f.fail(1)); f.Hosts[1].Evidence.Unreached = []string{"a", "c"} }, want: "replace-member failed=b",
		},
		"a new address": {
			change: func(f *fixture) {
				f.examine(1)
				f.Cluster.Members[1].Host, f.InventoryHosts[1].Member.PeerURLs = "", []string{"https://10.0.0.12:2380"}
				f.Hosts[1].Start.PeerURLs = f.InventoryHosts[1].Member.PeerURLs
			},
			want: "change-address hosts=b",
		},
		"a new address that only the inventory has": {
			change: func(f *fixture) {
				f.examine(1)
				f.Cluster.Members[1].Host, f.InventoryHosts[1].Member.PeerURLs = "", []string{"https://10.0.0.12:2380"}
			},
			want: "settings b",
		},
		"the cluster has gone on without its last write": {change: func(f *fixture) { f.fail(1); f.Hosts[1].Evidence.Forked = true }, want: "data b"},
		"another cluster serves on a listed host": {
			change: func(f *fixture) {
				f.examine(2).Cluster, f.Client.ID, f.Cluster.Members = "c2", "c1", f.Cluster.Members[:2]
			}, want: "data c",
		},
		"two hosts serve alone under the same ID, and the third is no member of either": {
			change: func(f *fixture) {
				o := f.examine(1).Outline
				f.fail(2)
				o.Members, f.Cluster.Members = o.Members[1:2], f.Cluster.Members[:1]
			}, want: "data b",
		},
		"the survivor has an alarm": {
			change: func(f *fixture) { d := f.cutPower(); damage(d[0]); damage(d[1]); d[2].Outline.HasAlarm = true }, want: "recover-quorum-v3 even_if_alarm=true",
		},
		"the only whole database is that of a member that began anew": {
			change: func(f *fixture) {
				d := f.cutPower()
				damage(d[0])
				damage(d[1])
				setProgress(d[2], 3, 1)
				f.wait(2)
				f.addBackup(30)
			},
			want: "restore-v3 snapshot=latest",
		},
		"it serves from an empty directory, beside its data": {
			members: 1, change: func(f *fixture) { f.Hosts[0].OtherDataDir, f.Hosts[0].LeftData = "x", true }, want: "settings a",
		},
		"only the inventory has another data directory": {change: func(f *fixture) { f.Hosts[0].OtherDataDir = "x" }},
		"the same, and a member is damaged": {
			change: func(f *fixture) { f.Hosts[0].OtherDataDir = "x"; damage(f.fail(1)) }, want: "replace-member failed=b; settings a",
		},
		"two logs are damaged, one of them at a new address": {
			change: func(f *fixture) {
				for _, d := range f.cutPower()[1:] {
					d.Problem, d.LogReadable, d.Member, d.Cluster = "cannot read the log", false, "", ""
				}
				f.InventoryHosts[2].Member.PeerURLs = []string{"https://10.0.0.13:2380"}
			},
			want: "recover-quorum-v3",
		},
		"it leads on a cut log, and accepts no login": {
			members: 1, change: func(f *fixture) {
				f.examine(0).Index = 5
				f.wait(0)
				f.leaderless(0)
				f.Cluster.Members[0].Leader = f.Cluster.Members[0].ID
			},
			want: "recover-quorum-v3",
		},
		"two have elected a leader on old data": {change: func(f *fixture) { f.electOnOldData(2) }, want: "recover-quorum-v3"},
		"two have accepted writes on old data":  {change: func(f *fixture) { f.electOnOldData(3) }, want: "data"},
		"of two voters, one has lost writes, and the third was removed": {
			change: func(f *fixture) {
				f.fail(2)
				f.Cluster.Members, f.Hosts[2].AtBoot = f.Cluster.Members[:2], true
				f.Cluster.Members[1].Lacks, f.Cluster.Members[1].Revision = 20, 30
			},
			want: "restore-v3 even_if_healthy=true; join-member new=c set_old_data_aside=true",
		},
		"all have moved, and their program cannot be run": {
			members: 1, change: func(f *fixture) {
				f.cutPower()
				f.Hosts[0].ExitCode, f.InventoryHosts[0].Member.PeerURLs = 126, []string{"https://10.0.0.12:2380"}
			},
			want: "change-address hosts=a; program a",
		},
		"a member is damaged, and the log of the leader was cut": {
			change: func(f *fixture) { damage(f.fail(1)); f.Hosts[0].WALLacksWrites = true }, want: "restore-v3 even_if_healthy=true",
		},
		"a listed host is off, and has no member": {
			change: func(f *fixture) { f.Cluster.Members, f.Hosts[2].Why = f.Cluster.Members[:2], noAnswer }, want: "host c",
		},
		"restored by a run, which could not write the inventory": {
			members: 1, change: func(f *fixture) {
				f.cutPower()[0].Cluster, f.Client.ID = "c2", "c1"
				f.Hosts[0].Evidence.RestoredBy, f.Runs = "r1", []facts.Run{{ID: "r1", Succeeded: true}}
			},
			want: "settings",
		},
		"restored by a run, which was aborted before the start": {
			members: 1, change: func(f *fixture) {
				f.cutPower()[0].Cluster, f.Client.ID = "c2", "c1"
				f.Hosts[0].Evidence.RestoredBy, f.Runs = "r1", []facts.Run{{ID: "r1"}}
			},
			want: "settings",
		},
		"one stopped and one damaged": {
			members: 5, change: func(f *fixture) { damage(f.fail(1)); f.fail(3) },
			want: "start-member hosts=d; replace-member failed=b",
		},
		"the same with a release that adds no member while a voter is down": {
			members: 5, change: func(f *fixture) { damage(f.fail(1)); f.fail(3); f.Cluster.Members[0].Version = "3.5.16" }, want: "start-member hosts=d",
		},
		"two are damaged with that release": {
			members: 5, change: func(f *fixture) { damage(f.fail(1)); damage(f.fail(3)); f.Cluster.Members[0].Version = "3.5.16" },
			want: "remove-member id=2 rejoin=true allow_no_tolerance=true; remove-member id=4 rejoin=true allow_no_tolerance=true",
		},
		"damaged, at a new address": {
			change: func(f *fixture) {
				damage(f.fail(1))
				f.Cluster.Members[1].Host, f.InventoryHosts[1].Member.PeerURLs = "", []string{"https://10.0.0.2:2381"}
			},
			want: "remove-member id=2 rejoin=true allow_no_tolerance=true",
		},
		"one of two lacks writes": {
			members: 2, change: func(f *fixture) { f.Cluster.Members[1].Lacks = 5 }, want: "restore-v3 even_if_healthy=true",
		},
		"removed by hand, and its data cannot be read": {
			change: func(f *fixture) { f.stop(2); f.Cluster.Members = f.Cluster.Members[:2] }, want: "data c",
		},
		"masked by an open run": {
			change: func(f *fixture) { f.fail(1); f.Hosts[1].HeldBy, f.Runs = "r1", []facts.Run{{ID: "r1", Open: true}} }, want: "resume r1; abort r1",
		},
		"masked by a closed run": {
			change: func(f *fixture) { f.fail(1); f.Hosts[1].HeldBy, f.Runs = "r1", []facts.Run{{ID: "r1"}} },
			want:   "start-member hosts=b",
		},
		"removed by hand": {
			change: func(f *fixture) { f.fail(2).Removed = true; f.Cluster.Members = f.Cluster.Members[:2] },
			want:   "join-member new=c set_old_data_aside=true",
		},
		"removed by a run": {
			change: func(f *fixture) {
				f.fail(2)
				f.Cluster.Members, f.Hosts[2].HeldBy, f.Runs = f.Cluster.Members[:2], "r1", []facts.Run{{ID: "r1", Succeeded: true}}
			},
		},
		"removed by an earlier repair, which then needed a person": {
			change: func(f *fixture) {
				f.stop(2)
				f.Hosts[2].NoData = true
				f.Cluster.Members, f.Hosts[2].HeldBy, f.Runs = f.Cluster.Members[:2], "r1", []facts.Run{{ID: "r1", Succeeded: true, Rejoins: true}}
			},
			want: "join-member new=c",
		},
		"its program cannot be run, at a new address": {
			change: func(f *fixture) {
				f.fail(1)
				f.Hosts[1].ExitCode, f.Cluster.Members[1].Host, f.InventoryHosts[1].Member.PeerURLs = 203, "", []string{"https://10.0.0.12:2380"}
			},
			want: "change-address hosts=b; program b",
		},
		"two have moved, and the third has begun a cluster of its own": {
			change: func(f *fixture) {
				f.cutPower()[2].Cluster = "c2"
				for i := range f.Hosts {
					f.wait(i)
					f.InventoryHosts[i].Member.PeerURLs = []string{fmt.Sprintf("https://10.0.1.%d:2380", i)}
				}
			},
			want: "change-address hosts=a,b even_if_other=true survivor=a",
		},
		"two voters and a spare": {members: 2, change: func(f *fixture) { f.Spares = []string{"s"} }, want: "host"},
		"only a stranger answers": {
			change: func(f *fixture) { f.fail(1); f.fail(2); f.Cluster.ID, f.Cluster.Members = "c2", f.Cluster.Members[:1] }, want: "data b; data c",
		},
		"the member that is down has more": {
			change: func(f *fixture) { setProgress(f.fail(1), 120, 70) },
			want:   "data",
		},
		"it has more, and can catch up": {change: func(f *fixture) { setProgress(f.fail(1), 100, 70) }, want: "start-member hosts=b"},
		"the backup has more":           {change: func(f *fixture) { f.addBackup(70) }, want: "data"},

		"a power cut":              {change: func(f *fixture) { f.cutPower() }, want: "start-member hosts=a,b,c"},
		"a power cut, one damaged": {change: func(f *fixture) { damage(f.cutPower()[1]) }, want: "start-member hosts=a,c"},
		"two old copies": {
			change: func(f *fixture) { d := f.cutPower(); setProgress(d[0], 20, 10); setProgress(d[1], 20, 10) }, want: "start-member hosts=a,c",
		},
		"two old copies, and the log of the third is damaged": {
			change: func(f *fixture) {
				d := f.cutPower()
				setProgress(d[0], 20, 10)
				setProgress(d[1], 20, 10)
				d[2].Problem, d[2].LogReadable, d[2].Cluster, d[2].Member = "cannot read the log", false, "", ""
			},
			want: "recover-quorum-v3",
		},
		"the survivor waits": {
			change: func(f *fixture) { d := f.cutPower(); damage(d[0]); damage(d[1]); f.wait(2); f.addBackup(30) },
			want:   "recover-quorum-v3",
		},
		"the survivor has less than the backup": {
			change: func(f *fixture) { d := f.cutPower(); damage(d[0]); damage(d[1]); f.wait(2); f.addBackup(70) },
			want:   "restore-v3 snapshot=latest",
		},
		"the survivor has less than is recorded": {
			change: func(f *fixture) {
				d := f.cutPower()
				damage(d[0])
				damage(d[1])
				f.wait(2)
				f.addBackup(30)
				f.addRecording("night", 70)
			},
			want: "restore-v3 at=latest",
		},
		"a segment is missing": {
			members: 1, want: "restore-v3 at=40",
			change: func(f *fixture) {
				damage(f.cutPower()[0])
				f.addBackup(30)
				f.addRecording("night", 40)
				f.addRecording("", 60)
			},
		},
		"the recorder has seen writes after the survey": {change: func(f *fixture) { f.addBackup(30); f.addRecording("night", 70000) }},
		"an emptied cluster has passed its old revision": {
			change: func(f *fixture) { f.addBreak(sources.Break{}) }, want: "data",
		},
		"an emptied cluster has lost its quorum too": {
			change: func(f *fixture) {
				d := f.cutPower()
				damage(d[0])
				damage(d[1])
				setProgress(d[2], 8, 1)
				f.addBreak(sources.Break{})
			},
			want: "restore-v3 snapshot=night",
		},
		"the lost data has come back": {
			change: func(f *fixture) {
				f.addBreak(sources.Break{Return: &sources.Return{Time: now, Proven: 30, InterimEnd: now.Add(-time.Minute), HasWrites: true}})
			},
		},
		"the lost data may have come back": {change: func(f *fixture) { f.addBreak(sources.Break{MayHaveEnded: true}) }, want: "data"},
		"the loss is accepted":             {change: func(f *fixture) { f.addBreak(sources.Break{IsAccepted: true}) }},
		"the backup is too new for a program": {
			members: 1, want: "program a",
			change: func(f *fixture) {
				damage(f.cutPower()[0])
				f.addBackup(30)
				f.Backups[0].Backups[0].Version, f.Hosts[0].Evidence.Version = "3.6.0", "3.5.16"
			},
		},
		"the backup has an alarm": {
			members: 1, want: "restore-v3 snapshot=latest even_if_alarm=true",
			change: func(f *fixture) { damage(f.cutPower()[0]); f.addBackup(30); f.Backups[0].Backups[0].HasAlarm = true },
		},
		"the only member is damaged": {members: 1, change: func(f *fixture) { damage(f.cutPower()[0]); f.addBackup(30) }, want: "restore-v3 snapshot=latest"},
		"and there is no backup":     {members: 1, change: func(f *fixture) { damage(f.cutPower()[0]) }, want: "data"},
		"one damaged and one off": {
			change: func(f *fixture) {
				damage(f.cutPower()[0])
				f.Hosts[1] = &facts.Host{Name: "b", Why: noAnswer, Unread: facts.TimedOut}
			}, want: "host b",
		},
		"two damaged, and a disk is full": {
			change: func(f *fixture) { d := f.cutPower(); damage(d[0]); damage(d[1]); f.Hosts[0].Free = 0 }, want: "disk a",
		},
		"two have data of other clusters": {
			change: func(f *fixture) {
				d := f.cutPower()
				d[0].Cluster, d[1].Cluster, f.Client.ID = "c2", "c3", "c1"
				f.wait(0)
			},
			want: "recover-quorum-v3 even_if_other=true survivor=c",
		},
		"the inventory has the ID from before a restore": {
			change: func(f *fixture) { d := f.cutPower(); d[0].Cluster, d[1].Cluster, f.Client.ID = "c2", "c2", "c1" }, want: "data",
		},
		"all have moved": {
			change: func(f *fixture) {
				f.cutPower()
				for i := range f.Hosts {
					f.wait(i)
					f.InventoryHosts[i].Member.PeerURLs = []string{fmt.Sprintf("https://10.0.1.%d:2380", i)}
				}
			},
			want: "change-address hosts=a,b,c",
		},
		"the last member with the old release is down": {
			change: func(f *fixture) { f.fail(1); f.Hosts[1].Evidence.Version, f.Cluster.Version = "3.6.16", "3.6.0" }, want: "start-member hosts=b",
		},
		"its program is older than the cluster": {change: func(f *fixture) { f.fail(1); f.Hosts[1].Evidence.Version = "3.6.16" }, want: "program b"},
		"all wait, and are cut apart": {
			members: 2, change: func(f *fixture) { f.cutPower(); f.wait(0); f.wait(1); f.Hosts[0].Evidence.Unreached = []string{"b"} }, want: "network b a",
		},
		"a power cut during a replacement": {
			change: func(f *fixture) { f.cutPower(); f.Hosts[1].HeldBy, f.Runs = "r1", []facts.Run{{ID: "r1", Open: true}} }, want: "start-member hosts=a,c",
		},
		"a restore has failed at the start of etcd": {
			members: 1, change: func(f *fixture) {
				f.cutPower()[0].Cluster, f.Client.ID = "c2", "c1"
				f.Hosts[0].Evidence.RestoredBy, f.Hosts[0].ExitCode, f.Runs = "r1", 126, []facts.Run{{ID: "r1", Open: true}}
			},
			want: "resume r1; program a",
		},
		"a member has moved, and the old host still has its data": {
			change: func(f *fixture) { f.fail(1); f.moveMember(1) }, want: "stop-stray hosts=b",
		},
		"a member has moved, and the run was aborted": {
			change: func(f *fixture) {
				f.stop(1)
				f.moveMember(1)
				f.Hosts[1].HeldBy, f.Hosts[1].NoData, f.Runs = "r1", true, []facts.Run{{ID: "r1"}}
			},
		},
		"all are on spares": {
			members: 1, change: func(f *fixture) { f.fail(0); f.moveMember(0); f.Move.Hosts = []string{"new"} }, want: "settings",
		},
		"all are on spares, and the run is open": {
			members: 1, change: func(f *fixture) {
				f.fail(0)
				f.moveMember(0)
				f.Move.Hosts, f.Runs = []string{"new"}, []facts.Run{{ID: "r1", Open: true, ClusterID: "c1"}}
			},
			want: "resume r1; abort r1",
		},
		"all are on spares, and are down": {
			change: func(f *fixture) {
				f.cutPower()
				f.addBackup(30)
				f.Move = facts.Move{Hosts: []string{"new"}, IsWhole: true}
			}, want: "settings",
		},
		"the quorum is lost for good during a replacement": {
			change: func(f *fixture) {
				d := f.cutPower()
				damage(d[0])
				d[1].Removed, f.Hosts[1].HeldBy, f.Runs = true, "r1", []facts.Run{{ID: "r1", Open: true}}
			},
			want: "recover-quorum-v3",
		},
		"a restore is half done": {
			change: func(f *fixture) {
				f.cutPower()
				f.Hosts[1].HeldBy, f.Hosts[2].HeldBy, f.Runs = "r1", "r1", []facts.Run{{ID: "r1", Open: true}}
			},
			want: "resume r1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := withData(3)
			if c.members > 0 {
				f = withData(c.members)
			}
			c.change(&f)
			f.listSources()
			r := judge(f.Facts)
			var got, tried []string
			for {
				_, next, ok := r.ChooseRemedy(func(r Remedy) bool { return slices.Contains(tried, r.Command) })
				if !ok {
					break
				}
				tried = append(tried, next.Command)
				got = append(got, strings.NewReplacer("etcdplay run ", "", "etcdplay ", "", "--var ", "").Replace(next.Command))
			}
			for _, found := range r.Faults() {
				if found.Need != "" {
					got = append(got, strings.Join(append([]string{string(found.Need)}, found.Hosts...), " "))
				}
			}
			if text := strings.Join(got, "; "); text != c.want || (c.want == "") != (len(r.Faults()) == 0) {
				t.Errorf("got  %s\nwant %s\nfindings: %+v", text, c.want, r.Findings)
			}
		})
	}
}

// The addresses of a cluster that is down cannot be changed without all hosts, so a person needs another way.
func TestMovedBesideLostHost(t *testing.T) {
	f := withData(3)
	f.cutPower()
	for i := range 2 {
		f.wait(i)
		f.InventoryHosts[i].Member.PeerURLs = []string{fmt.Sprintf("https://10.0.1.%d:2380", i)}
	}
	f.Hosts[2] = &facts.Host{Name: "c", Why: noAnswer, Unread: facts.TimedOut}
	got := judge(f.Facts).Faults()[0].Remedies
	if len(got) != 1 || !got[0].Manual || got[0].Command != "etcdplay run recover-quorum-v3 --var lost=c" {
		t.Errorf("got %+v", got)
	}
}

func TestCostOfMoveBesideOtherCluster(t *testing.T) {
	for cluster, want := range map[string]string{"c1": "Nothing is lost.", "c2": "recovered from one member's data, and the other data is set aside"} {
		f := withData(3)
		f.cutPower()[2].Cluster = cluster
		for i := range f.Hosts {
			f.wait(i)
			f.InventoryHosts[i].Member.PeerURLs = []string{fmt.Sprintf("https://10.0.1.%d:2380", i)}
		}
		_, got, _ := judge(f.Facts).ChooseRemedy(func(Remedy) bool { return false })
		if got.Playbook != "change-address" || !strings.Contains(got.Cost, want) {
			t.Errorf("with data of %s on c: got %+v, want the cost %q", cluster, got, want)
		}
	}
}

// Most members find each other, and change-address refuses to act before that.
func TestOneHasMoved(t *testing.T) {
	f := withData(3)
	for i := range f.cutPower() {
		f.wait(i)
	}
	f.InventoryHosts[0].Member.PeerURLs = []string{"https://10.0.1.1:2380"}
	r := judge(f.Facts)
	if _, step, ok := r.ChooseRemedy(func(Remedy) bool { return false }); ok || !r.Faults()[0].Passing {
		t.Errorf("got %q for %+v, want to wait for an election", step.Command, r.Faults())
	}
}

// The comparison of the sources also refuses to give up such writes, so TestDiagnosis alone does not hold this rule.
func TestOldCopyWithWritesIsNoFault(t *testing.T) {
	for writeTerm, want := range map[uint64]bool{2: true, 3: false} {
		f := withData(3)
		f.electOnOldData(writeTerm)
		f.listSources()
		findings := judge(f.Facts).Findings
		got := slices.ContainsFunc(findings, func(f Finding) bool { return strings.Contains(f.Cause, "continues in a later term") })
		if got != want {
			t.Errorf("with a last write in term %d: the WAL is blamed: %t, want %t\n%+v", writeTerm, got, want, findings)
		}
	}
}
