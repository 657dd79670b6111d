// Package datatrial lets a member's own etcd binary start on a copy of its data, in a network namespace without any
// connection. It shows whether etcd accepts the data, and not whether the member may safely join its cluster. It must
// not know units, findings or remedies, and it never runs a script.
//
// Begin reading at Try, which runs on the member's host.
package datatrial

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// Request is the request of the verb data-dir-trial.
type Request struct {
	rawformat.Dirs
	Binary   string        `json:"binary"`
	Commit   uint64        `json:"commit"`    // etcd has to apply the WAL up to this index
	Timeout  time.Duration `json:"timeout"`   // for the copy and the start together
	MaxBytes int64         `json:"max_bytes"` // of data that is copied; 0 for no limit
}

// Outcome is what a trial has shown.
type Outcome int

const (
	NotTried   Outcome = iota // no trial is possible there
	Unfinished                // it needs more than the Timeout or the MaxBytes of the request
	Starts                    // etcd has applied all committed entries, and has kept running
	Refused                   // etcd exits with this data, and runs without it
)

// Result is the answer of the verb.
type Result struct {
	Outcome Outcome `json:"outcome"`
	Why     string  `json:"why"` // a clause; "" for Starts
}

func notTried(format string, args ...any) Result {
	return Result{NotTried, fmt.Sprintf(format, args...)}
}

// Ask runs a trial on a host. It only reads the member's files.
func Ask(ctx context.Context, host conn.Reader, q Request) (r Result) {
	tool, err := onhost.Find(ctx, host)
	if err == nil {
		err = tool.Ask(ctx, host, "data-dir-trial", q, &r)
	}
	if err != nil {
		return Result{Unfinished, err.Error()}
	}
	return r
}
