package site

import (
	"strings"

	"github.com/etcdplay/etcdplay/hcl"
)

// ShippedName returns the name under which a variable or an output is written in file, if that is a
// shipped playbook that a site extends. A name of the site hides the shipped one, which becomes base_NAME.
func ShippedName(name, file string) (written string, shipped bool) {
	shipped = strings.HasPrefix(file, hcl.Shipped+"/")
	for hidden := shipped; hidden; {
		name, hidden = strings.CutPrefix(name, "base_")
	}
	return name, shipped
}

// ShippedVariable returns the name that a variable of a shipped playbook has in pb, which may extend it.
func ShippedVariable(pb *hcl.Playbook, name string) string {
	for _, v := range pb.Playbook.Variables {
		if written, shipped := ShippedName(v.Name, v.File.Name); shipped && written == name {
			return v.Name
		}
	}
	return name
}
