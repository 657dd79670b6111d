package render

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// About returns how long a task is expected to take.
func About(x *planfile.Expected) string {
	return estimate(seconds(x.Seconds), x.Unsure)
}

// estimate words an expected duration. It is no bound: a task may also be faster.
func estimate(span string, isUnsure bool) string {
	if isUnsure {
		return "very roughly " + span
	}
	return "about " + span
}

// describeExpected adds to About where it is from.
func describeExpected(x *planfile.Expected) string {
	text := About(x)
	if x.Runs > 0 && !x.Unsure {
		text += ", as in " + prose.Count(x.Runs, "earlier run")
	}
	if x.Most > 0 {
		text += "; times out after " + seconds(x.Most)
	}
	if x.WithoutProgress {
		text += " without progress"
	}
	return text
}

// Forecast returns what is left of a run, in one line.
func Forecast(f planfile.Forecast) string {
	return prose.Count(f.Tasks, "task") + ", " + Duration(f)
}

// Duration returns how long a run takes, and for how long the cluster tolerates no failure.
func Duration(f planfile.Forecast) string {
	text := estimate(Span(f.Takes), f.Unsure)
	switch more := f.Exposed - f.Outage; {
	case f.Outage > 0 && more >= time.Second:
		text += fmt.Sprintf("; %s of that is an outage, and for %s more no member may fail", Span(f.Outage), Span(more))
	case f.Outage > 0:
		text += fmt.Sprintf("; %s of that is an outage", Span(f.Outage))
	case f.Exposed > 0:
		text += fmt.Sprintf("; for %s of that, no member may fail", Span(f.Exposed))
	}
	return text
}
