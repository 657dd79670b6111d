package salvage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/assemble"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/packing"
)

// mostBackups is how many backups are tried. The WAL is likeliest to reach the newest one, but that may have been taken
// from the damaged database.
const mostBackups = 3

// tryBases salvages with the base that the operator has named, or else with the newest backups until one gives a
// complete result.
func tryBases(ctx context.Context, l engine.Look, named string, q assemble.Request) (r Report, err error) {
	if q.IsIntact {
		return assembleHere(ctx, l, q)
	}
	l.Cluster.ID = readClusterID(q.WAL)
	if named != "" {
		b, err := openBase(ctx, l, named, q.Scratch)
		if err != nil {
			return r, fmt.Errorf("the base cannot be used: %w", err)
		}
		q.Bases = slices.Insert(q.Bases, 0, b)
		return assembleHere(ctx, l, q)
	}
	names, notes := listBackups(ctx, l)
	notes = append(notes, fetchBackups(ctx, l, names[:min(1, len(names))], &q)...)
	r, err = assembleHere(ctx, l, q)
	said, isAnswer := errors.AsType[*onhost.Error](err)
	endsEarly := r.Revision < r.HighestRevision && r.BaseKind != assemble.FromSnapshot
	lacksWrites := err == nil && (!r.Complete || endsEarly)
	hasFoundNothing := isAnswer && said.Code == assemble.CodeNothing
	mayImprove := lacksWrites || hasFoundNothing
	if mayImprove && len(names) > 1 {
		notes = append(notes, fetchBackups(ctx, l, names[1:], &q)...)
		r, err = assembleHere(ctx, l, q)
	}
	if err != nil && len(notes) > 0 {
		return r, fmt.Errorf("%w. Note: %s", err, strings.Join(notes, "; "))
	}
	r.Notes = append(r.Notes, notes...)
	return r, err
}

// listBackups returns the names of verified backups of the WAL's cluster, the newest first.
func listBackups(ctx context.Context, l engine.Look) (names, notes []string) {
	if len(l.Cluster.Backups) == 0 {
		return nil, nil
	}
	if l.Cluster.ID == "" {
		return nil, []string{"no backup was tried as the base, because the WAL does not show its cluster ID (to try one, pass --base to the salvage command)"}
	}
	l.Say("looking for a backup")
	all, err := backup.List(ctx, l, l.Cluster.Backups, l.Cluster.Name)
	if err != nil {
		notes = append(notes, "not all backup destinations were searched: "+prose.OneLine(err.Error()))
	}
	for _, b := range backup.OfCluster(all, l.Cluster.ID) {
		if b.State == backup.Complete && len(names) < mostBackups {
			names = lists.AppendNew(names, b.Name)
		}
	}
	return names, notes
}

// fetchBackups adds the backups to q, and returns a note on each that cannot be read.
func fetchBackups(ctx context.Context, l engine.Look, names []string, q *assemble.Request) (notes []string) {
	for _, name := range names {
		b, err := openBase(ctx, l, name, q.Scratch)
		if err != nil {
			notes = append(notes, prose.OneLine(err.Error()))
			continue
		}
		q.Bases = append(q.Bases, b)
	}
	return notes
}

// readClusterID returns "" if no file of the WAL has a readable beginning.
func readClusterID(files []string) string {
	for _, file := range files {
		head, _ := readHead(file) // the salvage itself reports a copy that cannot be read
		if id := entries.Read([]entries.File{{Content: head}}).Cluster; id != 0 {
			return strconv.FormatUint(id, 16)
		}
	}
	return ""
}

func readHead(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close() // nothing was written
	return io.ReadAll(io.LimitReader(f, dbrows.Sector))
}

// openBase decrypts and unpacks only into the scratch directory, so that no copy stays.
func openBase(ctx context.Context, l engine.Look, name, scratch string) (assemble.Base, error) {
	if !filepath.IsAbs(name) {
		fetched, err := backup.FetchSource(ctx, l, name, scratch)
		return assemble.Base{Path: fetched.Path, Title: "backup " + fetched.Backup.Name}, err
	}
	b := assemble.Base{Path: name, Title: "snapshot " + name}
	info, err := os.Stat(name)
	if err != nil {
		return b, err
	}
	if !info.Mode().IsRegular() {
		return b, fmt.Errorf("%s is not a file. Pass a snapshot, or the name of a backup", name)
	}
	head, err := readHead(name)
	if err != nil || packing.Find(head) == "" {
		return b, err
	}
	l.Say("unpacking %s", name)
	b.Path = filepath.Join(scratch, "unpacked.db")
	return b, unpack(ctx, name, b.Path)
}

func unpack(ctx context.Context, from, to string) error {
	packed, err := os.Open(from)
	if err != nil {
		return err
	}
	defer packed.Close() // nothing was written
	out, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = packing.Unpack(ctx, out, packed, from)
	return errors.Join(err, out.Close())
}
