package systemd

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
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

// listUnknownParts names the parts of a configuration that may have any settings, because a draft lacks more than a value.
func listUnknownParts(ctx context.Context, c *etcdunit.Configuration) (parts []string) {
	files, _ := c.Files(ctx) // they have just been read
	for _, f := range files {
		if _, hasUnknown := withoutUnknownLines(f.After); hasUnknown {
			parts = append(parts, "some lines of "+f.Path)
		}
	}
	hasUnknownName := func(word string) bool {
		name, _, _ := strings.Cut(word, "=")
		return plans.HasUnknownText(name)
	}
	if len(parts) == 0 && slices.ContainsFunc(slices.Concat(c.Start().Argv, c.Start().Args, c.Flags()), hasUnknownName) {
		return []string{"some flags of etcd"}
	}
	return parts
}

var (
	commentLine    = lazyregexp.New(`^[ \t]*[#;]`)
	assignmentLine = lazyregexp.New(`^(\w+)=([^"'\\\n]*|"[^"\\\n]*"|'[^'\n]*')\n?$`)
)

// withoutIdleStandIns returns the text of a file without the stand-ins that bear on nothing: those in comments, and in
// variables that none of the files uses.
func withoutIdleStandIns(file etcdunit.File, all []etcdunit.File) string {
	isUnusedVariable := func(line string) bool {
		found := assignmentLine.FindStringSubmatch(line)
		return file.Kind == etcdunit.EnvironmentFile && found != nil && !slices.ContainsFunc(all, func(f etcdunit.File) bool {
			return strings.Contains(f.After, "$"+found[1]) || strings.Contains(f.After, "${"+found[1])
		})
	}
	var b strings.Builder
	for line := range strings.Lines(file.After) {
		switch {
		case commentLine.MatchString(line):
			b.WriteString(strings.ReplaceAll(line, engine.UnknownText, "?"))
		case !plans.HasUnknownText(line) || !isUnusedVariable(line):
			b.WriteString(line)
		}
	}
	return b.String()
}
