// Package sandboxtest lets a test binary start sandboxes. A sandbox runs its
// supervisor and its etcd servers from the program that made it; in a test that
// program is the test binary, which therefore has to answer to the same commands
// as etcdplay. It knows these two commands, and no test in particular. It must not know task types.
//
// A package whose tests call sandbox.Up has this TestMain:
//
//	func TestMain(m *testing.M) { sandboxtest.Main(m) }
//
// Without it, each process that the sandbox starts would run all tests again.
package sandboxtest

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/etcdserver"
)

// Main runs the tests, or, if a sandbox has started this process, its supervisor
// or an etcd server. It does not return.
func Main(m *testing.M) {
	if len(os.Args) > 3 && os.Args[1] == "sandbox" {
		switch os.Args[2] {
		case "supervise":
			if err := sandbox.Supervise(context.Background(), os.Args[3]); err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
			os.Exit(0)
		case "etcd":
			etcdserver.Main(os.Args[4:])
		}
	}
	os.Exit(m.Run())
}
