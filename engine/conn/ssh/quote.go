package ssh

import (
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// quote returns words as text for a POSIX shell, which reads each of them back
// unchanged. They must not contain NUL. All text that goes into a script passes
// through here.
func quote(words ...string) string {
	return strings.Join(lists.Map(words, shellword.Quote), " ")
}

// programPath is the PATH of all programs on a host. That of the user is not used.
const programPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// loginCommand returns the only line that the login shell of the user reads. It becomes
// the program with these arguments, without the user's environment. The login shell may be
// fish or csh, so the line must have nothing that shells interpret differently.
func loginCommand(program string) string {
	return "exec /usr/bin/env -i PATH=" + programPath + " LC_ALL=C " + program
}

// shellReading returns the command line of a shell that runs the commands in first, and
// then a script of so many bytes that it reads from its stdin.
func shellReading(first string, size int) string {
	return fmt.Sprintf(`/bin/sh -c '%seval "$(head -c %d)"'`, first, size)
}

// checkWords refuses words that cannot be arguments of a program.
func checkWords(words []string) error {
	if strings.Contains(strings.Join(words, ""), "\x00") {
		return errors.New("an argument contains a NUL byte")
	}
	return nil
}
