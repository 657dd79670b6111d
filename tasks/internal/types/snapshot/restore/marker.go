package restore

import (
	"context"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// pendingMarkerName is the name of the marker while the snapshot becomes the database.
const pendingMarkerName = "RESTORING.json"

// sameRequest reports whether both markers are of restores with the same arguments.
func sameRequest(m, o provenance.Marker) bool {
	m.Revision, o.Revision = 0, 0
	m.Path, o.Path = "", ""
	m.Digest, o.Digest = "", ""
	equal := slices.Equal(m.PeerURLs, o.PeerURLs)
	m.PeerURLs, o.PeerURLs = nil, nil
	return equal && m.Format == provenance.MarkerFormat && m.Format == o.Format && fmt.Sprint(m) == fmt.Sprint(o)
}

// checkBump refuses a revision_bump that does not exceed what clients have seen.
func checkBump(m *provenance.Marker, last int64) error {
	if m.RevisionBump > 0 && m.Revision <= last {
		return fmt.Errorf("revision_bump = %d is too small: the snapshot ends at revision %d, but clients have seen %d; it must be at least %d",
			m.RevisionBump, m.Revision-m.RevisionBump, last, last-(m.Revision-m.RevisionBump)+1)
	}
	return nil
}

// ComputeIDs returns the IDs that etcd will give the cluster and the member. They depend
// only on the peer URLs and the token, so each restore needs a new token. etcd computes them
// in membership.NewClusterFromURLsMap, which needs most of its server.
func ComputeIDs(initialCluster, token, name string) (cluster, member string, err error) {
	urls, err := types.NewURLsMap(initialCluster)
	if err != nil {
		return "", "", err
	}
	ids := map[uint64]string{}
	for member, of := range urls {
		sorted := slices.Sorted(slices.Values(of.StringSlice()))
		id := shortHash([]byte(strings.Join(sorted, "") + token))
		if other, ok := ids[id]; ok {
			return "", "", fmt.Errorf("initial_cluster has the same peer URLs for %s and %s", min(member, other), max(member, other))
		}
		ids[id] = member
	}
	var all []byte
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		all = binary.BigEndian.AppendUint64(all, id)
		if ids[id] == name {
			member = types.ID(id).String()
		}
	}
	if member == "" {
		return "", "", fmt.Errorf("initial_cluster has no member %q", name)
	}
	return types.ID(shortHash(all)).String(), member, nil
}

func shortHash(b []byte) uint64 {
	sum := sha1.Sum(b)
	return binary.BigEndian.Uint64(sum[:])
}

// readTrailingSum returns the checksum at the end of a snapshot; "" if the file's size shows
// that it has none. The restore verifies it.
func readTrailingSum(ctx context.Context, r conn.Reader, file string, size int64) (string, error) {
	if !dbrows.HasSum(size) {
		return "", nil
	}
	res, err := r.Query(ctx, conn.Command{Argv: []string{
		"/bin/sh", "-c", `tail -c 32 -- ".$1" | od -An -v -tx1`, "sh", file,
	}})
	if err != nil {
		return "", err
	}
	sum := strings.Join(strings.Fields(string(res.Stdout)), "")
	if len(sum) != 2*dbrows.SumSize {
		return "", fmt.Errorf("cannot read the checksum at the end of %s: %s", file, strings.TrimSpace(string(res.Stderr)))
	}
	return sum, nil
}

// dirsWithToken returns data directories that another run has restored with the same token.
// It searches the parents of the new data directory and of the cluster's.
func dirsWithToken(ctx context.Context, l engine.Look, a restoreArgs) (dirs []string, err error) {
	beside := []string{path.Dir(a.DataDir)}
	if d := path.Dir(l.Cluster.DataDir); path.IsAbs(l.Cluster.DataDir) && d != "/" && !slices.Contains(beside, d) {
		beside = append(beside, d)
	}
	for _, parent := range beside {
		if p, err := pathstate.Stat(ctx, l.Host, parent); err != nil {
			return nil, err
		} else if p, err = pathstate.Follow(ctx, l.Host, p, parent); err != nil || !p.Mode.IsDir() {
			continue
		}
		infos, err := l.Host.ReadDir(ctx, parent)
		if err != nil {
			return nil, err
		}
		for _, i := range infos {
			if !i.Mode.IsDir() {
				continue
			}
			m, ok, err := provenance.ReadMarker(ctx, l.Host, i.Path)
			if err == nil && ok && m.Token == a.Token && m.Run != l.RunID { // an unreadable one was not made by a restore
				dirs = append(dirs, i.Path)
			}
		}
	}
	return dirs, nil
}
