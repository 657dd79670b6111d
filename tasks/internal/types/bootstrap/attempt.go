package bootstrap

import (
	"cmp"
	"context"
	"crypto/sha1"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

func attemptType() *engine.Type {
	return engine.Define(engine.Spec[attemptArgs, attemptResults, attemptResults]{
		Name: "etcd_attempt",
		Doc: "Reports what an attempt to bootstrap a cluster has left on a host, and whether clients have written to that data. " +
			"It reads the WAL, so the member need not serve.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true, SeesPlan: true,
		Usual: engine.Usual{Seconds: 0.1}, Purpose: engine.FormsCluster,
		Observe: observeAttempt, Plan: planAttempt,
		Report: func(_ attemptArgs, r attemptResults) attemptResults { return r },
	})
}

type attemptArgs struct {
	Token string `play:"token,required,nosecret" doc:"The initial cluster token of the attempt."`
}

type attemptResults struct {
	Own    bool   `play:"own" doc:"Whether the host has the settings and the data of a member with that token. In a rescue, the settings are enough."`
	Used   bool   `play:"used" doc:"Whether the data has a write of a client: a key, a lease, a user or a role."`
	Keep   string `play:"keep" doc:"Why the data must stay in place. It is empty if there is no data, or if etcd is stopped and its data is shown to be unused."`
	WALDir string `play:"wal_dir" doc:"The WAL directory, if that is outside the data directory; else empty."`
}

func observeAttempt(ctx context.Context, l engine.Look, a attemptArgs) (r attemptResults, err error) {
	ctx = conn.Afresh(ctx)
	host := l.Host
	if l.AtNow != nil { // a planned command hides all files, but creates no member
		if host, err = l.AtNow(ctx, l.Host.Name()); err != nil {
			return r, err
		}
	}
	dataDir := l.Cluster.DataDir
	for _, view := range []conn.Reader{host, l.Host} { // a planned rescue may move the data
		exists, err := pathstate.Exists(ctx, view, path.Join(dataDir, "member"))
		mayHaveData := exists || l.RollsBack // an interrupted rescue may have left only a separate WAL
		if err != nil || !mayHaveData {
			return r, err
		}
	}
	h, err := inspect.Read(ctx, host, l.Cluster)
	if err != nil {
		return r, err
	}
	if r.Own, err = isOfAttempt(ctx, host, h, dataDir, a.Token); err != nil {
		return r, err
	}
	dirs := inspect.FindDirs(h.Next, dataDir)
	if !strings.HasPrefix(dirs.WAL, dataDir+"/") {
		r.WALDir = dirs.WAL
	}
	r.Used, err = findClientWrites(ctx, host, dirs)
	switch {
	case err != nil:
		r.Keep = "it is not known whether clients have written to the data: " + err.Error()
	case r.Used:
		r.Keep = "clients have written to the data"
	case !h.IsStopped():
		r.Keep = "etcd is running"
	}
	return r, ctx.Err()
}

// isOfAttempt reports whether the host's settings have the token, and any WAL there belongs to the member of those settings.
func isOfAttempt(ctx context.Context, r conn.Reader, h *inspect.Host, dataDir, token string) (bool, error) {
	if token == "" || h.Next.Value("initial-cluster-token") != token {
		return false, nil
	}
	owner, err := inspect.ReadOwner(ctx, r, inspect.FindDirs(h.Next, dataDir))
	if err != nil || !owner.Known {
		return false, err
	}
	members, _ := world.ParseInitialCluster(h.Next.Value("initial-cluster")) // with discovery, the settings do not determine the ID
	urls := members[h.Next.Value("name")]
	if owner.Member == "" || urls == nil {
		return true, nil
	}
	slices.Sort(urls)
	sum := sha1.Sum([]byte(strings.Join(urls, "") + token)) // etcd derives the IDs of the first members in this way
	return owner.Member == strconv.FormatUint(binary.BigEndian.Uint64(sum[:]), 16), nil
}

// findClientWrites returns an error if neither a write nor the absence of writes can be shown.
func findClientWrites(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (bool, error) {
	infos, err := r.ReadDir(ctx, dirs.WAL)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	files := lists.Filter(infos, func(i conn.Info) bool { return strings.HasSuffix(i.Path, ".wal") })
	if len(files) == 0 {
		return findStoredWrites(ctx, r, dirs.Database())
	}
	last := files[len(files)-1].Path
	if path.Base(last) != rawformat.FirstWALFile {
		return true, nil // a file of 64 MB has been filled
	}
	file := conn.Stream(ctx, r, last)
	defer file.Close()
	return rawformat.HasClientWrites(file)
}

// findStoredWrites is for data without a WAL. etcd creates its database first, so an early failure leaves only that.
func findStoredWrites(ctx context.Context, r conn.Reader, database string) (found bool, err error) {
	const limit = 1 << 20 // an unused database has a few pages
	if exists, err := pathstate.Exists(ctx, r, database); err != nil || !exists {
		return false, err
	}
	file := conn.Stream(ctx, r, database)
	defer file.Close()
	head, err := io.ReadAll(io.LimitReader(file, limit))
	if err != nil || len(head) == 0 {
		return false, err
	}
	tree, err := rawformat.OpenTree(rawformat.Image(head), limit)
	if err != nil {
		return false, err
	}
	for _, bucket := range []string{"key", "lease", "authUsers", "authRoles"} {
		err := tree.Scan(bucket, func(_, _ []byte, _ int64) bool {
			found = true
			return false
		})
		if err != nil && !errors.Is(err, rawformat.ErrNoBucket) {
			return false, err
		}
	}
	return found, nil
}

func planAttempt(p engine.Planning, _ attemptArgs, r attemptResults) (engine.Planned, attemptResults) {
	summary := "no data of this run"
	switch {
	case !p.Observed:
		summary = "whether this run has left data, and clients have written to it"
	case r.Own:
		summary = "no client has written to this member"
	}
	return engine.Planned{Summary: cmp.Or(r.Keep, summary)}, r
}
