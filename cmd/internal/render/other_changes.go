package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// otherChanges collects the words for the changes that have no action, so that a summary never only counts them.
type otherChanges struct {
	all []otherChange // in the order of the plan
}

// otherChange is what one or more tasks do, in the same words.
type otherChange struct {
	words         string
	hosts         []string
	isPreparation bool
}

// add takes a change of a plan, or the changes in its outline.
func (o *otherChanges) add(e *runs.Entry) {
	if namesOutlinedTasks(e) {
		return
	}
	if e.Outline != nil {
		for i := range e.Outline.Changes {
			o.add(&e.Outline.Changes[i])
		}
		return
	}
	if e.Action != (engine.Action{}) {
		return
	}
	name, _, _ := strings.Cut(e.Name, "[")
	words := cleanLine(cmp.Or(e.Also, fmt.Sprintf("do %s (%s)", name, e.Type)))
	isPreparation := e.IsPreparation || e.Also == "" // a stored plan may have neither
	at := slices.IndexFunc(o.all, func(c otherChange) bool { return c.words == words && c.isPreparation == isPreparation })
	if at < 0 {
		at, o.all = len(o.all), append(o.all, otherChange{words: words, isPreparation: isPreparation})
	}
	if e.Host != "" {
		o.all[at].hosts = lists.AppendNew(o.all[at].hosts, e.Host)
	}
}

// choose leaves out the preparations, unless nothing else says what happens.
func (o *otherChanges) choose(hasActions bool) []otherChange {
	if main := lists.Filter(o.all, func(c otherChange) bool { return !c.isPreparation }); hasActions || len(main) > 0 {
		return main
	}
	return o.all
}

func (o *otherChanges) list(hasActions bool) []string { return listWords(o.choose(hasActions)) }

func listWords(changes []otherChange) []string {
	return lists.Map(changes, func(c otherChange) string { return c.words })
}

// locate returns a line for each run of changes that are made on the same hosts.
func (o *otherChanges) locate() (lines []string) {
	for rest := o.choose(false); len(rest) > 0; {
		n := 1
		for n < len(rest) && slices.Equal(rest[n].hosts, rest[0].hosts) {
			n++
		}
		lines = append(lines, strings.Join(listWords(rest[:n]), ", ")+prose.OnHost(strings.Join(rest[0].hosts, ", ")))
		rest = rest[n:]
	}
	return lines
}
