package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// longestScript leaves room below the 128 KiB that Linux allows for one argument.
const longestScript = 100 << 10

// interpreterOf returns the program in the first line of a script, and its argument if it has one. As in
// Linux, that is the whole rest of the line. It returns nil for a text without such a line.
func interpreterOf(script string) []string {
	line, _, _ := strings.Cut(script, "\n")
	line, ok := strings.CutPrefix(line, "#!")
	if line = strings.TrimSpace(line); !ok || line == "" {
		return nil
	}
	if at := strings.IndexAny(line, " \t"); at >= 0 {
		return []string{line[:at], strings.TrimSpace(line[at:])}
	}
	return []string{line}
}

// scriptCommand returns the command that gives a script to its interpreter as a here-document. So the
// script keeps its standard input, nothing has to be removed afterwards, and noexec does not matter.
func scriptCommand(script string, args []string) []string {
	end := conn.HashText(script) // which no line of the script can be
	shell := fmt.Sprintf("exec \"$@\" 9<<'%s'\n%s\n%[1]s\n", end, strings.TrimSuffix(script, "\n"))
	return slices.Concat([]string{"/bin/sh", "-c", shell, "script"}, interpreterOf(script), []string{"/dev/fd/9"}, args)
}

// describeScript names a script in a plan, by the beginning of its SHA-256.
func describeScript(script string) string { return "script " + conn.HashText(script)[:8] }
