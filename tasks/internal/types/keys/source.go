package keys

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// source is the state with which the cluster is compared.
type source struct {
	Name     string // of a backup or a moment, or the path of a file; "" for the cluster's history
	Text     string // the source with its revision, for a sentence
	From     string // the argument from that names it
	Sum      string // of a snapshot that is not a backup
	Revision int64
	Why      string // it was chosen; "" if the operator has named it
	Notes    []string
	Mismatch string // as in keysource.Source
	Outdated string // the warning that later values are recorded, for the summary

	// Untouched is set if the source has only deleted keys. A key that was created up to that revision, and that the
	// source lacks, is as it was.
	Untouched int64
}

func (s source) String() string { return s.Text }

func describeSource(from *keysource.Source) source {
	s := source{Text: from.Title, From: from.Name.String(), Revision: from.Revision, Notes: from.Notes, Mismatch: from.Mismatch}
	switch from.Name.Kind {
	case keysource.Live:
		s.From = fmt.Sprint(from.Revision)
	case keysource.OneDeletion, keysource.AllDeletions:
		s.Untouched = from.Revision
	case keysource.Backup, keysource.Recorded:
		s.Name = from.Name.Text
	case keysource.File, keysource.HostFile:
		s.Name, s.Sum = from.Name.Text, from.Sum
	}
	return s
}

// search compares the cluster with a source. It holds the last comparison, whose entries are in file.
type search struct {
	comparison
	look   engine.Look
	args   compareArgs
	opener *keysource.Opener
	live   *keysource.Cluster
	file   string
	later  laterValues
}

// compareNamed takes exactly the state that the operator has named.
func (s *search) compareNamed(ctx context.Context, name keysource.Name) error {
	from, err := s.opener.Open(ctx, name)
	if err != nil {
		return err
	}
	return s.compareSource(ctx, from)
}

func (s *search) compareSource(ctx context.Context, from *keysource.Source) (err error) {
	if err := s.compare(ctx, describeSource(from), from.Keys(ctx)); err != nil {
		return err
	}
	if s.wanted == 0 {
		return nil
	}
	s.OtherCluster = describeOtherCluster(from, s.live.Cluster)
	isForeignFile := s.OtherCluster != "" && from.Backup == nil
	hasLastValues := from.Name.IsInCluster() && s.args.From == ""
	if isForeignFile || hasLastValues {
		return nil
	}
	s.later, err = s.findLater(ctx, from)
	s.Source.Outdated = s.later.describe(s.args)
	s.Source.Notes = lists.AppendNew(s.Source.Notes, s.later.notes...)
	return err
}

func (s *search) compare(ctx context.Context, from source, then iter.Seq2[keyset.Key, error]) error {
	s.look.Say("comparing with %s", from)
	s.Source = from
	err := keyset.Write(s.file, compareKeys(then, s.live.ReadKeys(ctx, 0), s.args.Overwrite, from.Untouched))
	if err != nil {
		return err
	}
	s.tally, err = tallyEntries(keyset.Read[entry](s.file), s.live.Pattern.Prefix())
	return err
}

// readChoice returns what a run has stored of its comparison for a job.
func readChoice(l engine.Look, job string) (comparison, error) {
	for c, err := range readFile[comparison](l, job) {
		return c, err
	}
	return comparison{}, errors.New(locateFile(l, job) + " is empty")
}

// readComparison is readChoice with the tally of the entries.
func readComparison(l engine.Look, job string, p keyset.Pattern) (comparison, error) {
	c, err := readChoice(l, job)
	if err != nil {
		return c, err
	}
	c.tally, err = tallyEntries(readFile[entry](l, c.ID), p.Prefix())
	return c, err
}
