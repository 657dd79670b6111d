package onhost

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// Crashed is the code of the Error for a verb whose process ended with a panic or a fault. A process
// that could not start, was killed or had no memory has no code: that says nothing about the files
// that it was to read.
const Crashed = "crashed"

var (
	crashPattern    = lazyregexp.New(`(?m)^(panic: |fatal error: |unexpected fault address|SIG(BUS|SEGV))`)
	noMemoryPattern = lazyregexp.New(`(?m)^(panic|fatal error): .*(out of memory|cannot allocate memory|no space left|failed to reserve|newosproc)`)
)

// unanswered returns the error of a verb whose process ended without an answer.
func unanswered(verb string, code int, stderr []byte) *Error {
	e := &Error{Text: fmt.Sprintf("%s exited with code %d and returned no result: %s", verb, code, firstLine(stderr))}
	switch said := string(stderr); {
	case code == 126 || code == 127: // of a shell that cannot run a program
		e.Text = fmt.Sprintf("the host cannot run the etcdplay binary for %s (%s). "+
			"The binary is installed under /var/lib or /opt, or in the home directory of an SSH user that is not root: mount that file system without noexec, and allow the binary in SELinux or fapolicyd", verb, firstLine(stderr))
	case crashPattern.MatchString(said) && !noMemoryPattern.MatchString(said):
		e.Code = Crashed
	}
	return e
}
