package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// live is a task that runs now.
type live struct {
	entry       *runs.Entry
	since, told time.Time
	waiting     string
	done, total int64      // bytes
	first       runs.Event // the first progress towards total
	bar         *progressbar.ProgressBar
}

// takeProgress notes the task's progress, and prints it on a screen without live lines.
func (l *live) takeProgress(ev runs.Event, s *Screen) {
	l.waiting = cmp.Or(ev.Message, l.waiting)
	hasBytes := ev.Total > 0 || ev.Done > 0
	isComplete := l.total > 0 && l.done >= l.total
	if isComplete && ev.Message != "" { // the figures are of the work before
		l.done, l.total = 0, 0
	}
	if hasBytes && ev.Message == "" { // else the message describes them
		if ev.Total != l.total || ev.Done < l.done { // another file
			l.first, l.bar = ev, nil
		}
		l.done, l.total = ev.Done, ev.Total
	}
	pause := min(max(ev.Time.Sub(l.since)/10, plainEvery), time.Minute)
	if !s.Live && ev.Time.Sub(l.told) >= pause && !s.hasJustBrokenSilence() {
		l.told = ev.Time
		s.Tell(l.plainLine(ev.Time, 0) + "\n")
	}
}

// chooseShown returns the task that has run longest among those that report progress, or else among all; nil
// if there is none.
func chooseShown(tasks []*live) *live {
	if len(tasks) == 0 {
		return nil
	}
	reporting := slices.IndexFunc(tasks, func(l *live) bool { return l.waiting != "" || l.done > 0 || l.total > 0 })
	return tasks[max(reporting, 0)]
}

// drawLive shows the phase that is being folded, and a task that runs.
func (r *Reporter) drawLive(now time.Time) {
	if !r.Screen.Live {
		if task := chooseShown(r.running); task != nil {
			r.Screen.noteTask(task.plainLine(now, len(r.running)-1))
		}
		return
	}
	lines := r.folding.lines
	if len(r.running) > 0 {
		lines = append(slices.Clip(lines), r.liveRows(now)...)
	}
	if r.Below != nil {
		lines = append(slices.Clip(lines), r.Below(now)...)
	}
	r.Screen.Show(lines...)
}

// liveRows breaks the live line into a few rows, since its figures are at the end. A bar stays whole.
func (r *Reporter) liveRows(now time.Time) []string {
	const mostRows, hang = 3, 4
	task := chooseShown(r.running)
	line := task.liveLine(now, len(r.running)-1)
	if task.total > 0 {
		return []string{line}
	}
	rows := breakLine(Paint{screen: r.Screen}.withoutSecrets(line), r.Screen.width()-1, hang)
	if len(rows) > mostRows { // the screen cuts the last row, and marks that
		return append(rows[:mostRows-1], strings.Join(rows[mostRows-1:], ""))
	}
	return rows
}

// liveLine returns the task's live line. others is how many more tasks are running.
func (l *live) liveLine(now time.Time, others int) string {
	text := "  " + l.describe(now) + describeOthers(others)
	if l.total > 0 {
		text += "  " + l.progressBar()
	}
	return text
}

// plainLine is liveLine for a screen without live lines.
func (l *live) plainLine(now time.Time, others int) string {
	return beneath + l.describe(now) + l.describeRest(now) + describeOthers(others)
}

func describeOthers(count int) string {
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("  (and %s)", prose.Count(count, "other"))
}

// describe returns the running task in one line: name, host, time, what it waits for.
func (l *live) describe(now time.Time) string {
	parts := []string{l.entry.Name}
	if l.entry.Host != "" {
		parts = append(parts, "on "+l.entry.Host)
	}
	parts = append(parts, WholeSeconds(now.Sub(l.since)))
	switch {
	case l.total > 0:
		parts = append(parts, fmt.Sprintf("%d of %d bytes", l.done, l.total))
	case l.done > 0:
		parts = append(parts, fmt.Sprintf("%d bytes", l.done))
	}
	if l.waiting != "" {
		parts = append(parts, l.waiting)
	}
	return strings.Join(parts, "  ")
}

// describeRest returns the time that is left at the rate so far, to append to a line; "" if it is not known.
func (l *live) describeRest(now time.Time) string {
	passed, done := now.Sub(l.first.Time), l.done-l.first.Done
	// A file that is watched may end a little below its total, and the task go on with other work.
	if l.done >= l.total-l.total/1000 || done <= 0 || passed < time.Second {
		return ""
	}
	return "  about " + WholeSeconds(time.Duration(float64(passed)*float64(l.total-l.done)/float64(done))+time.Second-1) + " left"
}

// progressBar returns the task's bar, with its rate and the remaining time.
func (l *live) progressBar() string {
	if l.bar == nil {
		l.bar = progressbar.NewOptions64(l.total, progressbar.OptionSetWriter(io.Discard),
			progressbar.OptionSetWidth(16), progressbar.OptionShowBytes(true))
	}
	// Set64 fails only above the total, which min rules out.
	_ = l.bar.Set64(min(l.done, l.total))
	return strings.TrimSpace(l.bar.String())
}

// WholeSeconds is the time a task has run, in whole seconds.
func WholeSeconds(d time.Duration) string { return d.Truncate(time.Second).String() }

// Span formats a duration for people: 12ms, 3.4s, 2m5s.
func Span(d time.Duration) string {
	unit := time.Second
	switch {
	case d < time.Second:
		unit = time.Millisecond
	case d < time.Minute:
		unit = 100 * time.Millisecond
	}
	return max(d, 0).Round(unit).String()
}
