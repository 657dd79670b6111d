package snapshot

import (
	"context"
	"crypto/sha1" //nolint:gosec // the hash that etcd makes its IDs with
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/etcddb"
)

// MarkerName is the file in a restored data directory that describes the restore. etcd
// ignores it. It is written last, so a directory without it is incomplete.
const MarkerName = "RESTORED.json"

// pendingMarkerName is the name of the marker while the snapshot becomes the database.
const pendingMarkerName = "RESTORING.json"

// Marker is the content of that file.
type Marker struct {
	Format         int      `json:"format"`
	Run            string   `json:"run"`
	Snapshot       string   `json:"snapshot"` // its path
	Size           int64    `json:"size"`
	Sum            string   `json:"sum"` // the checksum at the end of the snapshot; "" if it had none
	Name           string   `json:"name"`
	PeerURLs       []string `json:"peer_urls"`
	InitialCluster string   `json:"initial_cluster"`
	Token          string   `json:"token"`
	RevisionBump   int64    `json:"revision_bump"`
	ClusterID      string   `json:"cluster_id"`
	MemberID       string   `json:"member_id"`
	Revision       int64    `json:"revision"`          // after the bump; not compared
	WALDir         string   `json:"wal_dir,omitempty"` // where the member will have its log, if not in member/wal
	Path           string   `json:"path,omitempty"`    // where the directory was made; not compared, and "" from earlier releases
}

const markerFormat = 1

// sameRequest reports whether both markers are of restores with the same arguments.
func (m Marker) sameRequest(o Marker) bool {
	m.Revision, o.Revision = 0, 0
	m.Path, o.Path = "", ""
	equal := slices.Equal(m.PeerURLs, o.PeerURLs)
	m.PeerURLs, o.PeerURLs = nil, nil
	return equal && m.Format == markerFormat && m.Format == o.Format && fmt.Sprint(m) == fmt.Sprint(o)
}

// readMarker reads the marker of a data directory. ok is false if there is no valid one. If
// only member was replaced, in a data directory that is a mount point, the marker is in there.
// move-data puts it there too.
func readMarker(ctx context.Context, r conn.Reader, dir string) (m Marker, ok bool, err error) {
	inside := &conn.Glance{What: conn.ReadFile, Path: path.Join(dir, "member", MarkerName)}
	beside := &conn.Glance{What: conn.ReadFile, Path: path.Join(dir, MarkerName)}
	conn.LookAt(ctx, r, inside, beside)
	for _, g := range []*conn.Glance{inside, beside} {
		if errors.Is(g.Err, fs.ErrNotExist) || errors.Is(g.Err, syscall.ENOTDIR) || errors.Is(g.Err, syscall.EIO) { // old data may be damaged
			continue
		}
		return m, g.Err == nil && json.Unmarshal(g.Data, &m) == nil, g.Err
	}
	return m, false, nil
}

// checkBump refuses a revision_bump that does not exceed what clients have seen.
func (m *Marker) checkBump(last int64) error {
	if m.RevisionBump > 0 && m.Revision <= last {
		return fmt.Errorf("revision_bump = %d is too small: the snapshot ends at revision %d, but clients have seen %d; it must be at least %d",
			m.RevisionBump, m.Revision-m.RevisionBump, last, last-(m.Revision-m.RevisionBump)+1)
	}
	return nil
}

// restoredIDs returns the IDs that etcd will give the cluster and the member. They depend
// only on the peer URLs and the token, so each restore needs a new token. etcd computes them
// in membership.NewClusterFromURLsMap, which needs most of its server.
func restoredIDs(initialCluster, token, name string) (cluster, member string, err error) {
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
	if !etcddb.HasSum(size) {
		return "", nil
	}
	res, err := r.Query(ctx, conn.Command{Argv: []string{
		"/bin/sh", "-c", `tail -c 32 -- ".$1" | od -An -v -tx1`, "sh", file,
	}})
	if err != nil {
		return "", err
	}
	sum := strings.Join(strings.Fields(string(res.Stdout)), "")
	if len(sum) != 2*etcddb.SumSize {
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
		if p, err := statPath(ctx, l.Host, parent); err != nil {
			return nil, err
		} else if p, err = follow(ctx, l.Host, p, parent); err != nil || !p.Mode.IsDir() {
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
			m, ok, err := readMarker(ctx, l.Host, i.Path)
			if err == nil && ok && m.Token == a.Token && m.Run != l.RunID { // an unreadable one was not made by a restore
				dirs = append(dirs, i.Path)
			}
		}
	}
	return dirs, nil
}

// FindRestorer returns the run that has made the data in dir from a snapshot; "" if none has.
func FindRestorer(ctx context.Context, r conn.Reader, dir string) (run string, err error) {
	m, _, err := readMarker(ctx, r, dir)
	return m.Run, err
}
