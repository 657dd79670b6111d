package inventory

import (
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

func approvalFields() []field {
	return []field{
		{name: "required", ty: cty.Number, required: true, doc: "How many different people have to approve a plan."},
		{name: "allowed_signers", ty: cty.String, required: true, check: checkLocalPath, doc: "The file that says who may approve with which SSH key, as ssh-keygen describes it under ALLOWED SIGNERS. A relative path is relative to the inventory."},
	}
}

func (r *reader) readApproval(b *hclsyntax.Block) {
	place := placeOf(b)
	if len(b.Labels) > 0 {
		r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(b), place, "Write approval { ... }, without a name.")
	}
	if r.approval.Range.Start.Line > 0 {
		r.add(diag.DuplicateBlock, "Block given twice", headerRangeOf(b), place, "There is already an approval block at %s. It applies to all clusters of the inventory.", r.describeLine(r.approval.Range))
		return
	}
	o := r.readBlock(b, place, approvalFields())
	r.approval = engine.ApprovalRule{Required: o.intOr("required", 1), Signers: r.localPath(o, "allowed_signers"), Range: *diag.Range(headerRangeOf(b))}
	if r.approval.Required < 1 {
		r.add(diag.UnsuitableValue, "Unsuitable value", o.ranges["required"], place, `Argument "required": at least one approval is needed. If no plan needs approval, remove the block.`)
	}
}
