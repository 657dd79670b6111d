package syntax

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// findFile returns the file of the lowest base, or the fragment of it, that has this range.
func (r *resolver) findFile(at hcl.Range) *File {
	files := r.root.File.WithFragments()
	return files[slices.IndexFunc(files, func(f *File) bool { return f.Name == at.Filename })]
}

// findSplicedBlock returns the block of this type in a body of f, or in a fragment that the body includes; or nil.
func findSplicedBlock(f *File, body *hclsyntax.Body, name string) *hclsyntax.Block {
	if i := slices.IndexFunc(body.Blocks, func(b *hclsyntax.Block) bool { return b.Type == name }); i >= 0 {
		return body.Blocks[i]
	}
	for _, fragment := range f.fragments {
		if b := findSplicedBlock(fragment, fragment.Body, name); b != nil && slices.Contains(body.Blocks, fragment.include) {
			return b
		}
	}
	return nil
}

// splicedText returns the edited text of a file, with that of its fragments. If the file is included in a phase,
// its declarations cannot be written there, and go above that phase.
func (r *resolver) splicedText(f *File, phase *hclsyntax.Block) string {
	for _, b := range f.Body.Blocks {
		if phase != nil && isDeclaration(b) {
			start, end := leadingCommentStart(f, b.TypeRange.Start.Byte), b.CloseBraceRange.End.Byte
			r.insertAbove(phase.TypeRange, r.editedText(f, start, end, r.edits[f])+"\n\n")
			r.addEdits(f, Edit{start, len(f.Source) - len(strings.TrimLeft(string(f.Source[end:]), "\n")), ""})
		}
		around := phase
		if b.Type == "phase" {
			around = b
		}
		for _, fragment := range f.fragments {
			if b.Range().ContainsPos(fragment.include.TypeRange.Start) {
				r.replaceBlock(fragment.include, r.splicedText(fragment, around))
			}
		}
	}
	return strings.TrimRight(r.editedText(f, 0, len(f.Source), r.edits[f]), "\n")
}
