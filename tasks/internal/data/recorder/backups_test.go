package recorder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// audited runs only the audits, at the usual pace on a simulated clock, for an idle cluster at revision 5.
type audited struct {
	*testing.T
	backups *backups

	mu       sync.Mutex
	bases    []segment.Base
	taken    int
	events   []Event
	unlisted error
	verdict  func(base string) (damage string, err error)
}

// runAudited calls test after the first backup, whose name is 1.
func runAudited(t *testing.T, name string, test func(*audited)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			a := &audited{T: t, verdict: func(string) (string, error) { return "", nil }}
			o := Options{Pace: usualPace, TakeBackup: a.takeBackup, Destinations: []Destination{{Name: "nas", List: a.list, Verify: a.verify}}}
			o.Report = func(e Event) { a.change(func() { a.events = append(a.events, e) }) }
			a.backups = newBackups(&recorder{Options: o, spool: &spool{dir: t.TempDir(), position: position{Part: 1, Last: 5}}})
			go a.backups.run(t.Context())
			wake(a.backups.audit)
			time.Sleep(time.Minute)
			test(a)
		})
	})
}

func (a *audited) change(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
}

func (a *audited) takeBackup(context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.taken++
	a.bases = append(a.bases, segment.Base{Name: fmt.Sprint(a.taken), Revision: 5, Taken: time.Now()})
	return nil
}

func (a *audited) list(context.Context) ([]segment.Name, []segment.Base, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	only := segment.Name{FirstPart: 1, LastPart: 1, After: 5, Last: 5, Until: time.Now()}
	return []segment.Name{only}, slices.Clone(a.bases), a.unlisted
}

func (a *audited) verify(_ context.Context, _ segment.Chain, b segment.Base, _ time.Duration) (string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.verdict(b.Name)
}

// expect holds how many backups were taken, and that there was one notification for each text.
func (a *audited) expect(taken int, texts ...string) {
	a.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	got := lists.Filter(a.events, func(e Event) bool { return e.Level != Detail })
	isAsTold := slices.EqualFunc(got, texts, func(e Event, text string) bool { return strings.Contains(e.Text, text) })
	if a.taken != taken || !isAsTold {
		a.Errorf("got %d backups and %v, want %d and %q", a.taken, got, taken, texts)
	}
}

func TestAuditFindsDamage(t *testing.T) {
	runAudited(t, "intact", func(a *audited) {
		time.Sleep(48 * time.Hour)
		a.expect(1)
	})
	runAudited(t, "damaged", func(a *audited) {
		a.change(func() {
			a.verdict = func(base string) (string, error) { return map[string]string{"1": "a bad segment"}[base], nil }
		})
		time.Sleep(time.Hour)
		a.expect(2, "is damaged: a bad segment", "can be restored from nas again: backup 2")
	})
	runAudited(t, "lost", func(a *audited) {
		a.change(func() { a.bases = nil })
		time.Sleep(time.Hour)
		a.expect(2, "backup 1 or its segments are missing")
	})
	runAudited(t, "unreadable", func(a *audited) {
		a.change(func() { a.verdict = func(string) (string, error) { return "", errors.New("denied") } })
		time.Sleep(48 * time.Hour)
		a.expect(2, "cannot be verified")
	})
	runAudited(t, "not listed", func(a *audited) {
		a.change(func() { a.unlisted = errors.New("denied") })
		time.Sleep(2 * time.Hour)
		a.change(func() { a.unlisted = nil })
		time.Sleep(2 * time.Hour)
		a.expect(1, "cannot be verified", "can be verified again")
	})
}

func TestBackupAfterDowngrade(t *testing.T) {
	see := func(a *audited, version string) {
		a.backups.noteRelease(&world.Cluster{Members: []world.Member{{Version: "3.7.5"}, {Version: version}, {}}})
		time.Sleep(time.Minute)
	}
	runAudited(t, "downgrade", func(a *audited) {
		a.change(func() { a.bases[0].Version = "3.7.0" })
		see(a, "3.7.5")
		a.expect(1)
		see(a, "3.6.18")
		a.expect(2)
		time.Sleep(48 * time.Hour)
		a.expect(2)
	})
	runAudited(t, "an upgrade that was not seen yet", func(a *audited) {
		see(a, "3.6.18")
		a.change(func() { a.bases[0].Version, a.bases[0].Taken = "3.7.0", time.Now() })
		time.Sleep(time.Hour)
		see(a, "3.7.5")
		a.expect(1)
	})
}

func TestExtraBackupsBackOff(t *testing.T) {
	for name, cause := range map[string]func(*audited){
		"gaps": func(a *audited) { a.bases = nil },
		"users": func(a *audited) {
			if err := a.backups.spool.update(nil, func(p *position) { p.OwesBackup = true }); err != nil {
				a.Error(err)
			}
		},
		"damage": func(a *audited) {
			damaged := map[string]string{fmt.Sprint(a.taken): "a bad segment"}
			a.verdict = func(base string) (string, error) { return damaged[base], nil }
		},
	} {
		runAudited(t, name, func(a *audited) {
			repeat := func(minutes int) (taken int) {
				a.change(func() { taken = -a.taken })
				for range minutes {
					a.change(func() { cause(a) })
					wake(a.backups.audit)
					time.Sleep(time.Minute)
				}
				a.change(func() { taken += a.taken })
				return taken
			}
			if first, second := repeat(60), repeat(60); first != 7 || second != 2 {
				a.Errorf("got %d backups in the first hour and %d in the second, want 7 and 2", first, second)
			}
			time.Sleep(7 * time.Hour)
			if got := repeat(3); got != 3 {
				a.Errorf("after a quiet time: got %d backups, want 3 without delay", got)
			}
		})
	}
}

func TestPauseAfterASlowBackup(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{5 * time.Minute: 5 * time.Minute, 3 * time.Hour: 30 * time.Minute} {
		b, began := backoff{pace: usualPace}, time.Now()
		if got := b.add(began, began.Add(took)); got != want {
			t.Errorf("after a backup of %s: got %s, want %s", took, got, want)
		}
	}
}
