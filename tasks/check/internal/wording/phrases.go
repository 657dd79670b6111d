package wording

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// names lists members, or hosts of members.
func (w Writer) names(of []string) string {
	if w.AreAllMembers(of) {
		return "all members"
	}
	return prose.List(of)
}

// pause is a sentence for cures that restart members; "" if the cluster serves throughout.
func (w Writer) pause() string {
	return when(w.NeedsAllVoters(), " The cluster will be briefly unavailable.")
}

// when returns an optional part of a message.
func when(holds bool, text string) string {
	if holds {
		return text
	}
	return ""
}

// groups collects the names that share a text, so that the text is said once.
type groups struct {
	texts []string
	names map[string][]string
}

func (g *groups) add(text, name string) {
	if g.names == nil {
		g.names = map[string][]string{}
	}
	g.texts = lists.AppendNew(g.texts, text)
	g.names[text] = append(g.names[text], name)
}

// format takes a format for the names and the text.
func (g *groups) format(format string, list func([]string) string) []string {
	return lists.Map(g.texts, func(text string) string { return fmt.Sprintf(format, list(g.names[text]), text) })
}

// countDoing returns "1 voter runs" or "2 voters run".
func countDoing(n int, noun, verb string) string {
	if n == 1 {
		verb += "s"
	}
	return prose.Count(n, noun) + " " + verb
}

// ago is a time in the past, in the largest unit that fits.
func ago(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%d days ago", int(d.Hours()/24))
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours ago", int(d.Hours()))
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes ago", int(d.Minutes()))
	}
	return "a moment ago"
}
