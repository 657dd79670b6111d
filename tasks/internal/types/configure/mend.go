package configure

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// observeMend is observe with only_to_mend. A member is mended if it keeps failing, if there is a sign that the given
// settings are the cause, and if nothing is known that keeps it from starting with the new ones.
func (a args) observeMend(ctx context.Context, l engine.Look) (state, error) {
	u, err := l.Host.Unit(ctx, a.unit(l.Cluster))
	if err != nil || u.ActiveState != "failed" && u.ActiveState != "activating" || len(a.Settings) == 0 {
		return state{}, ctx.Err() // the tasks that change the other members say what is wrong
	}
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, a.unit(l.Cluster), dropinOf(l.Cluster))
	if err != nil {
		return state{}, err
	}
	before := c.Start()
	s, err := a.observeSettings(ctx, l, c)
	if err != nil || s.Problem != "" {
		return s, err
	}
	was, _ := nextstart.FindStartProblems(ctx, l.Host, before) // what a plan cannot ask is no problem
	next, _ := nextstart.FindStartProblems(ctx, l.Host, c.Start())
	// An earlier task may have replaced such a file.
	if len(next.Program)+len(next.Settings) > 0 || len(was.Settings) == 0 && a.files(before) == nil && !isBlamed(ctx, l.Host, u.Name, before, s.Settings) {
		return state{}, ctx.Err()
	}
	return s, nil
}

// isBlamed reports whether etcd has complained of one of these settings, or of its value.
func isBlamed(ctx context.Context, r conn.Reader, unit string, start etcdunit.Start, flags []string) bool {
	entries, _ := r.Journal(ctx, conn.JournalQuery{Unit: unit, Lines: 30}) // then there is no sign
	return slices.ContainsFunc(entries, func(e conn.JournalEntry) bool {
		return !strings.Contains(e.Message, `"level":"info"`) && !strings.Contains(e.Message, " I | ") && slices.ContainsFunc(flags, func(flag string) bool {
			set, _ := start.Setting(flag)
			_, address, _ := strings.Cut(set.Value, "://")
			return len(set.Value) > 5 && strings.Contains(e.Message, cmp.Or(address, set.Value)) || set.Value != "" && strings.Contains(e.Message, flag)
		})
	})
}

// files returns the host's files that the given settings name, and the start too.
func (a args) files(start etcdunit.Start) (all []string) {
	for flag, value := range a.settings() {
		for _, file := range filesIn(flag, value) {
			if origin, _ := start.Origin(file); file != "" && origin != "" && slices.Contains(filesIn(flag, start.Value(flag)), file) {
				all = append(all, origin)
			}
		}
	}
	return all
}
