package inventory

import (
	"bytes"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

const hookDoc = `Tasks that every playbook runs on the clusters of the inventory. With the kind "member", before runs before a task stops, ` +
	`defragments or removes a member that serves, and after once it serves again; var.member is its host. With the kind "run", ` +
	`before runs before the first change, and after when the run ends or stops; var.status says how. Both have var.playbook, the locals ` +
	`of the inventory, and their own variables, which are set in the environment.`

const hookExample = `hook "member" "balancer" {
  before {
    task "exec" "drain" {
      on   = localhost
      argv = ["/usr/local/bin/lb", "drain", var.member.name]
    }
  }
  after {
    task "exec" "enable" {
      on   = localhost
      argv = ["/usr/local/bin/lb", "enable", var.member.name]
    }
  }
}`

func (r *reader) readHook(b *hclsyntax.Block) {
	files := []*syntax.File{r.main}
	if r.file == r.own { // the main file means the same for all clusters
		files = append(files, r.own)
	}
	h, found := syntax.DecodeHook(r.file, b, files...)
	if r.found = append(r.found, found...); h == nil {
		return
	}
	for _, other := range r.hooks {
		if other.Header.Name == h.Header.Name {
			r.add(diag.DuplicateName, "Duplicate hook name", headerRangeOf(b), placeOf(b), "There is already a hook %q at %s.", h.Header.Name, r.describeLine(*diag.Range(other.Header.Range)))
			return
		}
	}
	r.hooks = append(r.hooks, h)
}

// HookText returns the hook blocks and the locals as they are written, to be appended to an inventory that
// has neither. It is empty without hooks. Paths in it are relative to the files of this inventory.
func (inv *Inventory) HookText() []byte {
	var text bytes.Buffer
	for _, f := range []*syntax.File{inv.main, inv.own} {
		if f == nil || len(inv.Hooks) == 0 {
			continue
		}
		for _, b := range f.Body.Blocks {
			if b.Type == "hook" || b.Type == "locals" {
				text.WriteString("\n" + string(b.Range().SliceBytes(f.Source)) + "\n")
			}
		}
	}
	return text.Bytes()
}
