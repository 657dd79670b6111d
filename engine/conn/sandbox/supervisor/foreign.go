//go:build linux

package supervisor

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox/internal/unitfile"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// The units of real hosts run programs beside etcd: to prepare its start, or to tell others of it.
// In a sandbox these would act on this machine, or on the real world. So only programs are run
// that do no harm, with paths below the root directory of the host; all others of the real host
// succeed without being run.
var (
	// onlyReads may be run on this machine with any argument.
	onlyReads = []string{"[", "basename", "cat", "dirname", "echo", "false", "grep", "id", "ls", "nproc", "printf", "pwd", "sleep", "stat", "test", "true", "uname"}
	// writesThere write only to the paths in their arguments.
	writesThere = []string{"chmod", "mkdir", "touch"}
	// runsOther run the program in their arguments.
	runsOther = []string{"chrt", "env", "ionice", "nice", "numactl", "setpriv", "taskset"}
	// ofShells are words that a shell runs itself, or that are followed by a command.
	ofShells = []string{"!", ":", "cd", "do", "done", "elif", "else", "exec", "exit", "export", "fi", "if", "set", "then", "ulimit", "umask", "unset", "while"}
)

// foreignCommand returns what to run for a command of a real host's unit: the file on this machine
// and the arguments. The file is "" for a program that is not run. A program that the real host
// does not have is fs.ErrNotExist.
func (m *machine) foreignCommand(c unitfile.Command, argv []string, main bool) (file string, mapped []string, err error) {
	name, argv := path.Base(c.Path), slices.Clone(argv)
	if own := m.findOwnAnywhere(c.Path); own != "" {
		return own, argv, nil
	}
	missing := &fs.PathError{Op: "exec", Path: c.Path, Err: fs.ErrNotExist}
	if !slices.Contains(m.twin.Programs, c.Path) {
		return "", nil, missing
	}
	switch {
	case slices.Contains(onlyReads, name), slices.Contains(writesThere, name):
		for i, w := range argv[1:] {
			argv[i+1] = m.mapWord(w)
		}
	case slices.Contains(runsOther, name) && main:
		for i, w := range argv[1:] {
			if own := m.findOwn(w); own != "" && path.IsAbs(w) {
				argv[i+1] = own
			}
		}
	case slices.Contains([]string{"sh", "bash", "dash"}, name) && len(argv) > 2 && argv[1] == "-c":
		argv[2] = hostnameCall.ReplaceAllString(argv[2], m.name)
		if !m.isHarmless(argv[2], main) {
			if argv[2] = m.etcdCommand(argv[2]); !main || argv[2] == "" {
				return "", nil, nil
			}
		}
		argv = m.mapScript(argv)
		if !main {
			argv[2] = scriptPath.ReplaceAllStringFunc(argv[2], func(found string) string {
				start := strings.Index(found, "/")
				return found[:start] + m.mapWord(found[start:])
			})
		}
	default:
		return "", nil, nil
	}
	if file, err = m.findProgram(c.Path); err != nil {
		file, err = m.findProgram(name) // it is elsewhere on this machine
	}
	return file, argv, err
}

// hostnameCall matches what would be the name of this machine.
var hostnameCall = lazyregexp.New("\\$\\(hostname[^)]*\\)|`hostname[^`]*`")

// etcdCommand returns the part of the text of a shell that starts etcd; "" if none does.
func (m *machine) etcdCommand(text string) string {
	for _, at := range slices.Backward(scriptPath.FindAllStringSubmatchIndex(text, -1)) {
		if program := text[at[4]:at[5]]; isEtcd(program) && m.findOwn(program) != "" {
			return "exec " + text[at[4]:]
		}
	}
	return ""
}

// findOwnAnywhere is findOwn, also for a name without a path.
func (m *machine) findOwnAnywhere(name string) string {
	if strings.Contains(name, "/") {
		return m.findOwn(name)
	}
	for _, dir := range []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"} {
		if own := m.findOwn(path.Join(dir, name)); own != "" {
			return own
		}
	}
	return ""
}

// mapWord returns a word of a command whose path, if it has one, is below the root directory of the
// host.
func (m *machine) mapWord(w string) string {
	option, p, valued := strings.Cut(w, "=")
	if !valued || !strings.HasPrefix(w, "-") {
		option, p = "", w
	} else {
		option += "="
	}
	if !path.IsAbs(p) || p == "/dev/null" || strings.HasPrefix(p, "/proc/") || strings.HasPrefix(p, m.dir) {
		return w
	}
	return option + m.dir + path.Clean(p)
}

// commandWord matches the first word of each command in the text of a shell, after assignments.
var commandWord = lazyregexp.New("(?:^|[;&|\n({`]|\\b(?:do|elif|else|exec|if|then|while)\\b|!)[ \t]*" + `(?:[A-Za-z_]\w*=(?:"[^"]*"|'[^']*'|\$\(\w+\)|[^\s;&|()]*)[ \t]+)*` + "([^\\s;&|(){}`]+)")

// isHarmless reports whether the text of a shell runs nothing but etcd and programs that only read.
// Unless it starts etcd itself, it must not use variables either, which may hold paths.
func (m *machine) isHarmless(text string, main bool) bool {
	if redirects.MatchString(strings.ReplaceAll(text, "/dev/null", "")) || !main && strings.Contains(text, "$") {
		return false
	}
	for _, found := range commandWord.FindAllStringSubmatch(text, -1) {
		word := strings.Trim(found[1], `"'`)
		if !slices.Contains(onlyReads, path.Base(word)) && !slices.Contains(ofShells, word) && m.findOwnAnywhere(word) == "" {
			return false
		}
	}
	return true
}

// redirects matches a redirection to a file.
var redirects = lazyregexp.New(`>[ \t]*[^&\s>]`)
