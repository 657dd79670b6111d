package scenario

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// reader and host are a host on which no command is run.
type reader struct {
	conn.Reader
	in *standIns
}

type host struct {
	conn.Host
	in *standIns
}

func (r reader) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	return r.in.run(r.Name(), c)
}

func (h host) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	return h.in.run(h.Name(), c)
}

func (h host) Run(_ context.Context, c conn.Command) (conn.Result, error) {
	return h.in.run(h.Name(), c)
}

// run answers a command. Its words are recorded without quotes, so that a pattern needs none.
func (in *standIns) run(host string, c conn.Command) (conn.Result, error) {
	call := Call{Line: host + ": " + strings.Join(c.Argv, " ")}
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		call.Details = append(call.Details, name+"="+maskByName(name, c.Env[name]))
	}
	if len(c.Stdin) > 0 {
		call.Details = append(call.Details, "stdin: "+string(c.Stdin))
	}
	rule, err := in.answer(call)
	result := conn.Result{ExitCode: rule.Code, Stdout: []byte(rule.Text)}
	if rule.Code != 0 {
		result.Stderr = result.Stdout // a task's error quotes this one
	}
	return result, err
}
