//go:build companion

package server

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/onhost"
)

// runVerb runs a verb of engine/onhost. It returns only if that cannot be started.
func runVerb(args []string) int {
	fmt.Fprintln(os.Stderr, "etcdplay:", onhost.RunCompanion("", append([]string{onhost.Command}, args...)...))
	return 2
}

// runScenario runs one scenario. It returns only if that cannot be started.
func runScenario(args []string) int {
	fmt.Fprintln(os.Stderr, "etcdplay:", onhost.RunCompanion("", append([]string{scenario.Command}, args...)...))
	return 2
}

// RunEtcd runs the built-in etcd server. It returns only if that cannot be started. The members of a
// sandbox share one file, beside the sandbox's own copy of this program.
func RunEtcd(args []string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	file := ""
	if _, err := sandbox.Open(filepath.Dir(filepath.Dir(self))); err == nil {
		file = filepath.Join(filepath.Dir(self), "etcd")
	}
	return onhost.RunCompanion(file, append([]string{"etcd"}, args...)...)
}
