package evaluate

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// ListExpressions returns all expressions of a task. Some are nil.
func ListExpressions(t *engine.Task) []engine.Expr {
	es := []engine.Expr{t.On, t.OnEach, t.Parallel, t.When, t.Become, t.Timeout}
	if t.Retry != nil {
		es = append(es, t.Retry.Attempts, t.Retry.Interval, t.Retry.Backoff, t.Retry.MaxInterval, t.Retry.Until)
	}
	for _, c := range slices.Concat(t.Pre, t.Post) {
		es = append(es, c.Condition, c.Message)
	}
	return append(es, listArguments(t)...)
}

// listArguments returns the expressions from which the arguments get their values. Some are nil.
func listArguments(t *engine.Task) []engine.Expr {
	es := []engine.Expr{t.ForEach}
	if t.Args == nil {
		return es
	}
	return append(es, lists.Map(t.Type.Args, func(a engine.Arg) engine.Expr { return t.Args.Expr(a.Name) })...)
}

// TaskRefersTo reports whether any expression of the task refers to the other.
func TaskRefersTo(t *engine.Task, name string) bool {
	return slices.ContainsFunc(ListExpressions(t), func(e engine.Expr) bool { return ExprRefersTo(e, name) })
}

// ExprRefersTo reports whether e, which may be nil, refers to the task.
func ExprRefersTo(e engine.Expr, name string) bool {
	return e != nil && slices.Contains(e.Tasks(), name)
}

// TaskUses reports whether any expression of t uses one of these results of the other task.
func TaskUses(t *engine.Task, other string, results []string) bool {
	return slices.ContainsFunc(ListExpressions(t), func(e engine.Expr) bool { return ExprUses(e, other, results) })
}

// ArgumentsUse is TaskUses for the arguments alone.
func ArgumentsUse(t *engine.Task, other string, results []string) bool {
	return slices.ContainsFunc(listArguments(t), func(e engine.Expr) bool { return ExprUses(e, other, results) })
}

// ExprUses reports whether e, which may be nil, uses one of these results of the task.
func ExprUses(e engine.Expr, task string, results []string) bool {
	return len(results) > 0 && ExprRefersTo(e, task) && e.UsesAny(task, results)
}
