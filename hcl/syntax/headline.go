package syntax

import (
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Headline is a headline block. An argument that is not written is nil.
type Headline struct {
	File                       *File
	Block                      *hclsyntax.Block
	Text, WayBack, NothingToDo *Expr
}

func (d *decoder) decodeHeadline(b *hclsyntax.Block, p *Playbook) {
	place := diag.Place{In: blockTitle(b)}
	if p.Headline != nil {
		d.add(diag.New(diag.DuplicateBlock, "Block given twice", headerRange(b), place,
			"This playbook already has a headline at line %d. Keep one of the two.", p.Headline.Block.TypeRange.Start.Line))
		return
	}
	o := d.openBlock(b, place, "text", "way_back", "nothing_to_do")
	o.allowBlocks()
	o.requireLabels()
	p.Headline = &Headline{File: d.file, Block: b, Text: o.requireArgument("text"), WayBack: o.attrs["way_back"], NothingToDo: o.attrs["nothing_to_do"]}
}

// withoutHeadline returns the tokens that a run depends on. So a saved plan still holds, and a run can be
// resumed, after a headline was added or reworded.
func withoutHeadline(tokens hclsyntax.Tokens, body *hclsyntax.Body) hclsyntax.Tokens {
	i := slices.IndexFunc(body.Blocks, func(b *hclsyntax.Block) bool { return b.Type == "headline" })
	if i < 0 {
		return tokens
	}
	block := body.Blocks[i].Range()
	return slices.DeleteFunc(slices.Clone(tokens), func(t hclsyntax.Token) bool { return block.ContainsOffset(t.Range.Start.Byte) })
}

// replaceHeadline removes the headline of the root unless the merged playbook has it. It returns the text
// of the one to add, or "".
func (r *resolver) replaceHeadline() string {
	old, now := r.root.Headline, r.p.Headline
	if old == now {
		return ""
	}
	if old != nil {
		r.replaceBlock(old.Block, "")
	}
	if now == nil {
		return ""
	}
	at := now.Block.Range()
	return "\n" + commentLine("added at %s", fileAndLine(at)) + r.editedText(now.File, at.Start.Byte, at.End.Byte, nil) + "\n"
}
