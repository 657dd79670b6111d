package start

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// The plan of a first start and the start probe get a site's files as drafts: see engine.UnknownText.

// isBlankDraft reports whether nothing of a text is known.
func isBlankDraft(text string) bool { return strings.TrimSpace(text) == engine.UnknownText }

func explainUnknownFile(file string) string {
	return "no part of " + file + " is known before the removal. Write its content as a template, or compute it in a task before the removal"
}

// withoutUnknownLines returns a draft without the lines of which nothing is known, and reports whether it has any.
func withoutUnknownLines(draft string) (known string, hasUnknown bool) {
	var b strings.Builder
	for line := range strings.Lines(draft) {
		switch strings.TrimSpace(line) {
		case engine.UnknownText + ` \`:
			hasUnknown = true
		case engine.UnknownText:
			hasUnknown = true
			b.WriteString("\n") // which ends a continued line
		default:
			b.WriteString(line)
		}
	}
	return b.String(), hasUnknown
}

// isUnknownSetting reports whether etcd would read a stand-in. It ignores variables that are not its own.
func isUnknownSetting(flag, value string) bool {
	return etcdflags.IsKnown(flag) && plans.HasUnknownText(value)
}

// hasUnknownSettings reports whether the stand-ins of a draft bear on etcd, unlike one in a comment.
func hasUnknownSettings(ctx context.Context, c *etcdunit.Configuration) bool {
	files, _ := c.Files(ctx) // they have just been read
	hasUnknownLines := slices.ContainsFunc(files, func(f etcdunit.File) bool {
		_, hasUnknown := withoutUnknownLines(f.After)
		return hasUnknown
	})
	hasUnknownValue := slices.ContainsFunc(c.Flags(), func(flag string) bool {
		value, _ := c.Value(flag)
		return isUnknownSetting(flag, value)
	})
	return hasUnknownLines || hasUnknownValue || slices.ContainsFunc(slices.Concat(c.Start().Argv, c.Start().Args), plans.HasUnknownText)
}
