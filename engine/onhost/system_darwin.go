package onhost

import (
	"os"
	"os/exec"
)

// MapAll is no flag: macOS cannot read a whole file when it maps it.
const MapAll = 0

// EndWithParent does nothing: macOS cannot end a program with its parent. It ends when its
// work is done.
func EndWithParent(*exec.Cmd) {}

// runningFile returns the path of the running file.
func runningFile() (string, error) { return os.Executable() }

// isThisMachine reports whether a host is this machine. Members run on Linux, so the only
// host with macOS is localhost.
func isThisMachine(m machine, _ string) bool { return m.system == "Darwin" }
