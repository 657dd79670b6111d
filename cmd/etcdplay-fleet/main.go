// Command etcdplay-fleet is the part of etcdplay that speaks to Temporal: its client and its worker.
// It is a program of its own so that etcdplay stays small, and only etcdplay starts it. It knows
// workflows and where a journal's second copy is kept. It must not know playbooks or inventories, and
// leaves all decisions to package fleet.
//
// Begin reading with runFleet in workflow.go, and with activities.runJob.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func main() { os.Exit(run(os.Args[1:])) }

func run(args []string) int {
	switch {
	case len(args) == 1 && args[0] == "request":
		var reply fleet.Reply
		req, err := readRequest(os.Stdin)
		if err == nil {
			reply, err = answerRequest(context.Background(), req)
		}
		if err != nil {
			reply = fleet.Reply{Error: err.Error(), Exit: runs.ExitCode(err)}
		}
		return runs.ExitCode(json.NewEncoder(os.Stdout).Encode(reply))
	case len(args) == 2 && args[0] == "worker":
		req, err := readRequest(strings.NewReader(args[1]))
		log := newLog(req.Worker != nil && req.Worker.JSON)
		if err == nil {
			err = runWorker(req, log)
		}
		if err != nil {
			log.Error(err.Error())
		}
		return runs.ExitCode(err)
	}
	fmt.Fprintln(os.Stderr, "etcdplay starts this program for fleet runs with --temporal. See: etcdplay fleet --help")
	return runs.ExitInput
}

func readRequest(from io.Reader) (req fleet.Request, err error) {
	if err := json.NewDecoder(from).Decode(&req); err != nil || req.Protocol != fleet.CurrentProtocol {
		return req, inputErrorf("%s is not the same version as etcdplay; reinstall both", os.Args[0])
	}
	return req, nil
}

func inputErrorf(format string, args ...any) error {
	return engine.Tag(fmt.Errorf(format, args...), runs.ErrInput)
}
