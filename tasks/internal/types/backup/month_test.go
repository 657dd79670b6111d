package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/s3test"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// month is 30 days of backups in one place. Storage fails on request: the changes that it makes, after
// the first skip ones, until heal is called.
type month struct {
	*bench
	host conn.Host // of the place; nil for S3
	fail func(change string, skip int)
	heal func()

	good map[string]backup.Backup // all that were ever stored
}

func TestMonthInDirectory(t *testing.T) {
	t.Parallel()
	host, err := local.Dial("nas")
	if err != nil {
		t.Fatal(err)
	}
	failing := &failingHost{Host: host}
	m := &month{bench: newBench(t), host: failing, fail: failing.fail, heal: func() { failing.change = "" }}
	m.place.Host = "nas"
	m.pass(t)
}

func TestMonthInS3(t *testing.T) {
	for _, v := range s3test.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	s := s3test.New(t, s3test.Options{})
	m := &month{bench: newBench(t), heal: s.Heal, fail: func(change string, skip int) {
		s.Fail(s3test.Fault{Requests: map[string]string{"write": "^(PUT|POST) ", "remove": "^DELETE "}[change], Skip: skip, Status: 403, Code: "AccessDenied"})
	}}
	place := s.Place("remote")
	place.Recipients, place.IdentityFiles = m.place.Recipients, m.place.IdentityFiles
	m.place = place
	m.pass(t)
}

// failingHost is a host that cannot write, or remove, any more.
type failingHost struct {
	conn.Host
	change string // what fails: write, remove, or "" for nothing
	skip   int
}

func (h *failingHost) fail(change string, skip int) { h.change, h.skip = change, skip }

func (h *failingHost) try(change string) error {
	if h.change != change {
		return nil
	}
	if h.skip--; h.skip >= 0 {
		return nil
	}
	return errors.New("the disk is broken")
}

func (h *failingHost) WriteFile(ctx context.Context, path string, f conn.File) error {
	if err := h.try("write"); err != nil {
		_, _ = io.CopyN(io.Discard, f.Content, f.Size/2)
		return err
	}
	return h.Host.WriteFile(ctx, path, f)
}

func (h *failingHost) Remove(ctx context.Context, path string, recursive bool) error {
	if err := h.try("remove"); err != nil {
		return err
	}
	return h.Host.Remove(ctx, path, recursive)
}

// pass makes three backups a day, and checks after each what the place has.
func (m *month) pass(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	m.place.Keep = engine.BackupKeep{Hourly: 2, Daily: 4, Weekly: 2, Monthly: 2}
	m.good = map[string]backup.Backup{}
	m.content = make([]byte, 1000)
	if err := os.WriteFile(m.snapshot, m.content, 0o600); err != nil {
		t.Fatal(err)
	}
	start := time.Date(2026, 3, 17, 2, 15, 0, 0, time.UTC)
	for n := range 30 * 3 {
		now := start.AddDate(0, 0, n/3).Add(time.Duration(n%3*8)*time.Hour + time.Duration(r.IntN(60))*time.Second)
		run := now.Format(engine.IDTime) + fmt.Sprintf("-%04x", n)
		before := m.names(t, true)
		outcome := "good"
		if n > 0 { // so that there is one to lose
			outcome = []string{"good", "good", "good", "no snapshot", "untried", "no upload", "no removal"}[r.IntN(7)]
		}
		stored := m.run(t, run, now, outcome, r)
		after := m.names(t, !stored || outcome == "no removal")
		switch {
		case !stored:
			if !slices.Equal(after, before) {
				t.Fatalf("%s: %s changed\n%q to\n%q", run, outcome, before, after)
			}
		case outcome == "no removal":
			for _, name := range m.documented() {
				if !slices.Contains(after, name) {
					t.Fatalf("%s: %s has lost %s", run, outcome, name)
				}
			}
		default:
			if want := m.documented(); !slices.Equal(after, want) {
				t.Fatalf("%s: %s left\n%q, want\n%q", run, outcome, after, want)
			}
		}
	}
	if len(m.good) < 30 {
		t.Errorf("only %d backups were stored", len(m.good))
	}
}

// run does what the playbook does: it removes old backups only after it has stored a new one. It
// reports whether it has.
func (m *month) run(t *testing.T, run string, now time.Time, outcome string, r *rand.Rand) bool {
	if outcome == "no snapshot" { // or it could not be tried
		return false
	}
	defer m.heal()
	m.save(t, now, outcome != "untried")
	if outcome == "no upload" {
		m.fail("write", r.IntN(2))
	}
	place := cty.StringVal(m.place.Name)
	err := m.task(t.Context(), Store(), run, map[string]cty.Value{"place": place, "snapshot": cty.StringVal(m.snapshot)})
	if (err != nil) != (outcome == "no upload") {
		t.Fatalf("%s: %s ended with %v", run, outcome, err)
	}
	if err != nil {
		return false
	}
	b := backup.Backup{Name: run, Taken: now}
	if outcome != "untried" {
		b.Trial = &backup.Trial{}
	}
	m.good[run] = b
	if outcome == "no removal" {
		m.fail("remove", r.IntN(3))
	}
	err = m.task(t.Context(), Prune(), run, map[string]cty.Value{"place": place, "stored": cty.StringVal(run)})
	if err != nil && outcome != "no removal" {
		t.Fatalf("%s: %s ended with %v", run, outcome, err)
	}
	return true
}

// save writes the records of a snapshot that was taken now.
func (m *month) save(t *testing.T, now time.Time, tried bool) {
	t.Helper()
	sum := sumText(m.content)
	backuptest.WriteJSON(t, m.snapshot+".json", snaprecord.Record{Format: 1, ClusterID: "c1", TakenAt: now, Size: sum.Size, SHA256: sum.SHA256})
	trial := snaprecord.Trial{Format: 1, SHA256: sum.SHA256}
	if !tried {
		trial.SHA256 = "of another one"
	}
	backuptest.WriteJSON(t, m.snapshot+".trial.json", trial)
}

// task runs a task as the engine does.
func (m *month) task(ctx context.Context, typ *engine.Type, run string, given map[string]cty.Value) error {
	l := m.look()
	l.RunID = run
	h := engine.Hands{Look: l, Host: m.host}
	if m.host != nil {
		h.Look.Host = m.host
	}
	args := enginetest.Args(typ, given)
	s, err := typ.Observe(ctx, h.Look, args)
	if err != nil {
		return err
	}
	planned, results := typ.Plan(engine.Planning{World: &world.World{}, Cluster: l.Cluster, RunID: run}, args, s)
	if planned.Needed {
		if err := typ.Guard("", args, s, &world.World{}).Err(); err != nil {
			return err
		}
		if results, err = typ.Apply(ctx, h, args, s); err != nil {
			return err
		}
	}
	return typ.Verify(ctx, h.Look, args, results)
}

// names returns the names of the backups in the place, the oldest first. None may be damaged, but
// for an object whose record was not stored, and with halfDeleted a record whose object was removed.
func (m *month) names(t *testing.T, halfDeleted bool) []string {
	t.Helper()
	l := m.look()
	if m.host != nil {
		l.Host = m.host
	}
	all, err := backup.List(t.Context(), l, []engine.BackupPlace{m.place}, "demo")
	if err != nil {
		t.Fatal(err)
	}
	all = slices.DeleteFunc(all, func(b backup.Backup) bool {
		_, stored := m.good[b.Name]
		return b.State == backup.Damaged && (!stored || halfDeleted && b.LostObject)
	})
	for _, b := range all {
		if b.State != backup.Complete {
			t.Fatalf("%s is %s: %s", b.Name, b.State, b.Problem)
		}
	}
	names := namesOf(all)
	slices.Sort(names)
	return names
}

// documented returns what the place should have, by docs/how-to/backups.md, of all backups that there
// ever were.
func (m *month) documented() []string {
	all := slices.Sorted(maps.Keys(m.good)) // the names begin with the time
	kept := map[string]bool{all[len(all)-1]: true}
	week := func(t time.Time) string { y, w := t.ISOWeek(); return fmt.Sprintf("%d %02d", y, w) }
	format := func(layout string) func(time.Time) string {
		return func(t time.Time) string { return t.Format(layout) }
	}
	for _, onlyTried := range []bool{true, false} {
		for _, p := range []struct {
			count int
			of    func(time.Time) string
		}{
			{1, format("")}, // the newest one
			{m.place.Keep.Hourly, format("2006-01-02 15")},
			{m.place.Keep.Daily, format("2006-01-02")},
			{m.place.Keep.Weekly, week},
			{m.place.Keep.Monthly, format("2006-01")},
		} {
			newest := map[string]string{} // by period
			for _, name := range all {
				b := m.good[name]
				period := p.of(b.Taken)
				if b.Trial != nil || !onlyTried && m.good[newest[period]].Trial == nil {
					newest[period] = name
				}
			}
			periods := slices.Sorted(maps.Keys(newest))
			for _, period := range periods[max(0, len(periods)-p.count):] {
				kept[newest[period]] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(kept))
}
