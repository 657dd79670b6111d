// Package source has the texts that a start of etcd depends on, and finds the line of a setting in them.
// It must not know hosts, or the syntax of a file.
package source

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// File is a text that may have settings. The command of sh -c has no Path.
type File struct{ Path, Text string }

// Paths returns the paths of the files that have one.
func Paths(files []File) []string {
	return lists.Without(lists.Map(files, func(f File) string { return f.Path }), "")
}

// NameLine returns a line's position for a message.
func (f File) NameLine(line int) string {
	if f.Path == "" {
		return "ExecStart= of the unit"
	}
	return fmt.Sprintf("%s:%d", f.Path, line)
}

// Locate returns the file and line that set a setting: a line with its name, preferably
// also with its value, in the file that takes precedence, which is the last. isOn says that the name alone
// would give the value. The result is "" if no file has the name.
func Locate(files []File, setting, value string, isOn bool) string {
	name := regexp.MustCompile(`(^|[^A-Za-z0-9_-])-{0,2}` + regexp.QuoteMeta(strings.TrimLeft(setting, "-")) + `($|[^A-Za-z0-9_-])`)
	named := ""
	for _, f := range slices.Backward(files) {
		if f.Path == "" {
			continue // the command of sh -c, which is in the unit
		}
		n := 0
		for line := range strings.Lines(f.Text) {
			n++
			if plain := strings.TrimSpace(line); plain == "" || plain[0] == '#' || plain[0] == ';' || !name.MatchString(line) {
				continue
			}
			at := fmt.Sprintf("%s:%d", f.Path, n)
			if strings.Contains(line, value) || (isOn && !strings.Contains(line, "=")) {
				return at
			}
			named = cmp.Or(named, at)
		}
	}
	return named
}
