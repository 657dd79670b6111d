// Command companion is the part of etcdplay that needs etcd's server: the verbs of engine/onhost, and
// the etcd of a sandbox. It also runs scenarios, which need package testing. A release has it inside
// etcdplay, which would otherwise start up to three times as slowly. It has no other commands.
package main

import (
	"fmt"
	"os"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/etcdserver"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks"
)

func main() {
	if len(os.Args) > 1 {
		switch os.Args[1] {
		case onhost.Command:
			os.Exit(onhost.Main(tasks.Verbs(), os.Args[2:]))
		case scenario.Command:
			os.Exit(script.Main(os.Args[2:]))
		case "etcd":
			etcdserver.Main(os.Args[2:])
		}
	}
	fmt.Fprintln(os.Stderr, "This program is a part of etcdplay, which runs it.")
	os.Exit(2)
}
