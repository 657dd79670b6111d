package gather

import (
	"context"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// isClusterEmpty reports whether the cluster serves, and has never had a key.
func (g *Reading) isClusterEmpty() bool {
	revision, _ := g.Facts.Progress()
	return g.Facts.HasQuorum() && revision == 1
}

// findUnusedData returns the other data directories on a host that its member may have been meant to use.
func (g *Reading) findUnusedData(ctx context.Context, r conn.Reader, h *hostReader) (found []facts.UnusedData) {
	var wals []string
	h.runProbes(ctx, r, func(r conn.Reader) { wals = h.findOtherWALs(ctx, h.newProbe(r)) })
	for _, dir := range h.listUnclaimedDirs(wals) {
		unused := facts.UnusedData{Dir: dir}
		var data memberdata.Observation
		if !g.options.SkipData {
			var err error
			data, err = memberdata.ReadOnHost(ctx, r, unused.Dir, "", true) // data that cannot be read may have keys
			h.noteNotRead(ctx, facts.OtherWALs, err)
		}
		if data.Outline != nil {
			unused.Revision = data.Outline.Revision
		}
		if mayBeMeant(data, h.spec.Member.PeerURLs) {
			found = append(found, unused)
		}
	}
	return found
}

// listUnclaimedDirs returns the data directories of those WALs that belong neither to the member nor to another cluster.
func (h *hostReader) listUnclaimedDirs(wals []string) (dirs []string) {
	for _, wal := range lists.Without(h.withoutNeighbours(wals), h.listForeignWALs()...) {
		member := path.Dir(wal)
		if path.Base(member) == "member" && path.Dir(member) != h.DataDir {
			dirs = append(dirs, path.Dir(member))
		}
	}
	return dirs
}

// mayBeMeant reports whether data may have the keys of the member with these peer URLs. Data whose member has another
// port of the same host belongs to a second cluster.
func mayBeMeant(data memberdata.Observation, peerURLs []string) bool {
	switch {
	case data.Locked:
		return false
	case data.Outline == nil:
		return true
	case data.Outline.Revision <= 1:
		return false
	}
	stored := lists.FlatMap(data.Outline.Members, func(m memberdata.OutlineMember) []string { return m.PeerURLs })
	ownNames := lists.Map(peerURLs, locality.HostOf)
	namesHost := slices.ContainsFunc(stored, func(url string) bool { return slices.Contains(ownNames, locality.HostOf(url)) })
	return !namesHost || world.SharesAddress(stored, peerURLs)
}
