package inventory

import (
	"cmp"
)

// commonDataDir returns the directory to which all members have moved their data; "" if there is none.
func (f Facts) commonDataDir() (common string) {
	for i, name := range f.Members {
		if i > 0 && f.DataDirs[name] != common {
			return ""
		}
		common = f.DataDirs[name]
	}
	return common
}

// correctDataDirs corrects the member blocks of hosts whose data has moved. Such a block gets a data_dir if that of the
// cluster has to stay for other members.
func (inv *Inventory) correctDataDirs(c *cluster, f Facts) (found []Correction) {
	inherited := c.block.stringOr("data_dir", "")
	if inherited != "" {
		inherited = cmp.Or(f.commonDataDir(), inherited)
	}
	for _, h := range inv.hosts {
		now, own := f.DataDirs[h.spec.Name], h.stated("data_dir")
		if now == "" || cmp.Or(own, inherited, now) == now {
			continue
		}
		fix := Correction{Host: h.spec.Name, Name: "data_dir", Values: []string{now}, isMissing: own == ""}
		if own != "" {
			fix.IsComputed = fix.isComputed(h.member.Body.Attributes["data_dir"].Expr)
		}
		found = append(found, fix)
	}
	return found
}
