package render

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/planfile"
)

// About returns how long a task is expected to take.
func About(x *planfile.Expected) string {
	if x.Unsure {
		return "at least " + seconds(x.Seconds)
	}
	return "about " + seconds(x.Seconds)
}

// describeExpected adds to About where it is from.
func describeExpected(x *planfile.Expected) string {
	text := About(x)
	switch {
	case x.Unsure:
		text += ", more with more data"
	case x.Runs > 0:
		text += ", as in " + count(x.Runs, "earlier run")
	}
	if x.Most > 0 {
		text += "; given up after " + seconds(x.Most)
	}
	return text
}

// Forecast returns what is left of a run, in one line.
func Forecast(f planfile.Forecast) string {
	return count(f.Tasks, "task") + ", " + Duration(f)
}

// Duration returns how long a run takes, and for how long the cluster tolerates no failure.
func Duration(f planfile.Forecast) string {
	text := "about " + Span(f.Takes)
	if f.Unsure {
		text = "at least " + Span(f.Takes)
	}
	if f.Exposed > 0 {
		text += fmt.Sprintf("; for %s of that, no member may fail", Span(f.Exposed))
	}
	return text
}
