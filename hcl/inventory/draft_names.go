package inventory

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// etcd accepts two members with one name, as when a member is down while the others are renamed. An inventory does not,
// because a new member or a restore would take them for one member with two peer URLs.

func (d Draft) isNameShared(name string) bool {
	return name != "" && lists.Count(d.Members, func(m engine.MemberSpec) bool { return m.Name == name }) > 1
}

// renameDuplicates gives each member a name of its own. A member whose listed name is shared gets the name in its
// settings, which it publishes at its next start. If that is taken or not known, it is named after its host.
func (d Draft) renameDuplicates(hosts []engine.HostSpec) {
	var taken []string
	var running, others []*engine.HostSpec
	for i, h := range hosts {
		switch {
		case !d.isNameShared(h.Member.Name):
			taken = append(taken, h.Member.Name)
		case d.Found[h.Name].Running:
			running = append(running, &hosts[i])
		default:
			others = append(others, &hosts[i])
		}
	}
	for _, h := range slices.Concat(running, others) {
		found := d.Found[h.Name]
		name := found.Member.Name
		if !found.HasMember() || name == "" || slices.Contains(taken, name) {
			name = findFreeName(h.Name, taken)
		}
		h.Member.Name = name
		taken = append(taken, name)
	}
}

// findFreeName adds a number to a name that is taken.
func findFreeName(wanted string, taken []string) string {
	name := wanted
	for n := 2; slices.Contains(taken, name); n++ {
		name = fmt.Sprint(wanted, "-", n)
	}
	return name
}
