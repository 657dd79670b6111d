package keysource

import (
	"cmp"
	"context"
	"io"
	"os"

	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// Member is a member of the cluster that has written a database.
type Member = dbrows.Member

// database is what was read from a snapshot, or from the database of a data directory.
type database struct {
	history  *keyset.History
	members  []Member
	sum      string // at the end of a snapshot, hex; "" if it has none
	warnings []string
}

// readDatabase reads the rows of the pattern. name is the file's name in errors.
func (o *Opener) readDatabase(ctx context.Context, f *os.File, name string) (database, error) {
	info, err := f.Stat()
	if err != nil {
		return database{}, err
	}
	opened, err := dbrows.Open(f, info.Size(), name)
	if err != nil {
		return database{}, err
	}
	history, err := o.beginHistory(f)
	if err != nil {
		return database{}, err
	}
	var sums dbrows.Sums
	var verifying errgroup.Group
	if dbrows.HasSum(info.Size()) {
		verifying.Go(func() (err error) {
			sums, err = dbrows.VerifySum(ctx, f, info.Size(), name)
			return err
		})
	}
	report, err := opened.Check(ctx, io.Discard, func(r dbrows.Row) error { return history.Add(convertRow(r)) })
	if err := cmp.Or(verifying.Wait(), err); err != nil {
		return database{}, err
	}
	db := database{history: history, members: report.Members, sum: sums.Stated, warnings: report.Warnings}
	return db, history.Finish(max(1, report.Compacted), report.Last)
}

func convertRow(r dbrows.Row) keyset.Row {
	return keyset.Row{
		Name:     r.Key,
		Revision: r.Revision, Created: r.Created, Version: r.Version,
		Size: int64(len(r.Value)), At: r.ValueAt, Leased: r.Lease != 0, Deleted: r.Deleted,
	}
}
