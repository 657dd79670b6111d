package inventory

import (
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// group is a group block.
type group struct {
	Group
	block *block
}

func groupFields() []field {
	return []field{{name: "hosts", ty: cty.List(cty.String), required: true, doc: "The names of the hosts in the group. Playbooks see them in this order."}}
}

func (r *reader) readGroup(b *hclsyntax.Block) {
	place := placeOf(b)
	name, ok := r.readName(b)
	if !ok {
		return
	}
	o := r.readBlock(b, place, groupFields())
	r.groups = append(r.groups, &group{block: o, Name: name, Hosts: o.stringList("hosts"), Range: *diag.Range(headerRangeOf(b))})
}
