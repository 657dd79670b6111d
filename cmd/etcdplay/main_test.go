package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/onhost"
)

// TestMain makes this test binary the program itself when it is called by the name
// etcdplay, and when a host or a sandbox calls it, where it has any name. Otherwise it would
// run all tests again.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "etcdplay" || len(os.Args) > 1 && (os.Args[1] == onhost.Command || os.Args[1] == "sandbox") {
		main()
	}
	os.Exit(programtest.Run(m))
}
