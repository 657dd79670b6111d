package page

import (
	"slices"
	"time"
)

// axis maps times to percent of a picture's width. Long stretches in which nothing runs, such as
// the months between an interruption and its resume, or a question that waits over night, are
// narrow. All others have the same scale.
type axis struct {
	stretches []stretch
	clock     bool // it shows times of day, not the time since its beginning
}

type stretch struct {
	from, to time.Time
	quiet    bool
	X, W     float64 // percent
}

// busy is a time in which something runs.
type busy struct {
	from, to time.Time
	waits    bool // for an answer only
}

const (
	quietWidth  = 7.0  // percent of a quiet stretch
	quietMost   = 40.0 // of all quiet ones
	leastWidth  = 3.0  // of any other
	quietFactor = 4    // a quiet stretch is as long as a quarter of the time in which something runs
)

func newAxis(all []busy, clock bool) *axis {
	type edge struct {
		at   time.Time
		runs int
	}
	var edges []edge
	for _, b := range all {
		n := 1
		if b.waits {
			n = 0
		}
		edges = append(edges, edge{b.from, n}, edge{b.to, -n})
	}
	slices.SortStableFunc(edges, func(a, b edge) int { return a.at.Compare(b.at) })
	var parts []stretch
	var total time.Duration
	running := 0
	for i, e := range edges {
		running += e.runs
		if i+1 == len(edges) || !edges[i+1].at.After(e.at) {
			continue
		}
		next := stretch{from: e.at, to: edges[i+1].at, quiet: running == 0}
		if n := len(parts); n > 0 && parts[n-1].quiet == next.quiet {
			parts[n-1].to = next.to
		} else {
			parts = append(parts, next)
		}
		if !next.quiet {
			total += next.to.Sub(next.from)
		}
	}
	a := &axis{clock: clock}
	for _, p := range parts {
		p.quiet = p.quiet && total > 0 && p.to.Sub(p.from) > total/quietFactor
		if n := len(a.stretches); n > 0 && !p.quiet && !a.stretches[n-1].quiet {
			a.stretches[n-1].to = p.to
		} else {
			a.stretches = append(a.stretches, p)
		}
	}
	a.setWidths()
	return a
}

func (a *axis) setWidths() {
	var quiet int
	var total time.Duration
	for _, s := range a.stretches {
		if s.quiet {
			quiet++
		} else {
			total += s.to.Sub(s.from)
		}
	}
	each := quietWidth
	if quiet > 0 {
		each = min(each, quietMost/float64(quiet))
	}
	sum := 0.0
	for i := range a.stretches {
		s := &a.stretches[i]
		s.W = each
		if !s.quiet {
			s.W = max(leastWidth, (100-each*float64(quiet))*float64(s.to.Sub(s.from))/float64(total))
		}
		sum += s.W
	}
	x := 0.0
	for i := range a.stretches {
		s := &a.stretches[i]
		s.W *= 100 / sum
		s.X = x
		x += s.W
	}
}

// at returns where a time is, in percent.
func (a *axis) at(t time.Time) float64 {
	if len(a.stretches) == 0 {
		return 0
	}
	for _, s := range a.stretches {
		if !t.After(s.to) {
			return s.X + s.W*max(0, float64(t.Sub(s.from)))/float64(s.to.Sub(s.from))
		}
	}
	return 100
}

// tick is a label on the axis.
type tick struct {
	X    float64
	Text string
	Far  bool // far enough from the one before for a narrow screen
	Left bool // the text is left of X, since there is no room to the right
}

const (
	tickGap = 13.0 // percent between two labels
	farGap  = 30.0
	dateGap = 6.0 // what a label with a date needs more
)

var tickSteps = []time.Duration{
	10 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 6 * time.Hour, 12 * time.Hour, 24 * time.Hour,
}

// ticks returns the labels: at the beginning of each stretch in which something runs, and between
// at round times.
func (a *axis) ticks() []tick {
	var ticks []tick
	last, far := -tickGap, -farGap
	add := func(t time.Time, step time.Duration, first bool) {
		x := a.at(t)
		k := tick{X: x, Left: x > 100-tickGap}
		room := x - last
		if k.Left {
			room -= tickGap
		}
		if room < tickGap || (k.Left && !first) {
			return
		}
		last = x
		if first && a.clock {
			last += dateGap
		}
		k.Text = a.label(t, step, first)
		if k.Far = x-far >= farGap; k.Far {
			far = x
		}
		ticks = append(ticks, k)
	}
	day := ""
	for _, s := range a.stretches {
		if s.quiet {
			continue
		}
		scale := float64(s.to.Sub(s.from)) / s.W // nanoseconds for each percent
		step := tickSteps[len(tickSteps)-1]
		if i := slices.IndexFunc(tickSteps, func(d time.Duration) bool { return float64(d) >= scale*tickGap }); i >= 0 {
			step = tickSteps[i]
		}
		today := s.from.UTC().Format(time.DateOnly)
		add(s.from, step, today != day)
		day = today
		for t := s.from.Truncate(step).Add(step); t.Before(s.to); t = t.Add(step) {
			add(t, step, false)
		}
	}
	return ticks
}

func (a *axis) label(t time.Time, step time.Duration, first bool) string {
	if !a.clock {
		if t.Equal(a.stretches[0].from) {
			return "0s"
		}
		return span(t.Sub(a.stretches[0].from))
	}
	format := "15:04:05"
	switch {
	case step < 100*time.Millisecond:
		format = "15:04:05.00"
	case step < time.Second:
		format = "15:04:05.0"
	case step >= time.Minute:
		format = "15:04"
	}
	if first {
		format = "2 Jan " + format
	}
	return t.UTC().Format(format)
}
