package check

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// local is one local, with what the checker knows about it.
type local struct {
	*syntax.Local
	refs   []scope.Reference
	state  localState
	value  cty.Value
	valued bool
	// lastTask is the task that runs last among those whose results the local depends
	// on, also through other locals; nil without any. The local can be used after it.
	lastTask *taskMention
}

type localState int

const (
	fresh localState = iota
	open             // being followed
	followed
	cyclic // depends on itself, so it has no value
)

// taskMention is one mention of a task in an expression.
type taskMention struct {
	task *Task
	at   hcl.Range // of the whole reference
	in   diag.Place
}

func (c *checker) declareLocals() {
	for _, l := range c.Playbook.Locals {
		if c.out.locals[l.Name] == nil {
			c.out.locals[l.Name] = &local{Local: l, refs: scope.References(l.Expr.Expression)}
		}
	}
	for _, l := range c.Playbook.Locals {
		if n := c.out.locals[l.Name]; n.Local == l {
			c.followLocal(n, nil)
		}
	}
}

// followLocal visits the locals that l depends on. It reports locals that depend on
// themselves, and finds the last task.
func (c *checker) followLocal(l *local, path []*local) {
	switch l.state {
	case followed, cyclic:
		return
	case open:
		c.reportLocalCycle(l, path)
		return
	}
	l.state = open
	path = append(path, l)
	for _, r := range l.refs {
		switch r.Root {
		case "local":
			dep := c.out.locals[r.Name]
			if dep == nil {
				continue
			}
			c.followLocal(dep, path)
			if dep.lastTask != nil {
				l.noteTask(*dep.lastTask)
			}
		case "task":
			if t := c.out.tasks[r.Name]; t != nil {
				l.noteTask(taskMention{task: t, at: r.Traversal.SourceRange(), in: l.Expr.Place})
			}
		}
	}
	if l.state == open {
		l.state = followed
	}
}

func (l *local) noteTask(m taskMention) {
	if l.lastTask == nil || m.task.Index > l.lastTask.task.Index {
		l.lastTask = &m
	}
}

// reportLocalCycle reports the cycle that path closes at l, once, at the local that is
// written first.
func (c *checker) reportLocalCycle(l *local, path []*local) {
	ring := path[slices.Index(path, l):]
	first := 0
	for i, p := range ring {
		p.state = cyclic
		if p.Expr.NameRange.Start.Byte < ring[first].Expr.NameRange.Start.Byte {
			first = i
		}
	}
	var names []string
	for i := range ring {
		names = append(names, "local."+ring[(first+i)%len(ring)].Name)
	}
	if len(names) > 8 {
		names = append(append(names[:4:4], "…"), names[len(names)-3:]...)
	}
	head := ring[first]
	names = append(names, "local."+head.Name)
	c.add(diag.New(diag.LocalCycle, "Local depends on itself", head.Expr.NameRange, head.Expr.Place,
		"local.%s depends on itself: %s. Remove one of these references.", head.Name, strings.Join(names, " -> ")))
}

// localValue returns the value of a local, unknown in parts. The first call checks its
// expression. If that is wrong, the value is cty.DynamicVal.
func (c *checker) localValue(name string) cty.Value {
	l := c.out.locals[name]
	if l == nil || l.state == cyclic {
		return cty.DynamicVal
	}
	if !l.valued {
		l.valued, l.value = true, cty.DynamicVal
		l.value, _ = c.evaluate(l.Expr, l.refs, nameScope{before: len(c.out.Tasks), local: true, what: "a local"})
	}
	return l.value
}
