package next

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// Advice is how the operator goes on with a run that is open.
type Advice struct {
	Sentence string // it ends with a colon
	Command  string
}

// Obstacle is what is known about the error with which a process, or the plan of a resume, has stopped.
type Obstacle int

const (
	Fixable      Obstacle = iota
	Interruption          // by the operator
	Lasting               // a refusal that does not pass by itself, though the operator may be able to remove its cause
	Final                 // a resume would meet the same error
)

// Advise decides how the operator goes on after an obstacle. If they only ever run the command, the run comes to an end:
// a resume that was refused like the process before it is not advised a third time.
func Advise(s *history.State, obstacle Obstacle) Advice {
	resume, abort := advice.Command("resume", s.Head.ID), advice.Command("abort", s.Head.ID)
	switch spared := s.ListSpared(); {
	case s.WayBack.State == history.WayBackDone:
		return Advice{"The run was rolled back, so it cannot be resumed. Fix the cause, and start a new run. To close this one:", abort}
	case s.WayBack.IsUnfinished():
		return Advice{"The rollback of the run has started, but is not finished. Fix the cause, then finish the rollback with:", resume}
	case len(spared) > 0:
		return Advice{fmt.Sprintf("Skipped, because another run has added a member there: %s. This run has nothing left to do there. To close it:",
			strings.Join(spared, ", ")), abort}
	case obstacle == Final:
		return Advice{"This run cannot continue. To close it:", abort}
	case obstacle == Lasting || s.IsRefusedAgain():
		return Advice{"If you can fix the cause, do that and resume the run again. Otherwise, close it with:", abort}
	case obstacle == Interruption:
		return Advice{"To continue:", resume}
	}
	return Advice{"Fix the cause, then continue with:", resume}
}
