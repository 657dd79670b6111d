// Package cmdline finds etcd and its arguments in a command line, also behind a launcher or a container engine.
// It must not know hosts, files or shell syntax.
package cmdline

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// Unknown is the placeholder for the output of a program in arguments and variables.
const Unknown = "\uFFFC"

// InlinedFile begins a value of --env-file that is the file's text, and not its name.
const InlinedFile = "\uFFFA"

// Process is a program with its arguments and environment.
type Process struct {
	Argv []string
	Env  map[string]string
}

// Shells are the programs whose scripts can be interpreted.
var Shells = []string{"sh", "bash", "dash", "ash"}

// OfEtcd returns the command that mentions etcd, or else the last one. A unit may have
// several, of which the others prepare the start.
func OfEtcd(commands [][]string) (argv []string) {
	for _, argv := range slices.Backward(commands) {
		if slices.ContainsFunc(argv, func(w string) bool { return strings.Contains(w, "etcd") }) {
			return argv
		}
	}
	if n := len(commands); n > 0 {
		return commands[n-1]
	}
	return nil
}

// EtcdArgs returns the arguments of etcd in argv, which may be the command line of a
// container. given are the unit's arguments.
func EtcdArgs(argv, given []string) []string {
	if path.Base(argv[0]) == "etcd" {
		return argv[1:]
	}
	if slices.Contains(Shells, path.Base(argv[0])) {
		return nil // its options are not those of etcd
	}
	for i, w := range slices.Backward(argv) {
		if w != "--" {
			continue
		}
		if argv = argv[i+1:]; len(argv) == 0 || strings.HasPrefix(argv[0], "-") {
			return argv
		}
		break
	}
	begin := 0
	for i, w := range argv {
		// The program, or an image with its tag or digest.
		name := strings.FieldsFunc(path.Base(w), func(r rune) bool { return r == ':' || r == '@' })
		if len(name) == 0 || name[0] != "etcd" || strings.ContainsAny(w, "=,") {
			continue
		}
		flag := i > 0 && strings.HasPrefix(argv[i-1], "-") && !strings.Contains(argv[i-1], "=") // whose value this may be
		if !flag || (!path.IsAbs(w) && strings.Contains(w, "/")) {
			begin = i + 1
		}
	}
	if n := len(argv) - len(given); begin == 0 && n > 0 && slices.Equal(argv[n:], given) {
		return given
	}
	return argv[max(begin, 1):]
}

// HasUnknownArgs reports whether the output of a program becomes arguments other than the
// value of a flag: they may be any flags.
func HasUnknownArgs(args []string) bool {
	for i, w := range args {
		if w == Unknown && (i == 0 || !strings.HasPrefix(args[i-1], "-") || strings.Contains(args[i-1], "=")) {
			return true
		}
	}
	return false
}

// CountStrayWords counts the arguments that are neither a flag nor its value. etcd refuses them.
func CountStrayWords(args []string) (n int) {
	for i, w := range args {
		followsBareFlag := i > 0 && IsFlag(args[i-1]) && !strings.Contains(args[i-1], "=")
		if !IsFlag(w) && !followsBareFlag {
			n++
		}
	}
	return n
}

// IsFlag reports whether a word of the command line is a flag, and not the value of the one before it.
func IsFlag(word string) bool {
	_, notNumber := strconv.ParseInt(word, 0, 64)
	return strings.HasPrefix(word, "-") && notNumber != nil
}
