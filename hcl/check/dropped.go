package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// isDroppedTask reports whether a reference is to a task that a site playbook dropped. If
// the base refers to it, the drop is wrong, which reportDroppedUses reports; anywhere
// else the reference is, which is reported here.
func (c *checker) isDroppedTask(x *syntax.Expr, r scope.Reference) bool {
	i := slices.IndexFunc(c.Playbook.Dropped, func(d *syntax.Drop) bool { return d.Name == r.Name })
	if i < 0 {
		return false
	}
	d := c.Playbook.Dropped[i]
	if isBaseOf(c.Playbook, d.File.Main(), x.File.Main()) {
		at := fmt.Sprintf("%s line %d", r.Range.Filename, r.Range.Start.Line)
		if !slices.Contains(c.droppedUses[d], at) {
			c.droppedUses[d] = append(c.droppedUses[d], at)
		}
		return true
	}
	c.add(diag.New(diag.UnknownTask, "Unknown task", r.Range, x.Place,
		"Task %q is dropped at %s line %d, so it has no results.", r.Name, d.Range.Filename, d.Range.Start.Line))
	return true
}

// isBaseOf reports whether file is a base of the site playbook in the file site.
func isBaseOf(p *syntax.Playbook, site, file *syntax.File) bool {
	for p != nil && p.File != site {
		p = p.Base
	}
	for p != nil {
		if p = p.Base; p != nil && p.File == file {
			return true
		}
	}
	return false
}

// reportDroppedUses reports dropped tasks whose results the base uses.
func (c *checker) reportDroppedUses() {
	for _, d := range c.Playbook.Dropped {
		uses := c.droppedUses[d]
		if len(uses) == 0 {
			continue
		}
		if more := len(uses) - 3; more > 1 {
			uses = append(uses[:3:3], fmt.Sprintf("%d more places", more))
		}
		if n := len(uses); n > 1 {
			uses = append(uses[:n-2:n-2], uses[n-2]+" and "+uses[n-1])
		}
		c.add(diag.New(diag.DroppedUsed, "Dropped task is still used", d.Range, d.Place,
			"The results of task %q are used at %s. Override or drop those uses too, or keep the task. To skip it instead, override it with when = false: its results are null then.",
			d.Name, strings.Join(uses, ", ")))
	}
}
