package wording

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// describeLostAddress returns a part of a sentence.
func describeLostAddress(l *diagnose.LostAddress) string {
	present := prose.List(lists.Map(l.Present, netip.Addr.String))
	return fmt.Sprintf("the host does not have the address %s, only %s", l.Old, cmp.Or(present, "local addresses"))
}

// describeUnbound words the obstacle AddressLost.
func (w Writer) describeUnbound(o *diagnose.Obstacle) *Text {
	l := o.Lost
	var settings, further []string
	for _, name := range slices.Sorted(maps.Keys(l.Host.Setup)) {
		item := l.Host.Setup[name]
		if !strings.HasPrefix(name, "--listen-") || !l.IsIn(strings.Split(item.Shown, ",")) {
			continue
		}
		settings = append(settings, item.Text)
		if name != "--listen-peer-urls" && name != "--listen-client-urls" {
			further = append(further, item.Text)
		}
	}
	cure := "Give the host that address again, or correct " + cmp.Or(prose.List(settings), "etcd's listen URLs") + "." + w.thenRepair()
	switch {
	case len(o.Items) == 0:
		return say(describeLostAddress(l), cure)
	case len(l.Stale) > 0:
		cure = w.describeInventoryEdit(l)
	default:
		cure += " Or let change-address write the URLs of the inventory into the settings."
	}
	return say(describeLostAddress(l), cure+when(len(further) > 0, " Before that, correct "+prose.List(further)+" yourself."))
}

// describeInventoryEdit has the lines that the inventory needs before change-address.
func (w Writer) describeInventoryEdit(l *diagnose.LostAddress) string {
	address := "NEW_ADDRESS"
	if l.New.IsValid() {
		address = l.New.String()
	}
	lines := lists.Map(l.Stale, func(list diagnose.URLList) string {
		urls := lists.Map(list.URLs, func(u string) string {
			if facts.AddressOf(u) != l.Old {
				return u
			}
			return strings.Replace(u, l.Old.String(), address, 1)
		})
		return list.Name + ` = ["` + strings.Join(urls, `", "`) + `"]`
	})
	at := w.Spec(l.Host.Name).Range
	place := "the inventory" + when(w.Init == nil && at.File != "", fmt.Sprintf(" (%s:%d)", at.File, at.Start.Line))
	return fmt.Sprintf("If %s should still have %s, fix its network. If its address has changed, set %s in the member block of that host in %s",
		l.Host.Name, l.Old, prose.List(lines), place) +
		when(l.IsIn(w.Endpoints), ", and correct endpoints if the cluster block has them") + ". Then run change-address."
}

// describeMoved returns sentences after a space; "" without members.
func (w Writer) describeMoved(members []world.Member) string {
	if len(members) == 0 {
		return ""
	}
	hosts, first := lists.Map(members, func(m world.Member) string { return m.Host }), members[0]
	return fmt.Sprintf(" The peer URLs of %s differ between the inventory and the member list. For %s, the inventory has %s, and the member list has %s.",
		prose.List(hosts), first.Host, prose.List(w.Spec(first.Host).Member.PeerURLs), prose.List(first.PeerURLs))
}
