package site

import (
	"cmp"
	"context"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// addDefaultMember completes the installation of a single member that was used with etcd's default peer URL. Without
// peer settings, its host looks like a new one. The inventory would then derive URLs from the host's address, and a
// repair would move the member there, away from its local clients and onto the network.
func addDefaultMember(ctx context.Context, pool *hosts.Pool, spec engine.HostSpec, i engine.Installation) engine.Installation {
	if i.HasMember() || i.Unit == "" || spec.Connection.Kind == "sandbox" {
		return i
	}
	host, err := pool.HostForPlan(ctx, spec)
	if err != nil {
		return i // the plan reports it
	}
	h, err := etcdunit.ReadHost(ctx, host, i.Unit, nil)
	dir := cmp.Or(i.DataDir, h.Next.Effective("data-dir"))
	if err != nil || dir == "" {
		return i
	}
	data, _ := tasks.ReadDataDir(ctx, host, dir) // without an outline, nothing is known
	if data.Outline == nil || len(data.Outline.Members) != 1 {
		return i
	}
	listed := data.Outline.Members[0]
	isUsed := data.Outline.Revision > 1 || data.Ahead > 0
	if !isUsed || !locality.AreOwnURLs(listed.PeerURLs) {
		return i
	}
	urlsOf := func(flag string) []string {
		return strings.FieldsFunc(h.Next.Effective(flag), func(r rune) bool { return r == ',' || r == ' ' })
	}
	i.DataDir = dir
	i.Member = engine.MemberSpec{
		Name: cmp.Or(h.Next.Effective("name"), listed.Name), PeerURLs: listed.PeerURLs, ClientURLs: urlsOf("advertise-client-urls"),
		ListenPeerURLs: urlsOf("listen-peer-urls"), ListenClientURLs: urlsOf("listen-client-urls"), ServerTLS: i.Member.ServerTLS,
	}
	return i
}
