package eval

import (
	"cmp"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
)

// listedMember is of the result members of etcd_members.
type listedMember struct {
	ID      string   `cty:"id"`
	Name    string   `cty:"name"`
	Peers   []string `cty:"peer_urls"`
	Clients []string `cty:"client_urls"`
	Started bool     `cty:"started"`
	Learner bool     `cty:"learner"`
	Host    string
}

// placedMember is a listedMember with the name of its host, which is empty if that is not in the inventory.
type placedMember struct {
	ID      string   `cty:"id"`
	Name    string   `cty:"name"`
	Peers   []string `cty:"peer_urls"`
	Clients []string `cty:"client_urls"`
	Started bool     `cty:"started"`
	Learner bool     `cty:"learner"`
	Host    string   `cty:"host"`
}

// placeMembers takes the first host by name, if several have a peer URL of one member.
func placeMembers(members []listedMember, hosts map[string]hostValue) (placed []placedMember) {
	for _, m := range members {
		for _, name := range slices.Sorted(maps.Keys(hosts)) {
			if name != "localhost" && world.SharesAddress(m.Peers, hosts[name].Member.Peers) {
				m.Host = cmp.Or(m.Host, name)
			}
		}
		placed = append(placed, placedMember(m))
	}
	return placed
}

// leadership is of the results of etcd_health.
type leadership struct {
	Leader  string           `cty:"leader_id"`
	Members []surveyedMember `cty:"members"`
}

// orderRemovals puts members that are down first, since the quorum gains by that, and the leader last.
func orderRemovals(leaving []placedMember, health leadership) []placedMember {
	rank := func(m placedMember) int {
		switch {
		case m.ID == health.Leader:
			return 2
		case slices.ContainsFunc(health.Members, func(s surveyedMember) bool { return s.ID == m.ID && s.Serves }):
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(leaving), func(a, b placedMember) int { return rank(a) - rank(b) })
}

// move is who joins, leaves and stays. It follows from the member list alone, so a resumed run gets the same.
type move struct {
	Old       []string       `cty:"old"`
	Reached   []hostValue    `cty:"reached"`
	Vacated   []hostValue    `cty:"vacated"`
	Present   []hostValue    `cty:"present"`
	Joining   []hostValue    `cty:"joining"`
	Leaving   []placedMember `cty:"leaving"`
	Staying   []placedMember `cty:"staying"`
	Hostless  []string       `cty:"hostless"`
	Size      int            `cty:"size"`
	Endpoints []string       `cty:"endpoints"`
}

func divideMove(members []placedMember, hosts map[string]hostValue, listed, from, to, lost []string) (mv move) {
	var occupied []string
	for _, m := range members {
		occupied = append(occupied, m.Host)
	}
	if len(from) == 0 {
		from = slices.Concat(listed, occupied)
	}
	mv.Old = slices.DeleteFunc(listHosts(nil, from), func(name string) bool { return slices.Contains(to, name) })
	for _, name := range mv.Old {
		if slices.Contains(lost, name) {
			continue
		}
		if mv.Reached = append(mv.Reached, hosts[name]); !slices.Contains(occupied, name) {
			mv.Vacated = append(mv.Vacated, hosts[name])
		}
	}
	for _, m := range members {
		urls := hosts[m.Host].Member.Clients
		if m.Host == "" {
			mv.Hostless, urls = append(mv.Hostless, cmp.Or(m.Name, m.ID)), m.Clients
		} else if !slices.Contains(lost, m.Host) {
			mv.Present = append(mv.Present, hosts[m.Host])
		}
		if slices.Contains(mv.Old, m.Host) {
			m.Name = m.Host
			mv.Leaving = append(mv.Leaving, m)
		} else {
			mv.Staying, mv.Endpoints = append(mv.Staying, m), append(mv.Endpoints, urls...)
		}
	}
	for _, name := range to {
		if !slices.Contains(occupied, name) {
			mv.Joining, mv.Endpoints = append(mv.Joining, hosts[name]), append(mv.Endpoints, hosts[name].Member.Clients...)
		}
	}
	mv.Size = len(mv.Staying) + len(mv.Joining)
	return mv
}
