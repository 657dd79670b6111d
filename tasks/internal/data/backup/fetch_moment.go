package backup

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/tasks/internal/step/when"
)

// Moment is what the argument at asks for. The zero moment is the last one that is recorded.
type Moment struct {
	Revision int64
	Time     time.Time
}

// ParseMoment reads latest, a revision or a time. Unlike the time that chooses a backup, a minute stands for its
// beginning, and a day is refused: either could else include the accident that the operator wants to get before.
func ParseMoment(text string) (Moment, error) {
	if text == Latest {
		return Moment{}, nil
	}
	if revision, err := strconv.ParseInt(text, 10, 64); err == nil && revision > 0 {
		return Moment{Revision: revision}, nil
	}
	if t, _, ok := when.ParseAbsolute(text); ok {
		return Moment{Time: t}, nil
	}
	const forms = "Use latest, a revision above 0, or a time with its zone, such as 2026-12-24T14:05:00Z"
	return Moment{}, fmt.Errorf("%q is not a moment to restore. %s", text, cmp.Or(when.Advise(text, time.Now()), forms))
}

func (m Moment) isLatest() bool { return m.Revision == 0 && m.Time.IsZero() }

// String returns the moment for a sentence. It has a revision, a time or both.
func (m Moment) String() string {
	switch {
	case m.Time.IsZero():
		return fmt.Sprint("revision ", m.Revision)
	case m.Revision == 0:
		return ShowTime(m.Time)
	}
	return fmt.Sprintf("revision %d of %s", m.Revision, ShowTime(m.Time))
}

// spellMoment returns how the operator passes a value of at: to a playbook as a variable, and else as a source.
func spellMoment(l engine.Look) func(value any) string {
	prefix := "--var at="
	if l.RunID == "" {
		prefix = sourcename.MomentPrefix
	}
	return func(value any) string { return fmt.Sprint(prefix, value) }
}
