// Package outcome says how a task or a run ends. It knows the kinds of errors, and their statuses, exit codes and
// codes of diagnostics. It must not know playbooks or journals.
package outcome

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Exit codes of the program. They never change their meaning. The command salvage also has 10.
const (
	ExitOK          = 0   // done, or nothing to do
	ExitFailed      = 1   // a task failed; the state is known
	ExitInput       = 2   // wrong input; nothing was contacted
	ExitRefused     = 3   // refused by a safety rule, or the live state differs from the plan
	ExitState       = 4   // the journal or its storage
	ExitUnknown     = 5   // whether a task took effect is not known; resume checks it
	ExitLocked      = 6   // another etcdplay works on this cluster or this run
	ExitUnreachable = 7   // connection, authentication, host key
	ExitChanges     = 8   // a plan would change something; only where this was asked for
	ExitPaused      = 9   // a fleet run waits after its canary
	ExitInterrupted = 130 // stopped by the operator; can be resumed
)

var (
	// ErrInput is wrapped by errors about the operator's input.
	ErrInput = errors.New("wrong input")
	// ErrState is wrapped by errors of the journal and of the state folder.
	ErrState = errors.New("state storage")
	// ErrDrift is wrapped if the live state, the playbook or the inventory has changed
	// since the plan was shown or the run was begun.
	ErrDrift = errors.New("changed in the meantime")
	// ErrUnknownEffect is wrapped if it is not known whether a task took effect.
	ErrUnknownEffect = errors.New("the effect is not known")
	// ErrInterrupted says that the operator stopped the run.
	ErrInterrupted = errors.New("interrupted")
)

// Errorf returns an error with this text that is also kind.
func Errorf(kind error, format string, args ...any) error {
	return engine.Tag(fmt.Errorf(format, args...), kind)
}

// LockedError says which process holds the lock or the lease.
type LockedError struct {
	Cluster string
	Holder  Holder // zero if it is not known
	Lost    bool   // this process had the lease, and another one has taken it over
}

// Holder is the process that holds a lock, as it describes itself.
type Holder struct {
	RunID     string    `json:"run"`
	Operation string    `json:"operation"` // "run", "resume", "abort"
	User      string    `json:"user"`
	PID       int       `json:"pid"`
	Machine   string    `json:"machine,omitempty"` // on which the process runs
	Since     time.Time `json:"since"`
}

func (e *LockedError) Error() string {
	who := ""
	if e.Holder.PID != 0 {
		who = ": " + e.Holder.String()
	}
	if e.Lost {
		return fmt.Sprintf("another etcdplay has taken over cluster %s because this process did not respond%s; this process makes no more changes", e.Cluster, who)
	}
	return fmt.Sprintf("another etcdplay is working on cluster %s%s; wait until it has finished, or interrupt it", e.Cluster, who)
}

// String describes the holder in a message. Its texts come from a host or a file, and are
// shown without control characters.
func (h Holder) String() string {
	text := fmt.Sprintf("run %s (%s), process %d of %s", h.RunID, h.Operation, h.PID, h.User)
	text += prose.OnHost(h.Machine)
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return -1
	}, text+", since "+h.Since.UTC().Format(time.RFC3339))
}

// ExitCode is the exit code of the program for an error of a plan or a run.
func ExitCode(err error) int {
	switch {
	case err == nil:
		return ExitOK
	case errors.Is(err, ErrState):
		return ExitState
	case errors.As(err, new(*LockedError)), errors.Is(err, conn.ErrFenced):
		return ExitLocked
	case errors.Is(err, ErrUnknownEffect):
		return ExitUnknown
	case errors.Is(err, ErrInterrupted):
		return ExitInterrupted
	case errors.As(err, new(*world.Refusal)), errors.Is(err, ErrDrift), errors.Is(err, ErrLeftBehind):
		return ExitRefused
	case errors.Is(err, ErrInput):
		return ExitInput
	case errors.Is(err, conn.ErrUnreachable), errors.Is(err, conn.ErrRefused):
		return ExitUnreachable
	}
	return ExitFailed
}

// ErrLeftBehind is wrapped if a run's folder is only a copy.
var ErrLeftBehind = errors.New("the run belongs to a fleet")

// EndsProcess reports whether err says that the run journal cannot be written, or that the run lock is lost.
func EndsProcess(err error) bool {
	code := ExitCode(err)
	return code == ExitState || code == ExitLocked
}

// CauseOf returns why a task has failed with err, in one line.
func CauseOf(err error) string {
	ds, _ := errors.AsType[engine.Diagnostics](err)
	for _, d := range ds {
		if d.Severity == engine.Error {
			return prose.OneLine(d.Detail)
		}
	}
	return prose.OneLine(err.Error())
}
