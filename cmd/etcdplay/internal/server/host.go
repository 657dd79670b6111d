// Package server starts what needs etcd's server: the verbs of engine/onhost, and the etcd of a sandbox.
// It also starts scenarios. A release has all these in its companion program, see cmd/companion; any
// other build links them. It must not know the command line.
package server

import (
	"os"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
	"github.com/etcdplay/etcdplay/engine/onhost"
)

// ServeHost ends the process if it is the copy that a task has started on a host, after it has done
// what the task asks for. In any other process it returns at once.
func ServeHost() {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(runVerb(os.Args[2:]))
	}
}

// ServeScenario ends the process if etcdplay test has started it for one scenario, after it has run that.
func ServeScenario() {
	if len(os.Args) > 1 && os.Args[1] == scenario.Command {
		os.Exit(runScenario(os.Args[2:]))
	}
}
