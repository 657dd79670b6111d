package site

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// FindMember is FindInstallation for hosts whose peer URLs are known, and whose units are not. It chooses by the peer
// URL, and only then by names. all has the hosts of the cluster, of which several may be one machine; it may be nil.
func FindMember(pool *hosts.Pool, all []engine.HostSpec) Finder {
	return func(ctx context.Context, spec engine.HostSpec) (engine.Installation, error) {
		usual, usualErr := FindInstallation(pool, "")(ctx, spec)
		isCutOff := errors.Is(usualErr, conn.ErrUnreachable) || errors.Is(usualErr, conn.ErrRefused)
		if isCutOff || world.SharesAddress(usual.Member.PeerURLs, spec.Member.PeerURLs) {
			return usual, usualErr
		}
		host, err := pool.HostForPlan(ctx, spec)
		if err != nil {
			return engine.Installation{}, err
		}
		there, listErr := etcdunit.ListInstallations(ctx, host)
		if own := chooseMember(spec.Member, usual, there); own != nil {
			return *own, nil
		}
		sharesMachine := len(locality.ListNeighbours(spec, all)) > 1
		isAnother := func(i engine.Installation) bool { return i.HasMember() && i.DataDir != usual.DataDir }
		hasSeveral := usual.HasMember() && slices.ContainsFunc(there, isAnother)
		if sharesMachine || hasSeveral {
			return engine.Installation{}, cmp.Or(listErr, explainNoMember(spec))
		}
		return usual, usualErr // addresses change
	}
}

func explainNoMember(spec engine.HostSpec) error {
	return fmt.Errorf("no etcd on the host has the member's peer URL %s", prose.List(spec.Member.PeerURLs))
}

// chooseMember returns the installation with the member's peer URL, or else the only one with its name; nil if there is
// none. usual is the installation that the names of the units suggest.
func chooseMember(m engine.MemberSpec, usual engine.Installation, there []engine.Installation) *engine.Installation {
	fitting := lists.Filter(there, func(i engine.Installation) bool { return world.SharesAddress(i.Member.PeerURLs, m.PeerURLs) })
	if len(fitting) == 0 {
		fitting = lists.Filter(there, func(i engine.Installation) bool { return m.Name != "" && i.Member.Name == m.Name })
		if len(fitting) != 1 {
			return nil
		}
	}
	own := cmp.Or(lists.Find(fitting, func(i engine.Installation) bool { return i.Running }), &fitting[0])
	if own.DataDir != "" && own.DataDir == usual.DataDir {
		return &usual // the same member, such as the process of a static pod, or an old unit
	}
	return own
}

// DropOtherClusters is for a host on which the member's unit or settings are lost, so that its only etcd is that of another
// cluster. That etcd has the member's address with another peer port, and a unit that no recognized member has. The host
// moves from found to unread, so it gets the unit of the other members.
func DropOtherClusters(found map[string]engine.Installation, unread map[string]error, specs []engine.HostSpec) {
	recognized := lists.Filter(specs, func(h engine.HostSpec) bool {
		return found[h.Name].Unit != "" && world.SharesAddress(found[h.Name].Member.PeerURLs, h.Member.PeerURLs)
	})
	if len(recognized) == 0 {
		return
	}
	units := lists.Map(recognized, func(h engine.HostSpec) string { return found[h.Name].Unit })
	for _, h := range specs {
		i := found[h.Name]
		addresses := lists.Map(h.Member.PeerURLs, locality.HostOf)
		hasAddress := slices.ContainsFunc(i.Member.PeerURLs, func(u string) bool { return slices.Contains(addresses, locality.HostOf(u)) })
		hasOtherPort := hasAddress && !world.SharesAddress(i.Member.PeerURLs, h.Member.PeerURLs)
		if hasOtherPort && !slices.Contains(units, i.Unit) {
			delete(found, h.Name)
			unread[h.Name] = explainNoMember(h)
		}
	}
}
