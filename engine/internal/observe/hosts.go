package observe

import (
	"context"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// BeginOnHosts makes each host that l.At returns an Observation. The questions are remembered under a subject, usually
// the task's type: tasks of one type ask the cluster's hosts the same, also those tasks that the plan could not observe.
//
// end does not wait for prefetches, because a task may have given up on a silent host.
func BeginOnHosts(l *engine.Look, subject string, purpose Purpose) (end func()) {
	var begun sync.Map // *Observation, by host
	connect, kept := l.At, l.Kept
	l.At = func(ctx context.Context, name string) (conn.Reader, error) {
		host, err := connect(ctx, name)
		if err != nil {
			return nil, err
		}
		o, _ := begun.LoadOrStore(name, Begin(kept, host, subject, purpose))
		return o.(*Observation), nil
	}
	return func() {
		for _, o := range begun.Range {
			o.(*Observation).noteQuestions()
		}
	}
}

// LossOf is the subject of a type's search for what the cluster would lose.
func LossOf(t *engine.Type) string { return t.Name + " loss" }
