package syntax

import (
	"iter"
	"path/filepath"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// A fragment is a file whose blocks count as if they were written in the place of an include block. It has
// no parameters and no names of its own, so no later stage needs to know it.

// Includes lists the include blocks of the file that have one label, in their written order.
func (f *File) Includes() []*hclsyntax.Block { return listIncludes(f.Body) }

func listIncludes(body *hclsyntax.Body) (list []*hclsyntax.Block) {
	for _, b := range body.Blocks {
		switch b.Type {
		case "include":
			if len(b.Labels) == 1 {
				list = append(list, b)
			}
		case "phase", "rescue", "always":
			list = append(list, listIncludes(b.Body)...)
		}
	}
	return list
}

// SetFragment gives one of the Includes its file, before Decode. Paths in the fragment begin at folder.
func (f *File) SetFragment(include *hclsyntax.Block, fragment *File, folder string) {
	fragment.parent, fragment.include, fragment.folder = f, include, folder
	f.fragments = append(f.fragments, fragment)
}

// Folder returns the folder at which the paths in the file begin.
func (f *File) Folder() string {
	if f.parent != nil {
		return f.folder
	}
	return filepath.Dir(f.Name)
}

// Main returns the playbook's file that includes f, directly or through others; f itself if it is no fragment.
func (f *File) Main() *File {
	for f.parent != nil {
		f = f.parent
	}
	return f
}

// IncludedBy returns the file that includes f, and the block there; nil if f is no fragment.
func (f *File) IncludedBy() (*File, *hclsyntax.Block) { return f.parent, f.include }

// WithFragments returns the file and all that it includes, in their written order.
func (f *File) WithFragments() []*File {
	all := []*File{f}
	for _, fragment := range f.fragments {
		all = append(all, fragment.WithFragments()...)
	}
	return all
}

// isDeclaration reports whether a block means the same wherever it is written.
func isDeclaration(b *hclsyntax.Block) bool {
	return b.Type == "variable" || b.Type == "locals" || b.Type == "output"
}

// spliceBlocks yields the blocks of a body, with those of fragments instead of include blocks. d.file is the file
// of the block meanwhile. It decodes the declarations of fragments itself, since they may be included anywhere.
func (d *decoder) spliceBlocks(body *hclsyntax.Body) iter.Seq[*hclsyntax.Block] {
	return func(yield func(*hclsyntax.Block) bool) { d.yieldBlocks(body, yield) }
}

func (d *decoder) yieldBlocks(body *hclsyntax.Body, yield func(*hclsyntax.Block) bool) bool {
	file := d.file
	for _, b := range body.Blocks {
		goesOn := true
		switch {
		case b.Type == "include" && d.playbook != nil:
			if d.file = d.decodeInclude(b); d.file != nil {
				goesOn = d.yieldBlocks(d.file.Body, yield)
			}
			d.file = file
		case body == file.Body && isDeclaration(b):
			d.decodeDeclaration(b)
		case body == file.Body && file.parent != nil && (b.Type == "playbook" || b.Type == "headline"):
			d.add(diag.New(diag.UnsupportedBlock, "Unsupported block", b.TypeRange, diag.Place{In: blockTitle(b)},
				"A fragment has no %s block. Write it in the playbook. To run another playbook, use a task of type playbook.", b.Type))
		default:
			goesOn = yield(b)
		}
		if !goesOn {
			return false
		}
	}
	return true
}

// decodeInclude returns the fragment of an include block; nil if it has none.
func (d *decoder) decodeInclude(b *hclsyntax.Block) *File {
	place := diag.Place{In: blockTitle(b)}
	if _, ok := d.openBlock(b, place).requireLabels("NAME"); !ok {
		return nil
	}
	if len(b.Body.Attributes)+len(b.Body.Blocks) > 0 {
		d.add(diag.New(diag.UnsupportedArgument, "Unsupported argument", b.Body.SrcRange, place,
			"A fragment has no parameters: it uses the variables and locals of the playbook. Write include %q {}.", b.Labels[0]))
	}
	i := slices.IndexFunc(d.file.fragments, func(f *File) bool { return f.include == b })
	if i < 0 {
		d.add(diag.New(diag.BadFragment, "Fragment is not read", headerRange(b), place, "Only a playbook that is loaded from its files can include a fragment."))
		return nil
	}
	return d.file.fragments[i]
}

func (d *decoder) decodeDeclaration(b *hclsyntax.Block) {
	switch b.Type {
	case "variable":
		d.decodeVariable(b, d.playbook)
	case "locals":
		d.decodeLocals(b, d.playbook)
	case "output":
		d.decodeOutput(b, d.playbook)
	}
}
