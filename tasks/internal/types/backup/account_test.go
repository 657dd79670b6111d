package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// past builds what a destination has. Its times are minutes.
type past struct{ backup.Contents }

func (p *past) backUp(id string, at int, revision int64, breaks ...sources.Break) *past {
	r := backup.Record{Name: fmt.Sprint("b", at), ClusterID: id, MemberID: "m" + id, Taken: minute(at), Revision: revision, Breaks: breaks, Trial: &backup.Trial{}}
	p.Backups = append(p.Backups, backup.Backup{Record: r, State: backup.Complete})
	return p
}

// record adds a chain, and its first backup.
func (p *past) record(id string, cause segment.Cause, from, until int, after, last int64) *past {
	n := segment.Name{
		ClusterID: id, ID: fmt.Sprint(len(p.Copies)), Cause: cause, FirstPart: 1, LastPart: 1,
		After: after, Last: last, From: minute(from), Until: minute(until),
	}
	p.Copies = append(p.Copies, backup.SegmentCopy{Name: n})
	return p.backUp(id, from, after)
}

func (p *past) list() sources.List {
	return backup.NewAccount([]backup.Contents{p.Contents}, minute(1000)).List
}

func newPast() *past { return new(past).record("a", segment.Started, 10, 20, 5, 100) }

func TestRemarksOnASource(t *testing.T) {
	emptied := newPast().record("a", segment.LostWrites, 30, 40, 1, 200)
	withV2 := new(past).backUp("a", 10, 5)
	withV2.Backups[0].V2Keys = 3
	for name, c := range map[string]struct {
		past *past
		args sourcesArgs
		want string // "" for no remark
	}{
		"a backup":               {newPast(), sourcesArgs{Backup: "b10", Revision: 5, Lost: []string{"x"}}, "95 more revisions, which you can restore with `etcdplay run restore-v3 --var at=latest --var lost=x`"},
		"the end":                {newPast(), sourcesArgs{Backup: "b10", Revision: 100, Surviving: 100}, ""},
		"an end that has moved":  {newPast(), sourcesArgs{Backup: "b10", Revision: 90, IsLatest: true, Serves: true}, ""},
		"a survivor has more":    {newPast(), sourcesArgs{Backup: "b10", Revision: 100, IsLatest: true, Surviving: 101}, "1 more revision, which you can restore with `etcdplay run recover-quorum-v3`"},
		"a survivor has less":    {newPast(), sourcesArgs{Surviving: 70}, "30 more revisions"},
		"a file":                 {newPast(), sourcesArgs{Revision: 60, MemberIDs: []string{"ma"}}, "40 more revisions"},
		"a foreign file":         {newPast(), sourcesArgs{Revision: 60, MemberIDs: []string{"other"}}, ""},
		"a file without backups": {new(past), sourcesArgs{Revision: 60, IsOwnFile: true, Surviving: 62}, "2 more revisions"},
		"the emptied cluster":    {emptied, sourcesArgs{Backup: "b30", Revision: 200, IsLatest: true, Serves: true}, "has writes that the cluster has lost"},
		"the lost history":       {emptied, sourcesArgs{Backup: "b10", Revision: 100, Surviving: 200}, "since its data loss: 199 revisions"},
		"v2 keys":                {withV2, sourcesArgs{Backup: "b10", Revision: 5}, "lacks the 3 v2 keys"},
	} {
		c.args.ClusterID = "a"
		members := c.args.describeMembers()
		members.End = minute(1000)
		got := strings.Join(c.args.listRemarks(c.past.list(), members), "; ")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWaitingSegmentsAreASource(t *testing.T) {
	p := newTape(t, "near")
	p.storeBackup("near", 2, "")
	p.storeParts("near", 1, 2)
	spool := filepath.Join(backup.LocateRecorder(p.look.StateDir, "demo"), "to-near")
	p.check(os.MkdirAll(spool, 0o700))
	file := p.storeParts("near", 3, 3)
	p.check(os.Rename(file, filepath.Join(spool, filepath.Base(file))))

	p.expect("latest", 8, 2, "read from the recorder's directory")
	places := backup.ReadPlaces(t.Context(), p.look)
	if got := backup.NewAccount(places, minute(10)).Choose("c1"); got.Revision != 8 || !strings.Contains(got.Title, "wait on this machine") {
		t.Errorf("got the source %+v, want the waiting revision 8", got)
	}
	if got := places[0].Ranges[0].LastRevision; got != 6 {
		t.Errorf("the destination seems to have revision %d, want 6", got)
	}
}
