// Package snapshot gives commands the names that they need for snapshots, and what restores leave on hosts. The libraries in
// tasks/internal have the code and its comments. This package must not have code of its own.
package snapshot

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
)

type (
	NamedAfterData = inuse.NamedAfterData
	Succession     = provenance.Succession
	PracticeMember = snapfile.PracticeMember
	PracticeCopy   = snapfile.PracticeCopy
	Contents       = dbcheck.Contents
	Record         = snaprecord.Record
	TrialRecord    = snaprecord.Trial
)

func FindUse(ctx context.Context, r conn.Reader, c engine.Cluster, p string) (why string, err error) {
	return inuse.FindUse(ctx, r, c, p)
}

func ListNamedAfterData(ctx context.Context, r conn.Reader, c engine.Cluster) (byRun map[string][]inuse.NamedAfterData, err error) {
	return inuse.ListNamedAfterData(ctx, r, c)
}

func ReadSuccessions(ctx context.Context, r conn.Reader, dataDir string) ([]provenance.Succession, error) {
	return provenance.ReadSuccessions(ctx, r, dataDir)
}

func ExplainID(recorded []provenance.Succession, from string, to string) (last *provenance.Succession, isProven bool) {
	return provenance.ExplainID(recorded, from, to)
}

func Inspect(ctx context.Context, path string) (c dbcheck.Contents, err error) {
	return snapfile.Inspect(ctx, path)
}
