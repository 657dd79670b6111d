package render

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// writtenCall is a playbook that a plan calls, with what the plan says about its tasks. A
// playbook that is called for each of ten hosts often does the same on all of them: then only
// the first call is written in full.
type writtenCall struct {
	entry *runs.Entry
	from  int      // where it begins in the text
	at    position // before it
	tasks string   // with a mark in place of the key
}

// keyOfCall matches the key at the end of task.configure["demo-etcd-1"].
var keyOfCall = lazyregexp.New(`\["([^"\\]+)"\]$`)

func (c writtenCall) key() string {
	if c.entry == nil {
		return ""
	}
	if m := keyOfCall.FindStringSubmatch(c.entry.Name); m != nil {
		return m[1]
	}
	return ""
}

// foldCall ends the call that is being written. If its tasks do the same as those of the last
// one that is shown, one line replaces them.
func (w *planWriter) foldCall() {
	c := w.call
	w.call = writtenCall{}
	key := c.key()
	if key == "" {
		return
	}
	text := strings.TrimLeft(w.text.String()[c.from:], "\n")
	_, c.tasks, _ = strings.Cut(text, "\n")
	c.tasks = replaceWord(c.tasks, key, "\x00")
	if c.tasks != w.shown.tasks || w.shown.key() == "" {
		w.shown = c
		return
	}
	w.text.Truncate(c.from)
	w.position = c.at
	if w.depth > c.entry.Depth || !w.begun {
		w.writeGap()
	}
	w.depth, w.begun = c.entry.Depth, true
	w.writeLine("", w.taskLine(c.entry, w.faint("the same as for "+w.shown.key())))
}
