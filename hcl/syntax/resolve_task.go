package syntax

import (
	"bytes"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// editPhase edits the tasks of one phase of the lowest base.
func (r *resolver) editPhase(ph *Phase) {
	i := slices.IndexFunc(r.p.Phases, func(p *Phase) bool { return p.Range == ph.Range })
	if i < 0 {
		r.removePhase(ph)
		return
	}
	now := r.p.Phases[i]
	r.editTasks(ph.Tasks, now.Tasks)
	r.editPart(ph, "rescue", ph.Rescue, now.Rescue)
	r.editPart(ph, "always", ph.Always, now.Always)
}

// removePhase replaces a phase that has no tasks left by comments.
func (r *resolver) removePhase(ph *Phase) {
	var text strings.Builder
	for _, t := range ph.All() {
		text.WriteString(r.droppedComment(t.Name))
	}
	if ph.Block != nil {
		r.replaceBlock(ph.Block, strings.TrimSuffix(text.String(), "\n"))
		return
	}
	for _, t := range ph.Tasks {
		r.replaceBlock(t.Block, strings.TrimSuffix(r.droppedComment(t.Name), "\n"))
	}
}

// editTasks edits the tasks of one list of the lowest base, and inserts those that site
// playbooks add: before the next task of the base, or after its last.
func (r *resolver) editTasks(were, are []*Task) {
	for _, t := range were {
		b := t.Block
		i := slices.IndexFunc(are, func(n *Task) bool { return n.Block == b })
		if i < 0 {
			r.replaceBlock(b, strings.TrimSuffix(r.droppedComment(t.Name), "\n"))
			continue
		}
		r.addEdits(t.File, r.taskEdits(are[i])...)
	}
	var waiting strings.Builder
	for _, t := range are {
		if t.File.Main() != r.root.File {
			waiting.WriteString(r.addedBlock(t.File, t.Block, r.taskEdits(t)) + "\n\n")
			continue
		}
		if waiting.Len() > 0 {
			r.insertAbove(t.Block.TypeRange, waiting.String())
			waiting.Reset()
		}
	}
	if waiting.Len() > 0 {
		last := were[len(were)-1]
		end := last.Block.CloseBraceRange.End.Byte
		end += len(trailingComment(last.File, end))
		r.addEdits(last.File, Edit{end, end, "\n\n" + strings.TrimRight(waiting.String(), "\n")})
	}
}

// droppedComment returns the comment that replaces a dropped task.
func (r *resolver) droppedComment(name string) string {
	for _, d := range r.p.Dropped {
		if d.Name == name {
			return commentLine("dropped at %s: %s: %s", fileAndLine(d.Range), d.Task.typeAndName(), d.Reason)
		}
	}
	return ""
}

// taskEdits returns the edits that write the overrides of a task into its block.
func (r *resolver) taskEdits(t *Task) []Edit {
	var edits []Edit
	var end strings.Builder
	if t.Anchor != nil {
		edits = append(edits, removeAnchor(t))
	}
	if len(t.Overrides) == 0 {
		return edits
	}
	seen := map[string]bool{}
	retry := false
	for _, o := range slices.Backward(t.Overrides) {
		for _, a := range o.Attrs {
			name, old := t.findOverridden(a.Name)
			if seen[name] {
				continue
			}
			seen[name] = true
			text := name + " = " + r.expressionText(a) + trailingComment(a.File, a.Range().End.Byte)
			if old != nil {
				edits = append(edits, r.replaceAttribute(t.File, old, "overridden", a.NameRange, text))
			} else {
				end.WriteString(commentLine("overridden at %s", fileAndLine(a.NameRange)) + text + "\n")
			}
		}
		if o.Retry == nil || retry {
			continue
		}
		retry = true
		text := commentLine("overridden at %s", fileAndLine(o.Retry.TypeRange)) + r.overrideBlockText(o, o.Retry.TypeRange)
		if old := findInnerBlock(t.Block, "retry"); old != nil {
			edits = append(edits, Edit{old.TypeRange.Start.Byte, old.CloseBraceRange.End.Byte, text})
		} else {
			end.WriteString("\n" + text + "\n")
		}
	}
	for _, o := range t.Overrides {
		for _, c := range slices.Concat(o.Pre, o.Post) {
			end.WriteString("\n" + commentLine("added at %s", fileAndLine(c.Range)) + r.overrideBlockText(o, c.Range) + "\n")
		}
	}
	text := end.String()
	if len(t.Block.Body.Attributes)+len(t.Block.Body.Blocks) == 0 {
		text = strings.TrimLeft(text, "\n")
	}
	edits = append(edits, openOneLineBlock(t.Block)...)
	return append(edits, appendToBlock(t.Block, text))
}

// overrideBlockText returns the inner block of an override that starts at this range.
func (r *resolver) overrideBlockText(o *Override, at hcl.Range) string {
	for _, b := range o.Block.Body.Blocks {
		if b.TypeRange.Start == at.Start {
			return r.editedText(o.File, b.TypeRange.Start.Byte, b.CloseBraceRange.End.Byte, nil)
		}
	}
	return ""
}

func findInnerBlock(b *hclsyntax.Block, name string) *hclsyntax.Block {
	for _, inner := range b.Body.Blocks {
		if inner.Type == name {
			return inner
		}
	}
	return nil
}

// removeAnchor removes before or after from an added task, with its line.
func removeAnchor(t *Task) Edit {
	a := t.Block.Body.Attributes[t.Anchor.Expr.Name]
	src := t.File.Source
	start, end := a.SrcRange.Start.Byte, a.SrcRange.End.Byte
	end += len(trailingComment(t.File, end))
	from := bytes.LastIndexByte(src[:start], '\n') + 1
	if len(bytes.TrimSpace(src[from:start])) == 0 && end < len(src) && src[end] == '\n' {
		return Edit{from, end + 1, ""}
	}
	return Edit{start, end, ""}
}
