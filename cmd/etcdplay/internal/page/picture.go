package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// picture is what happened over time: on which host, and with how many healthy members. Every
// position is in percent of its width, so that it fits any screen and its text keeps its size.
type picture struct {
	Ticks   []tick
	Quiet   []mark // stretches that are not to scale
	Exposed []mark // when the cluster could not tolerate a failure
	Process []mark // that worked on the run
	Members *chart // nil if nothing is known of them
	Lanes   []lane
	Waits   bool // there is a bar of a question
	Planned bool // the times are expected ones
}

// mark is a stretch of time.
type mark struct {
	X, W  float64
	Y     int
	Class string
	Text  string // in it, if there is room
	Title string
	Step  int // its index; zero if it is none
}

// lane is what happened on one host, or to the cluster as a whole.
type lane struct {
	Name   string
	Height int
	Bars   []mark
}

const (
	rowHeight  = 18
	mostRows   = 6 // of a lane
	leastBar   = 0.35
	together   = 10 * time.Millisecond // what overlaps by less is drawn in one row
	roomToText = 7                     // percent
)

// bar is a task in a picture.
type bar struct {
	host     string
	from, to time.Time
	class    string
	name     string
	title    string
	step     int
}

// lanesOf puts bars into lanes: that of the cluster, then the hosts by name. Tasks that
// run at the same time are below each other.
func lanesOf(bars []bar, a *axis) []lane {
	slices.SortStableFunc(bars, func(a, b bar) int { return a.from.Compare(b.from) })
	var lanes []lane
	place := map[string]int{}
	ends := map[string][]time.Time{} // of each row
	for _, b := range bars {
		i, ok := place[b.host]
		if !ok {
			i = len(lanes)
			place[b.host] = i
			lanes = append(lanes, lane{Name: b.host})
		}
		x := a.at(b.from)
		w := max(leastBar, a.at(b.to)-x)
		x = min(x, 100-w)
		rows := ends[b.host]
		row := 0
		for row < len(rows) && b.from.Before(rows[row].Add(-together)) {
			row++
		}
		row = min(row, mostRows-1)
		if row == len(rows) {
			rows = append(rows, b.to)
		}
		if b.to.After(rows[row]) {
			rows[row] = b.to
		}
		ends[b.host] = rows
		m := mark{X: x, W: w, Y: row*rowHeight + 2, Class: b.class, Title: b.title, Step: b.step}
		if w >= roomToText {
			m.Text = strings.TrimSuffix(b.name, `["`+b.host+`"]`) // the lane has the host
		}
		lanes[i].Bars = append(lanes[i].Bars, m)
		lanes[i].Height = len(rows)*rowHeight + 2
	}
	slices.SortFunc(lanes, func(a, b lane) int { return strings.Compare(a.Name, b.Name) })
	return lanes
}

// runPicture shows a run. It is nil if nothing was run.
func runPicture(r *runs.Record, t *tree, before world.Budget) *picture {
	if len(r.Processes) == 0 {
		return nil
	}
	var bars []bar
	var all []busy
	p := &picture{}
	for _, s := range t.steps {
		tries := s.Tries
		if s.Open {
			tries = append(tries[:len(tries):len(tries)], runs.RecordedTask{At: r.Ended, Elapsed: r.Ended.Sub(r.Open.At), Status: runs.UnknownEnd, Host: r.Open.Host})
		}
		for _, try := range tries {
			if try.Status == runs.Skipped {
				continue
			}
			b := bar{host: s.host(), from: try.At.Add(-try.Elapsed), to: try.At, class: barClass(s, try), name: shortName(s.Address), step: s.Index}
			b.title = fmt.Sprintf("%s: %s, %s", s.Address, outcomeOf(s, try).Word, span(try.Elapsed))
			waits := s.role() == engine.Confirm
			p.Waits = p.Waits || waits
			bars = append(bars, b)
			all = append(all, busy{b.from, b.to, waits})
		}
	}
	for i, pr := range r.Processes {
		if i == len(r.Processes)-1 || pr.Ended.After(pr.At) {
			all = append(all, busy{pr.At, pr.Ended, true})
		}
	}
	a := newAxis(all, true)
	p.Lanes, p.Ticks = lanesOf(bars, a), a.ticks()
	for _, pr := range r.Processes {
		x := a.at(pr.At)
		m := mark{X: x, W: max(leastBar, a.at(pr.Ended)-x), Y: 2, Class: "process", Title: fmt.Sprintf("%s by %s, %s to %s", pr.Operation, pr.User, utc(pr.At), utc(pr.Ended))}
		if m.W >= roomToText {
			m.Text = pr.Operation + " by " + pr.User
		}
		p.Process = append(p.Process, m)
	}
	for _, s := range a.stretches {
		if s.quiet {
			p.Quiet = append(p.Quiet, mark{X: s.X, W: s.W, Text: span(s.to.Sub(s.from))})
		}
	}
	p.addMembers(runLevels(r, before), a)
	return p
}

// planPicture shows the steps of a plan in their order, and those that run at once side by side. Where
// the durations are not known, all are drawn with the same width.
func planPicture(t *tree, before world.Budget) *picture {
	known := slices.ContainsFunc(t.steps, func(s *step) bool { return s.willRun() && expectedOf(s) > 0 })
	takes := expectedOf
	if !known {
		takes = func(*step) time.Duration { return time.Second }
	}
	slots, total := schedule(t, takes)
	if len(slots) == 0 {
		return nil
	}
	var bars []bar
	var all []busy
	for _, s := range slots {
		o := plannedOutcome(s.Plan)
		b := bar{host: s.host(), from: s.from, to: s.to, class: o.Class, name: shortName(s.Address), step: s.Index, title: s.Address + ": " + o.Word}
		if known {
			b.title += ", about " + span(takes(s.step))
		}
		bars = append(bars, b)
		all = append(all, busy{from: s.from, to: s.to})
	}
	a := newAxis(all, false)
	p := &picture{Planned: true, Lanes: lanesOf(bars, a)}
	if known {
		p.Ticks = a.ticks()
	}
	if !t.hasOutlinedBudget {
		p.addMembers(plannedLevels(slots, before, planBegins.Add(total)), a)
	}
	return p
}

// rehearsalPicture shows the steps of a rehearsal of which there is no journal.
func rehearsalPicture(r *rehearsal.Result) *picture {
	var bars []bar
	var all []busy
	at := time.Unix(0, 0)
	for _, s := range r.Steps {
		end := at.Add(seconds(s.Seconds))
		b := bar{host: s.Host, from: at, to: end, class: "read", name: shortName(s.Address), title: s.Address + ": " + span(seconds(s.Seconds))}
		if s.Changed {
			b.class = "change"
		}
		bars = append(bars, b)
		all = append(all, busy{from: at, to: end})
		at = end
	}
	if len(bars) == 0 {
		return nil
	}
	a := newAxis(all, false)
	return &picture{Lanes: lanesOf(bars, a), Ticks: a.ticks()}
}

func barClass(s *step, t runs.RecordedTask) string {
	if s.role() == engine.Confirm && t.Status == runs.OK {
		return "ask"
	}
	return outcomeOf(s, t).Class
}
