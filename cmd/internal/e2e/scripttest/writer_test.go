package scripttest

import (
	"fmt"

	"github.com/rogpeppe/go-internal/testscript"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest/load"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// writer is the clients that use the script's cluster; nil while there are none.
type writer struct{ clients *load.Clients }

type writerKey struct{}

// writerCommand has clients write to and read from all members, or stops them and prints how
// they were served. It fails if one of them was not answered by two members, if an accepted
// write is lost, or if the cluster was not linearizable.
func writerCommand(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 || args[0] != "start" && args[0] != "stop" {
		ts.Fatalf("usage: writer start|stop")
	}
	w := ts.Value(writerKey{}).(*writer)
	if (args[0] == "start") != (w.clients == nil) {
		ts.Fatalf("writer %s: there is one already, or none", args[0])
	}
	if args[0] == "start" {
		var err error
		w.clients, err = useMembers(script.Sandbox(ts))
		ts.Check(err)
		return
	}
	report, err := w.clients.Stop()
	w.clients = nil
	fmt.Fprintln(ts.Stdout(), report)
	ts.Check(err)
}

// useMembers starts clients of all members of a sandbox that answer.
func useMembers(s *sandbox.Sandbox) (*load.Clients, error) {
	var members []clientv3.Config
	for _, h := range s.Hosts() {
		if list, _ := script.MembersOf(s, h.ClientURL()); list == "" {
			continue // a spare host
		}
		config, err := programtest.ClientConfig(s, []string{h.ClientURL()})
		if err != nil {
			return nil, err
		}
		members = append(members, config)
	}
	return load.Start(members...)
}
