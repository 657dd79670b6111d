//go:build !companion

package server

import (
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/etcdserver"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks"
)

// runVerb runs a verb of engine/onhost and returns the exit code.
func runVerb(args []string) int { return onhost.Main(tasks.Verbs(), args) }

// runScenario runs one scenario and returns the exit code.
func runScenario(args []string) int { return script.Main(args) }

// RunEtcd runs the built-in etcd server. It does not return.
func RunEtcd(args []string) error {
	etcdserver.Main(args)
	return nil
}
