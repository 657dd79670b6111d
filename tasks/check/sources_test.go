package check

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// TestSourcesInOutage begins with damaged databases on a and b, and an intact member at revision 50 and index 100 on c.
func TestSourcesInOutage(t *testing.T) {
	for name, c := range map[string]struct {
		change                func(f *fixture, d []*memberdata.Observation)
		chosen, offered, says string
	}{
		"both sides of a loss have writes": {
			change:  func(f *fixture, _ []*memberdata.Observation) { f.addBreak(sources.Break{}); f.listSources() },
			offered: "restore-v3 snapshot=night; recover-quorum-v3",
			says:    "Only the first has its revisions 2 to 30, and only the second has its revisions 2 to 50. That does not hold if the lost data was put back",
		},
		"nothing was written after a loss": {
			change: func(f *fixture, d []*memberdata.Observation) {
				setProgress(d[2], 8, 1)
				f.addBreak(sources.Break{})
				f.listSources()
			},
			chosen: "restore-v3", offered: "restore-v3 snapshot=night; recover-quorum-v3",
		},
		"the loss is accepted": {
			change: func(f *fixture, _ []*memberdata.Observation) {
				f.addBreak(sources.Break{IsAccepted: true})
				f.listSources()
			},
			chosen: "recover-quorum-v3", offered: "recover-quorum-v3; restore-v3 snapshot=empty",
		},
		"a member is behind its own backup": {
			change: func(f *fixture, _ []*memberdata.Observation) { f.addBackup(70); f.Sources.Sources[0].MemberID = "3" },
			chosen: "restore-v3", offered: "restore-v3 snapshot=latest; recover-quorum-v3",
			says: "has all writes of the database on c (revision 50): the member went back",
		},
		"a later backup is from a member that has differed": {
			change: func(f *fixture, _ []*memberdata.Observation) {
				f.addBackup(30)
				odd := f.Sources.Sources[0]
				odd.Name, odd.Title, odd.Revision, odd.End, odd.IsOfOddMember = "odd", "the odd backup", 70, now, true
				f.Sources.Sources = append(f.Sources.Sources, odd)
			},
			chosen: "recover-quorum-v3", offered: "recover-quorum-v3; restore-v3 snapshot=night",
			says: "has all writes of the odd backup (revision 70)",
		},
		"a former leader has overruled entries": {
			change: func(_ *fixture, d []*memberdata.Observation) {
				d[0].Term, d[0].WriteTerm, d[0].Commit, d[0].Index, d[0].LastWrite = 2, 2, 89, 130, 130
				d[2].Term, d[2].WriteTerm, d[2].LastWrite = 3, 3, 100
				d[1].Term = 3
			},
			chosen: "recover-quorum-v3", offered: "recover-quorum-v3",
		},
		"two databases have forked": {
			change: func(f *fixture, d []*memberdata.Observation) {
				b := f.examine(1)
				setProgress(b, 130, 70)
				b.Problem, b.Term, b.WriteTerm, b.LastWrite = "the raft snapshot is damaged", 2, 2, 130
				d[2].Term, d[2].WriteTerm, d[2].LastWrite = 3, 3, 100
			},
			offered: "recover-quorum-v3 survivor=b; recover-quorum-v3 survivor=c even_if_behind=true",
			says:    "the database on b (revision 70) and the database on c (revision 50) have diverged",
		},
	} {
		f := withData(3)
		data := f.cutPower()
		damage(data[0])
		damage(data[1])
		c.change(&f, data)
		found := judge(f.Facts).Findings[0]
		offers := lists.Map(found.Remedies, func(r Remedy) string { return strings.Join(append([]string{r.Playbook}, r.Vars...), " ") })
		if got := strings.Join(offers, "; "); got != c.offered || firstRemedy(f).Playbook != c.chosen {
			t.Errorf("%s: got %q of %q, want %q of %q", name, firstRemedy(f).Playbook, got, c.chosen, c.offered)
		}
		namesSources := strings.Contains(found.Cause, "(revision ")
		if !strings.Contains(found.Cause, c.says) || namesSources != (c.says != "") {
			t.Errorf("%s: got %q, want %q", name, found.Cause, c.says)
		}
		if hosts := diagnose.Judge(f.Facts).Salvageable; len(hosts) > 0 {
			t.Errorf("%s: repair would salvage %v", name, hosts)
		}
	}
}

func TestServingClusterIsLeftToPerson(t *testing.T) {
	for want, change := range map[string]func(f *fixture){
		"snapshot=night": func(f *fixture) { f.addBackup(70) },
		"snapshot=/var/lib/etcd/member/snap/db snapshot_on=b snapshot_from_data_dir=true": func(f *fixture) { setProgress(f.fail(1), 120, 70) },
	} {
		f := withData(3)
		change(&f)
		offered := judge(f.Facts).Findings[0].Remedies[0]
		if !offered.Manual || strings.Join(offered.Vars, " ") != want+" even_if_healthy=true" {
			t.Errorf("got %+v, want a manual restore with %s", offered, want)
		}
	}
}
