package inventory

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

func labelsField() field {
	return field{
		name: "labels", ty: cty.Map(cty.String), def: "none",
		doc: `Names and values by which --select chooses clusters, such as { env = "prod" } for --select env=prod. Both consist of letters, digits, dots, dashes and underscores.`,
	}
}

// readLabels returns the argument labels of a block. Their form keeps them apart from the syntax of patterns.
func (r *reader) readLabels(b *block) map[string]string {
	v, ok := b.values["labels"]
	if !ok {
		return nil
	}
	labels := map[string]string{}
	for name, value := range v.Elements() {
		labels[name.AsString()] = value.AsString()
		for _, word := range []string{name.AsString(), value.AsString()} {
			if !nameForm.MatchString(word) {
				r.add(diag.UnsuitableValue, "Unsuitable label", b.ranges["labels"], b.place,
					"%s cannot be the name or the value of a label. Use letters, digits, dots, dashes and underscores, and begin and end with a letter or a digit.", quoted(word))
			}
		}
	}
	return labels
}

// Labels returns the labels of a cluster; nil if it has none. The caller must not change them.
func (inv *Inventory) Labels(cluster string) map[string]string {
	if c := inv.clusters[cluster]; c != nil {
		return c.labels
	}
	return nil
}
