package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

var types = []*engine.Type{{Name: "save", Independent: true, Aside: []string{"path"}}, {Name: "move", Aside: []string{"path"}}}

// bench is a state folder, and a folder for what runs leave on hosts.
type bench struct {
	*testing.T
	state, host string
	today       time.Time
}

func newBench(t *testing.T) *bench {
	return &bench{T: t, state: t.TempDir(), host: t.TempDir(), today: time.Now().UTC()}
}

func (b *bench) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// day returns a time in the future, so that all files are older.
func (b *bench) day(n int) time.Time { return b.today.AddDate(0, 0, n) }

func (b *bench) id(day int) string { return b.day(day).Format(engine.IDTime) + "-0001" }

// past is a run to record. Its zero value has ended well.
type past struct {
	playbook, inventory, fleet string
	state                      runs.RunState
	task, host                 string // that leaves something
	unit, input                string
	path                       string // of what it leaves, below the folder of the host; "" for a usual one
	changesCluster, leavesHook bool
}

// record writes the journal of a run, and what it leaves. It returns the path of that.
func (b *bench) record(day int, p past) string {
	b.Helper()
	encode := func(v cty.Value) journal.Value {
		encoded, err := journal.Encode(v)
		b.must(err)
		return encoded
	}
	line := func(kind string, fields map[string]any) json.RawMessage {
		fields["at"] = b.day(day)
		text, err := json.Marshal(fields)
		b.must(err)
		return fmt.Appendf(nil, `{"t":%q,%s`, kind, text[1:])
	}
	left := b.host + "/" + cmp.Or(p.path, "etcd-"+b.id(day))
	switch p.task {
	case "save":
		b.must(errors.Join(os.WriteFile(left, []byte("data"), 0o600), os.WriteFile(left+".json", nil, 0o600)))
	case "move":
		b.must(errors.Join(os.MkdirAll(left+"/member/snap", 0o700), os.WriteFile(left+"/member/snap/db", nil, 0o600)))
	}
	results := map[string]cty.Value{"path": cty.StringVal(left), "size": cty.NumberIntVal(4), "active_state": cty.StringVal(p.unit)}
	lines := []json.RawMessage{
		line("run", map[string]any{
			"v": 1, "id": b.id(day), "cluster": "demo", "apart": !p.changesCluster, "fleet": p.fleet, "playbook": map[string]string{"name": p.playbook},
			"invocation": runs.Invocation{Dir: "/site", Inventory: p.inventory},
			"inputs":     []map[string]any{{"name": "snapshot", "value": encode(cty.StringVal(p.input))}},
		}),
		line("done", map[string]any{"task": "task.it", "type": p.task, "host": cmp.Or(p.host, "a"), "status": runs.OK, "changed": true, "results": encode(cty.ObjectVal(results))}),
	}
	if p.leavesHook {
		lines = append(lines, line("hook", map[string]any{"pair": "hook.lb", "hook": "lb", "owes": true, "state": "ready"}))
	}
	if p.state == runs.RunFailed {
		lines = append(lines, line("stop", map[string]any{"status": runs.Failed}))
	} else {
		lines = append(lines, line("end", map[string]any{"state": cmp.Or(p.state, runs.RunOK)}))
	}
	b.must(journal.Write(runs.Folder(b.state, b.id(day)), lines))
	b.must(os.WriteFile(filepath.Join(runs.Folder(b.state, b.id(day)), "reserve"), []byte("space"), 0o600))
	return left
}

// wantDays compares the days of the folders or files that match a pattern.
func (b *bench) wantDays(pattern string, want ...int) {
	b.Helper()
	var got []int
	for day := range 100 {
		if found, _ := filepath.Glob(fmt.Sprintf(pattern, b.id(day))); len(found) > 0 {
			got = append(got, day)
		}
	}
	if !slices.Equal(got, want) {
		b.Errorf("%s: got days %v, want %v", strings.TrimPrefix(pattern, filepath.Dir(b.state)), got, want)
	}
}

// purge removes what ended before a day. The host "down" does not answer, and "former" is not in the inventory.
func (b *bench) purge(day int) {
	b.Helper()
	connect := func(_ context.Context, name string) (conn.Host, error) {
		if err := map[string]error{"down": conn.ErrUnreachable, "former": ErrNoHost}[name]; err != nil {
			return nil, err
		}
		return local.Dial(name)
	}
	p, err := ReadPurge(b.state, types, b.day(day))
	b.must(err)
	var spare []*Leftover
	for _, cluster := range p.Clusters {
		Look(b.Context(), cluster, connect)
		for _, r := range cluster {
			for _, l := range r.Left {
				if p.IsOld(r) && l.Fate == Spare {
					spare = append(spare, l)
				}
			}
		}
	}
	announced := len(p.ListRecords(spare))
	for _, l := range spare {
		b.must(l.Remove(b.Context(), connect))
	}
	if removed, _, err := p.RemoveRecords(); err != nil || removed != announced {
		b.Errorf("removed %d records, %v; announced %d", removed, err, announced)
	}
}

func TestWayBackStays(t *testing.T) {
	b := newBench(t)
	upgrade := past{playbook: "upgrade", task: "save"}
	aborted := past{playbook: "upgrade", task: "save", state: runs.RunAborted}
	b.record(1, upgrade)
	b.record(2, past{playbook: "upgrade", task: "save", inventory: "other.hcl"}) // another cluster of this name
	b.record(3, past{playbook: "downgrade", task: "save"})
	b.must(os.WriteFile(b.record(4, upgrade), []byte("somebody else's"), 0o600))
	needed := b.record(5, upgrade)
	b.record(6, upgrade) // the newest good one that is there
	b.record(7, aborted)
	b.record(8, aborted)
	b.must(os.Remove(b.record(9, upgrade)))
	b.record(10, past{playbook: "upgrade", task: "save", host: "down"})
	b.record(11, past{playbook: "upgrade", task: "save", state: runs.RunFailed, input: needed})
	b.purge(50)
	b.wantDays(b.host+"/etcd-%s", 2, 3, 4, 5, 6, 8, 10, 11)
	b.wantDays(b.host+"/etcd-%s.json", 2, 3, 4, 5, 6, 8, 9, 10, 11)
	b.wantDays(b.state+"/runs/%s", 2, 3, 4, 5, 6, 8, 10, 11)
}

func TestOldDataAndRecords(t *testing.T) {
	b := newBench(t)
	replace := past{playbook: "replace", task: "move"}
	b.record(1, replace)
	b.must(os.Chtimes(b.record(2, replace)+"/member/snap/db", time.Time{}, b.day(3))) // an etcd has run with it since
	b.record(3, past{playbook: "replace", task: "move", host: "former"})
	b.record(4, past{playbook: "replace", unit: "inactive"}) // its mask names it
	b.record(5, past{playbook: "replace", unit: "active"})
	b.record(6, past{playbook: "defrag"})
	b.record(7, past{playbook: "defrag"})
	b.record(8, past{playbook: "defrag", state: runs.RunAborted})
	b.record(9, past{playbook: "defrag"})
	b.must(os.WriteFile(runs.Folder(b.state, b.id(9))+"/journal", []byte("1 damaged\n2 damaged\n"), 0o600))
	b.record(20, replace)
	b.record(21, replace)
	b.purge(10)
	b.wantDays(b.host+"/etcd-%s", 2, 3, 20, 21)
	b.wantDays(b.state+"/runs/%s", 2, 4, 7, 9, 20, 21)
	if !MayBePurged(b.state, b.id(8)) || MayBePurged(b.state, b.id(9)) {
		t.Error("a plan counts as purged up to the newest record that was removed, and no further")
	}
}

// TestUnfinishedRunProtectsItsSource is about purge RUN, which also removes data that is Kept.
func TestUnfinishedRunProtectsItsSource(t *testing.T) {
	b := newBench(t)
	path := b.record(1, past{playbook: "restore", task: "move"})
	for _, input := range []string{path, "a:" + path + "/member/snap/db", b.id(1)} {
		b.must(os.RemoveAll(runs.Folder(b.state, b.id(2))))
		b.record(2, past{playbook: "undo", state: runs.RunFailed, input: input})
		run, cluster, err := ReadRun(b.state, b.id(1), types)
		b.must(err)
		Look(t.Context(), cluster, func(_ context.Context, name string) (conn.Host, error) { return local.Dial(name) })
		if l := run.Left[0]; l.Fate != InUse {
			t.Errorf("with the variable %s, the old data is not in use: %s", input, l.Why)
		}
	}
}

// TestOnlyOwnPathsGo has tasks whose results name data that may be in use.
func TestOnlyOwnPathsGo(t *testing.T) {
	b := newBench(t)
	var others []string
	for day, path := range []string{"etcd", b.id(1) + "/etcd", "etcd-" + b.id(50), "etcd/../etcd-" + b.id(3)} {
		others = append(others, b.record(day, past{task: "move", path: path}))
	}
	b.record(4, past{task: "move"})
	b.record(5, past{task: "move"})
	b.purge(10)
	b.wantDays(b.host+"/etcd-%s", 3, 5, 50)
	for _, path := range others {
		if _, err := os.Stat(path); err != nil {
			t.Error(err)
		}
	}
}

// TestUnfinishedHooksKeepRecord holds that a member which is still drained is not forgotten.
func TestUnfinishedHooksKeepRecord(t *testing.T) {
	b := newBench(t)
	b.record(1, past{leavesHook: true})
	b.record(2, past{leavesHook: true, state: runs.RunAborted})
	b.record(3, past{})
	b.record(4, past{})
	b.purge(10)
	b.wantDays(b.state+"/runs/%s", 1, 2, 4)
}

// recordFleet writes the folder of a fleet run on the clusters demo and other. Without a state for demo, it is
// that of a worker.
func (b *bench) recordFleet(day int, changes bool, demo fleet.State) {
	b.Helper()
	dir := fleet.Folder(b.state, b.id(day))
	if demo != "" {
		f, err := fleet.Create(b.state, &fleet.Fleet{ID: b.id(day), Changes: changes, Clusters: []fleet.Cluster{
			{Name: "other", State: fleet.OK}, {Name: "demo", State: demo},
		}})
		b.must(err)
		f.Close()
	}
	b.must(errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/demo.log", nil, 0o600), os.WriteFile(dir+"/other.log", nil, 0o600)))
}

func TestFleetLogs(t *testing.T) {
	b := newBench(t)
	b.recordFleet(1, true, fleet.OK)
	b.recordFleet(2, true, fleet.Failed)
	b.recordFleet(3, false, fleet.Failed)
	for day := 4; day <= 6; day++ {
		b.recordFleet(day, false, "")
	}
	b.recordFleet(20, false, fleet.OK)
	for day := 1; day <= 4; day++ {
		b.record(day, past{fleet: b.id(day), state: runs.RunAborted})
	}
	b.record(5, past{fleet: b.id(5), state: runs.RunFailed})
	release, _ := tryLock(fleet.Folder(b.state, b.id(6)) + "/other.log") // as a job does
	defer release()
	b.purge(10)
	b.wantDays(b.state+"/fleets/%s/journal", 2, 3, 20)
	b.wantDays(b.state+"/fleets/%s/demo.log", 2, 3, 5, 20)
	b.wantDays(b.state+"/fleets/%s/other.log", 2, 6, 20)
	b.wantDays(b.state+"/fleets/%s", 2, 3, 5, 6, 20)
	b.wantDays(b.state+"/runs/%s", 2, 5)
	if !MayBePurged(b.state, b.id(6)) {
		t.Error("the saved plan of a purged fleet run could be carried out again")
	}
}

func TestExpire(t *testing.T) {
	b := newBench(t)
	b.record(1, past{}) // it has not asked to expire
	for day, p := range map[int]past{2: {}, 3: {state: runs.RunFailed}, 4: {task: "save"}, 5: {task: "save", host: localhost}, 6: {}} {
		b.record(day, p)
		MarkRun(b.state, b.id(day), b.day(day))
	}
	for day := 7; day < 5+Days; day++ {
		MarkRun(b.state, b.id(day), b.day(day)) // refused before it began
	}
	Expire(b.state, types, b.day(10))
	b.wantDays(b.state+"/runs/%s", 1, 2, 3, 4, 5, 6)

	// However far the clock is ahead, the last days that have runs stay.
	MarkRun(b.state, b.id(5000), b.day(5000))
	Expire(b.state, types, b.day(5000))
	b.wantDays(b.state+"/runs/%s", 1, 3, 4, 6)
	b.wantDays(b.state+"/expiring/"+b.day(5000).Format(dayForm)+"/run-%s", 3)
	if info, err := os.Stat(runs.Folder(b.state, b.id(3)) + "/reserve"); err != nil || info.Size() != 0 {
		t.Errorf("the open run still has its reserve: %v", err)
	}
}

// TestChangeKeepsReserve holds that a half-done change can be resumed on a full disk.
func TestChangeKeepsReserve(t *testing.T) {
	b := newBench(t)
	b.record(1, past{state: runs.RunFailed, changesCluster: true})
	FreeReserves(b.state)
	if info, err := os.Stat(runs.Folder(b.state, b.id(1)) + "/reserve"); err != nil || info.Size() == 0 {
		t.Errorf("the run has lost its reserve: %v", err)
	}
}

func TestFull(t *testing.T) {
	b := newBench(t)
	b.record(1, past{state: runs.RunFailed})
	FreeReserves(b.state)
	if info, err := os.Stat(runs.Folder(b.state, b.id(1)) + "/reserve"); err != nil || info.Size() != 0 {
		t.Errorf("the failed backup still has its reserve: %v", err)
	}
	snapshot := filepath.Join(b.state, "backup/demo", b.id(1), "snapshot.db")
	b.must(errors.Join(os.MkdirAll(filepath.Dir(snapshot), 0o700), os.WriteFile(snapshot, nil, 0o600), os.Mkdir(runs.Folder(b.state, b.id(2)), 0o700)))
	for day := 1; day <= 2; day++ {
		err := ExplainFull(b.state, b.id(day), engine.Tag(syscall.ENOSPC, runs.ErrState))
		if !IsFull(err) || !strings.Contains(err.Error(), snapshot) || !strings.Contains(err.Error(), "XDG_STATE_HOME") {
			t.Errorf("got %v", err)
		}
	}
	b.wantDays(b.state+"/runs/%s", 1)
}
