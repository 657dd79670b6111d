package inventory

import (
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// OwnPlaybook is a file that takes the place of a shipped playbook.
type OwnPlaybook struct {
	Path  string // relative to the working folder if the inventory's is
	Range engine.Range
}

// readPlaybooks reads a playbooks block. What a cluster's file says replaces what the main file says.
func (r *reader) readPlaybooks(b *hclsyntax.Block) {
	place := placeOf(b)
	if len(b.Labels) > 0 {
		r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(b), place, `Write playbooks { replace-member = "FILE" }, without a name.`)
	}
	var fields []field
	for _, a := range sortedAttributes(b.Body) {
		fields = append(fields, field{name: a.Name, ty: cty.String, required: true, check: checkPlaybookPath})
	}
	o := r.readBlock(b, place, fields)
	for _, a := range sortedAttributes(b.Body) {
		if other, twice := r.playbooks[a.Name]; twice && other.Range.File == r.file.Name {
			r.add(diag.DuplicateName, "Playbook given twice", a.NameRange, place, "%s is already named at %s. Keep one of the two.", a.Name, r.describeLine(other.Range))
		}
		path := o.stringOr(a.Name, "")
		if filepath.IsAbs(path) || strings.HasPrefix(path, "~/") {
			path = resolvePath(r.dir, path)
		} else {
			path = filepath.Join(r.dir, path)
		}
		r.playbooks[a.Name] = OwnPlaybook{Path: path, Range: *diag.Range(a.SrcRange)}
	}
}

func checkPlaybookPath(s string) string {
	if !strings.HasSuffix(s, ".hcl") {
		return quoted(s) + " does not end in .hcl. Write the path of your playbook, relative to the inventory."
	}
	return checkLocalPath(s)
}
