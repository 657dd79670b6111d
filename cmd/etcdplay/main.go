// Command etcdplay runs etcd's dangerous operations from playbooks. All of it is in package cli. A
// site that wants further task types copies this file: see docs/how-to/extending.md.
package main

import (
	"os"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/cli"
)

func main() {
	os.Exit(cli.Main(cli.Options{}))
}
