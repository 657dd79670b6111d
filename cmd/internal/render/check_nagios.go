package render

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// NagiosUnknownCode is the exit code of a check that was not made, or not let in.
const NagiosUnknownCode = 3

// NagiosCode returns the exit code that monitoring expects: 0 OK, 1 WARNING, 2 CRITICAL,
// 3 UNKNOWN.
func NagiosCode(r check.Report) int {
	switch {
	case r.Level == check.Critical: // also if no member answers
		return 2
	case !r.Cluster.Known:
		return NagiosUnknownCode
	case r.Level == check.Warning:
		return 1
	}
	return 0
}

// NagiosLine returns the report as the one line of a monitoring plugin: the state, the
// verdict with the worst finding, and the performance data.
func NagiosLine(r check.Report) string {
	text := r.Verdict
	if len(r.Findings) > 0 && r.Level > check.Note {
		text += " " + findingText(r.Findings[0])
		others := lists.Count(r.Findings[1:], func(f check.Finding) bool { return f.Level > check.Note })
		if others > 0 {
			text += fmt.Sprintf(" (and %d more)", others)
		}
	}
	line := "ETCD " + [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[NagiosCode(r)] + " - " + nagiosText(text)
	if !r.Cluster.Known {
		return line + "\n"
	}
	b := r.Cluster.Budget()
	return line + fmt.Sprintf("|voters=%d;;;0 serving=%d;;%d:;0;%d alarms=%d;;0;0 time=%.3fs;;;0\n",
		b.Voters, b.Healthy, b.Quorum, b.Voters, len(r.Cluster.Alarms), r.Took.Seconds())
}

// NagiosUnknown returns the line for a check that was not made, such as for wrong input.
func NagiosUnknown(why string) string {
	return "ETCD UNKNOWN - " + nagiosText(why) + "\n"
}

// nagiosText makes text fit the one line: a bar would begin the performance data.
func nagiosText(text string) string {
	return prose.OneLine(strings.ReplaceAll(text, "|", "/"))
}
