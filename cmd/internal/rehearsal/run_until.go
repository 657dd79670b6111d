package rehearsal

import (
	"bytes"
	"context"
	"encoding/json"
	"path/filepath"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Moment is when the process of a run is killed.
type Moment struct {
	Task string // its address, such as `task.add` or `task.restart["e1"]`
	// Before is set to kill the process before the task changes anything. Else it is killed once the
	// journal says that the change was begun: it may be made, half made, or not even sent.
	Before bool
	// After is how long the change may go on before that, unless it ends earlier.
	After time.Duration
}

// RunUntil is Do for a command that runs a playbook, with a process that is killed at a moment.
// It returns the run as its journal has it then; nil if none was begun. If the run ends before
// the moment, or the task has nothing to change, it is not killed: the exit code is not -1.
//
// A process that is killed before a task may just have begun it: then the record has it as Open.
func (o *Operator) RunUntil(ctx context.Context, m Moment, follow func(Event), args ...string) (Ending, *runs.Record, error) {
	c, err := o.start(ctx, args)
	if err != nil {
		return Ending{}, nil, err
	}
	running, endTask := context.WithCancel(context.Background()) // the task, or the whole process
	var watching sync.WaitGroup
	var begun bool
	ending, err := c.wait(func(e Event) {
		switch {
		case e.Task != m.Task:
		case e.Type == "task_start" && m.Before:
			c.kill()
		case e.Type == "task_start" && !begun: // a further attempt starts as well
			begun = true
			dir := runs.Folder(filepath.Join(o.State, "etcdplay"), e.Run)
			watching.Go(func() {
				if waitForIntent(running, dir, m.Task) {
					engine.Sleep(running, m.After)
					c.kill()
				}
			})
		case e.Type == "task_end":
			endTask()
		}
		if follow != nil {
			follow(e)
		}
	})
	endTask()
	watching.Wait()
	if err != nil || ending.Run == "" {
		return ending, nil, err
	}
	r, err := o.Record(ending.Run)
	return ending, r, err
}

// waitForIntent waits until the journal says that the change of a task was begun. It returns false
// if the task has ended and there is no such line.
func waitForIntent(running context.Context, dir, task string) bool {
	for !hasIntent(dir, task) {
		if !engine.Sleep(running, time.Millisecond) {
			return hasIntent(dir, task)
		}
	}
	return true
}

func hasIntent(dir, task string) bool {
	// A journal that cannot be read is reported when the run has ended.
	lines, _ := journal.Read(dir)
	for _, line := range lines {
		if !bytes.HasPrefix(line, []byte(`{"t":"intent"`)) {
			continue
		}
		var l struct {
			Task string `json:"task"`
		}
		if json.Unmarshal(line, &l) == nil && l.Task == task {
			return true
		}
	}
	return false
}
