package wording

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

func (w Writer) thenRepair() string {
	if w.SharedMachine() != nil {
		return " Then start etcd again."
	}
	return " Then " + advice.Inline("repair") + " starts etcd again."
}

// describeRefused words the obstacle SettingsRefused.
func (w Writer) describeRefused(b diagnose.Blame) *Text {
	return say("etcd exits with an error "+describeBlame(b), "Correct the setting that etcd's error names. No start succeeds before that."+w.thenRepair())
}

// describeBlames words the cure CorrectThenStart.
func (w Writer) describeBlames(blames []diagnose.Blame) string {
	var all groups
	for _, b := range blames {
		all.add(describeBlame(b), b.Host.Name)
	}
	return strings.Join(all.format("On %s, etcd's error is %s.", prose.List), " ") + " First correct that setting, or what it refers to." + w.thenRepair()
}

// describeBlame returns "about SETTING in FILE:LINE", and says which of these files have changed.
func describeBlame(b diagnose.Blame) string {
	var settings, changed []string
	journal := b.Host.Journal
	for _, item := range b.Settings {
		settings = append(settings, item.Text)
		if !journal.Worked.IsZero() && slices.Contains(journal.Untried, item.File) {
			changed = lists.AppendNew(changed, item.File)
		}
	}
	text := "about " + prose.List(settings)
	if b.IsGuess() {
		text = "probably about " + strings.Join(settings, " or ")
	}
	return text + when(len(changed) > 0, " (changed since etcd last worked: "+strings.Join(changed, ", ")+")")
}
