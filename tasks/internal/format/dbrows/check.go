package dbrows

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// Report describes a database that can be used.
type Report struct {
	Revisions
	Members []Member
	Missing Missing
	Applied uint64 // the consistent index: that of the last raft entry which the database includes
	OddRows int    // that etcd would not have written
	// Warnings are signs of damage that do not prevent a restore. They name neither the file nor any key.
	Warnings []string
}

// Check reads every entry of every bucket once. It gives the rows to visit, oldest first, and returns an error of visit
// as it is. It writes to sum what etcdutl snapshot status hashes; sum must not fail. It does not verify the checksum.
func (d Database) Check(ctx context.Context, sum io.Writer, visit func(Row) error) (Report, error) {
	c := check{Database: d, sum: sum, visit: visit}
	err := c.run(ctx)
	return c.report, judgePages(err, d.name)
}

// judgePages gives the verdict on a file that nobody writes, if err says that its pages do not fit together.
func judgePages(err error, name string) error {
	if errors.Is(err, rawformat.ErrMoved) {
		return refuse(Corrupt, name, "its pages do not form a tree")
	}
	return err
}

// check is one pass over a database.
type check struct {
	Database
	sum    io.Writer
	visit  func(Row) error
	report Report

	reached  int64 // the revision of the last row, or of the compaction
	firstOdd Row
}

func (c *check) run(ctx context.Context) error {
	buckets, err := c.tree.ListBuckets()
	if err != nil {
		return err
	}
	revisions, unread := ReadRevisions(c.tree) // the pass over all pages explains an error better
	c.report.Revisions, c.reached = revisions, max(revisions.Compacted, 1)
	for _, bucket := range buckets {
		if err := c.readBucket(ctx, bucket); err != nil {
			return err
		}
	}
	for _, needed := range []string{KeyBucket, MetaBucket} {
		if !slices.Contains(buckets, needed) {
			return refuse(Foreign, c.name, "it has no bucket %q", needed)
		}
	}
	c.report.Warnings = c.listWarnings()
	return unread
}

func (c *check) readBucket(ctx context.Context, bucket string) error {
	c.sum.Write([]byte(bucket))
	var previous []byte
	var stopped error
	err := c.tree.Scan(bucket, func(name, entry []byte, at int64) bool {
		c.sum.Write(name)
		c.sum.Write(entry)
		switch {
		case bytes.Compare(name, previous) <= 0:
			stopped = refuse(Corrupt, c.name, "the entries of its bucket %.40q are out of order", bucket)
		case bucket == KeyBucket:
			stopped = c.readRow(name, entry, at)
		case bucket == MetaBucket && string(name) == IndexEntry && len(entry) == 8:
			c.report.Applied = binary.BigEndian.Uint64(entry)
		case bucket == MemberBucket:
			c.report.Members = append(c.report.Members, parseMember(name, entry))
		}
		previous = name
		return stopped == nil && ctx.Err() == nil
	})
	return cmp.Or(ctx.Err(), err, stopped)
}

func (c *check) readRow(name, entry []byte, at int64) error {
	r, err := parseRow(name, entry, at)
	if err != nil {
		return refuse(Corrupt, c.name, "%v", err)
	}
	if r.oddity != "" {
		if c.report.OddRows == 0 {
			c.firstOdd = r
		}
		c.report.OddRows++
	}
	c.report.Missing.addStep(c.reached, r)
	c.reached = max(c.reached, r.Revision)
	return c.visit(r)
}

func (c *check) listWarnings() (warnings []string) {
	if missing := c.report.Missing; missing.Count > 0 {
		warnings = append(warnings, fmt.Sprintf("the database lacks %s, which no compaction has removed, so it has probably lost keys. "+
			"Prefer another snapshot or backup, or salvage the member's data directory", missing))
	}
	if c.report.OddRows > 0 {
		count := "an inconsistent row"
		if c.report.OddRows > 1 {
			count = fmt.Sprintf("%d inconsistent rows", c.report.OddRows)
		}
		warnings = append(warnings, fmt.Sprintf("the database has %s: the row of revision %d %s. "+
			"The member's disk may have damaged it, so prefer another snapshot or backup", count, c.firstOdd.Revision, c.firstOdd.oddity))
	}
	if c.size%Sector != 0 && !HasSum(c.size) {
		warnings = append(warnings, "the file has all its pages, but its end is truncated or has extra bytes, so its checksum cannot be verified. Copy it again if you can")
	}
	return warnings
}
