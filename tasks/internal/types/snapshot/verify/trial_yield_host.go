//go:build !companion

package verify

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/yield"
)

// On a member's machine, a test restore runs in a process of its own, which yields to the member. The process above it
// keeps its priority, so it can clean up and answer when the kernel has killed the other one.

// What an etcd needs beside its mapped database, in bytes: for itself, for the index of each key, and for the index of
// the history as a share of the database. They were measured with keys like those of Kubernetes, and rounded up.
const (
	baseHeap     = 64 << 20
	heapPerKey   = 512
	historyShare = 20
)

// superviseTrial runs the verb snapshot-trial. If that lacks memory, the error has the code codeMemory.
func superviseTrial(ctx context.Context, root onhost.Root, q trialRequest) (snaprecord.Trial, error) {
	if err := q.Workplace.Enter(q.Snapshot); err != nil { // the child would no longer end with this process
		return snaprecord.Trial{}, err
	}
	return watchMemory(yield.Here(), root, q, func() (r snaprecord.Trial, err error) {
		err = onhost.Here(ctx, trialVerb, q, &r)
		return r, err
	})
}

func watchMemory(machine yield.Machine, root onhost.Root, q trialRequest, try func() (snaprecord.Trial, error)) (snaprecord.Trial, error) {
	_, err := os.Lstat(root.Path(q.Scratch))
	ownsScratch := q.Own || errors.Is(err, fs.ErrNotExist)
	kills := machine.CountKills()
	r, err := try()
	if err == nil {
		return r, nil
	}
	if ownsScratch {
		_ = os.RemoveAll(root.Path(q.Scratch)) // err says more
	}
	answer, isAnswer := errors.AsType[*onhost.Error](err)
	hasNoVerdict := isAnswer && answer.Code == ""
	if hasNoVerdict && machine.CountKills() > kills { // the test restore is the kernel's first choice
		return r, &onhost.Error{Code: codeMemory, Text: fmt.Sprintf("the kernel has killed it for lack of memory (%v)", err)}
	}
	return r, err
}

// checkMemory refuses a test restore that may be left out, if that would cost the members their memory.
func checkMemory(machine yield.Machine, q trialRequest, c dbcheck.Contents) error {
	if q.Members == 0 || !q.Optional {
		return nil
	}
	need := yield.Need{Heap: baseHeap + heapPerKey*c.TotalKeys + c.Size/historyShare, Cache: c.Size, Members: int64(q.Members) * c.Size}
	if why := machine.WhyTooLittle(need); why != "" {
		return &onhost.Error{Code: codeMemory, Text: why}
	}
	return nil
}
