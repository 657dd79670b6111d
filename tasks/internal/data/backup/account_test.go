package backup

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// past builds what a destination has. Its times are minutes.
type past struct{ Contents }

func (p *past) backUp(id string, at int, revision int64, breaks ...sources.Break) *past {
	r := Record{Name: fmt.Sprint("b", at), ClusterID: id, MemberID: "m" + id, Taken: minute(at), Revision: revision, Breaks: breaks, Trial: &Trial{}}
	p.Backups = append(p.Backups, Backup{Record: r, State: Complete})
	return p
}

// record adds a chain, and its first backup.
func (p *past) record(id string, cause segment.Cause, from, until int, after, last int64) *past {
	n := segment.Name{
		ClusterID: id, ID: fmt.Sprint(len(p.Copies)), Cause: cause, FirstPart: 1, LastPart: 1,
		After: after, Last: last, From: minute(from), Until: minute(until),
	}
	p.Copies = append(p.Copies, SegmentCopy{Name: n})
	return p.backUp(id, from, after)
}

func (p *past) list() sources.List { return NewAccount([]Contents{p.Contents}, minute(1000)).List }

func newPast() *past { return new(past).record("a", segment.Started, 10, 20, 5, 100) }

func TestAccount(t *testing.T) {
	byTimer := sources.Break{ClusterID: "a", Revision: 100, Time: minute(20), FoundRevision: 3, Found: minute(25)}
	accepted := byTimer
	accepted.IsAccepted = true
	for name, c := range map[string]struct {
		past     *past
		revision int64 // of the source that is chosen
		breaks   int
		isLoss   bool
	}{
		"a gap":                       {newPast().record("a", segment.Compacted, 30, 40, 150, 200), 200, 0, false},
		"emptied":                     {newPast().record("a", segment.LostWrites, 30, 40, 1, 200), 100, 1, true},
		"emptied twice":               {newPast().record("a", segment.LostWrites, 30, 40, 1, 200).record("a", segment.LostWrites, 50, 60, 1, 300), 100, 2, true},
		"two recorders":               {newPast().record("a", segment.LostWrites, 30, 40, 1, 200).record("a", segment.LostWrites, 31, 40, 2, 200), 100, 1, true},
		"a timer before the loss":     {newPast().backUp("a", 25, 130).record("a", segment.LostWrites, 30, 40, 1, 200), 130, 1, true},
		"a timer after the loss":      {newPast().backUp("a", 25, 3, byTimer).record("a", segment.LostWrites, 30, 40, 4, 200), 100, 1, true},
		"accepted":                    {newPast().record("a", segment.LostWrites, 30, 40, 1, 50).backUp("a", 35, 9, accepted), 50, 1, false},
		"emptied after an acceptance": {newPast().backUp("a", 25, 3, accepted).record("a", segment.LostWrites, 30, 40, 1, 200), 3, 2, true},
		"seen on one member":          {newPast().record("a", segment.OtherHistory, 30, 40, 1, 50), 50, 1, false},
		"backed up without a break":   {newPast().backUp("a", 30, 2), 2, 0, false},
		"restored and undone":         {newPast().record("b", segment.OtherCluster, 30, 40, 5, 900).record("a", segment.OtherCluster, 50, 60, 100, 110), 110, 0, false},
	} {
		all := c.past.list()
		if got := all.Choose("a"); got.Revision != c.revision || len(all.Breaks) != c.breaks || (all.FindLoss("a") != nil) != c.isLoss {
			t.Errorf("%s: got revision %d and the breaks %+v, want %+v", name, got.Revision, all.Breaks, c)
		}
	}
}

func TestLossOutlivesRetention(t *testing.T) {
	for _, isAccepted := range []bool{false, true} {
		loss := sources.Break{ClusterID: "a", Time: minute(10), Found: minute(100), IsAccepted: isAccepted}
		all := new(past).backUp("a", 200, 900, loss).backUp("a", 100, 1, loss).backUp("a", 10, 50).Backups
		expired := ListExpired(all, all[0], engine.BackupKeep{Hourly: 1})
		if got := slices.ContainsFunc(expired, func(b Backup) bool { return b.Name == "b10" }); got != isAccepted {
			t.Errorf("accepted: %t; the backup with the lost writes expires: %t", isAccepted, got)
		}
	}
}

func TestBackupThatLacksRevisions(t *testing.T) {
	p := new(past).backUp("a", 200, 90).backUp("a", 10, 50)
	p.Backups[0].MissingRevisions = 40
	if expired := ListExpired(p.Backups, p.Backups[0], engine.BackupKeep{Hourly: 1}); len(expired) > 0 {
		t.Errorf("it pushes out %+v", expired)
	}
	c, err := Choose(p.Backups, Latest, Wanted{Now: minute(1000)})
	if err != nil || c.Copies[0].Name != "b10" || len(c.Doubts) == 0 || p.list().Choose("a").Name != "b10" {
		t.Errorf("got %+v, %v, want the good backup, with a warning", c, err)
	}
}

func TestMomentOfALostHistoryIsPinnedByTime(t *testing.T) {
	for cause, want := range map[segment.Cause]string{segment.Compacted: "100", segment.LostWrites: minute(20).Format(time.RFC3339)} {
		h := holdings{ranges: NewAccount([]Contents{newPast().record("a", cause, 30, 40, 1, 200).Contents}, minute(50)).ranges}
		if got := h.pinMoment(route{chain: h.ranges[0].Chain}, 100); got != want {
			t.Errorf("after %s: got %s, want %s", cause, got, want)
		}
	}
}
