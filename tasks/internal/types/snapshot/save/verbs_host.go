//go:build !companion

package save

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
)

// Verbs lists the operations that save snapshots on a host.
func Verbs() []onhost.Verb {
	return []onhost.Verb{
		onhost.Define("snapshot-save", saveOnHost),
		onhost.Define("snapshot-relay", relayOnHost),
		onhost.Define("snapshot-pages", readPagesOnHost),
	}
}

// saveOnHost saves a snapshot on the host that this process runs on.
func saveOnHost(ctx context.Context, root onhost.Root, q saveRequest) (snaprecord.Record, error) {
	if err := q.Source.ReadFiles(root); err != nil {
		return snaprecord.Record{}, err
	}
	if err := q.Workplace.Enter(); err != nil {
		return snaprecord.Record{}, err
	}
	return saveSnapshot(ctx, root, q, q.Source.DialFromHost, func(int64, int64) {}, readPages)
}

// readPages reads all pages of a database. A member whose own database is damaged sends a
// snapshot with a correct checksum, and reading it may crash this process.
func readPages(_ context.Context, q pagesRequest) (c dbcheck.Contents, err error) {
	err = c.ReadDatabase(q.File, q.Path)
	return c, err
}

func readPagesOnHost(ctx context.Context, _ onhost.Root, q pagesRequest) (dbcheck.Contents, error) {
	return readPages(ctx, q)
}
