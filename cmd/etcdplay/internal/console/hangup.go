package console

import (
	"os"
	"os/signal"
	"syscall"
)

// A lost terminal is not a request to stop. It ends a command that has changed nothing yet, and no confirmed run.

// ListEndingSignals returns the signals that interrupt a command. SIGHUP is not among them under nohup, or after
// OutliveTerminal.
func ListEndingSignals() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
}

// OutliveTerminal does what nohup does, for the rest of the process and for the children that it starts from now on.
func OutliveTerminal() { signal.Ignore(syscall.SIGHUP) }
