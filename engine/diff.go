package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/etcdplay/etcdplay/engine/secret"
)

// Changes returns the diff as it may be shown and saved: a file of a host can have any secret. Each run of
// lines that stay is one line that says so, and the others are without what looks like a secret. rest is
// the lines that stay.
func (d Diff) Changes() (shown Diff, rest []string) {
	before, after := d.Before, d.After
	if !d.Exists {
		before = ""
	}
	if d.Removed {
		after = ""
	}
	old := slices.Collect(strings.Lines(before))
	var left, right, removed, added strings.Builder
	next := 0 // index in old of the first line that is not accounted for
	stay := 0 // how many lines before it stay
	flushChange := func() {
		a, b := secret.MaskFile(removed.String()), secret.MaskFile(added.String())
		left.WriteString(a)
		for line := range strings.Lines(b) {
			if strings.Contains(a, line) && !strings.Contains(added.String(), line) { // else the change would not show
				line = strings.Replace(line, secret.Masked, "(sensitive, new)", 1)
			}
			right.WriteString(line)
		}
		removed.Reset()
		added.Reset()
	}
	keep := func(n int) {
		if n = min(n, len(old)-next); n > 0 {
			flushChange()
			rest = append(rest, old[next:next+n]...)
			next, stay = next+n, stay+n
		}
	}
	flushStay := func() {
		if stay > 0 {
			line := describeStaying(next-stay+1, next)
			left.WriteString(line)
			right.WriteString(line)
			stay = 0
		}
	}
	_, text, _ := strings.Cut(string(diff.Diff("before", []byte(before), "after", []byte(after))), "\n+++ after\n")
	lines := slices.Collect(strings.Lines(text))
	for i, line := range lines {
		if i+1 < len(lines) && lines[i+1][0] == '\\' { // "\ No newline at end of file"
			line = strings.TrimSuffix(line, "\n")
		}
		switch line[0] {
		case '@':
			var first int
			_, _ = fmt.Sscanf(line, "@@ -%d", &first) // a header has this form
			keep(first - 1 - next)
		case ' ':
			keep(1)
		case '-':
			flushStay()
			removed.WriteString(line[1:])
			next++
		case '+':
			flushStay()
			added.WriteString(line[1:])
		}
	}
	keep(len(old) - next)
	flushChange()
	flushStay()
	d.Before, d.After = left.String(), right.String()
	return d, rest
}

func describeStaying(first, last int) string {
	if first == last {
		return fmt.Sprintf("(line %d stays)\n", first)
	}
	return fmt.Sprintf("(lines %d to %d stay)\n", first, last)
}
