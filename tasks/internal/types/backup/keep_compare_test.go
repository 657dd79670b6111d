package backup

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
)

func TestPruneCountsInSummary(t *testing.T) {
	planned, _ := planPrune(engine.Planning{Observed: true}, pruneArgs{Place: "nas"}, pruneState{Expired: make([]backup.Expired, 3), Kept: 2, Segments: 4})
	if want := (engine.Action{Do: "delete 3 of 5 backups and 4 segments in", Whom: "nas"}); planned.Action != want {
		t.Errorf("got %+v, want %+v", planned.Action, want)
	}
}
