package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/step/when"
)

// Latest stands for the newest backup.
const Latest = "latest"

// choice is a backup and all places that have it.
type choice struct {
	Copies []Backup
	notes  []string // about newer backups that were passed over
	Doubts []string // why it may not be the one that the operator wants
}

// errNoBackup says that no backup is as wanted. Its text is complete with a list of those that
// exist.
var errNoBackup = errors.New("no such backup")

// Choose returns the backup that name stands for. all is sorted, the newest first.
func Choose(all []Backup, name string, w Wanted) (c choice, err error) {
	until, isTime := parseTime(name)
	if !isTime && name != Latest {
		if c, err = chooseNamed(all, name); err == nil && w.objection(c.Copies[0]) != "" {
			c.Doubts = []string{w.objection(c.Copies[0])}
		}
		return c, err
	}
	before := lists.Filter(all, func(b Backup) bool { return !isTime || !b.Taken.Truncate(time.Second).After(until) })
	tried := lists.Filter(before, func(b Backup) bool { return b.State == Complete && b.Trial != nil })
	if len(tried) == 0 {
		why := "there is no verified backup"
		if isTime {
			why += ", up to " + ShowTime(until)
		}
		if slices.ContainsFunc(before, func(b Backup) bool { return b.State == Complete }) {
			why += "; to restore an unverified backup, pass its name"
		}
		return c, fmt.Errorf("%w: %s", errNoBackup, why)
	}
	at := w.pick(tried)
	c, err = chooseNamed(all, tried[at].Name)
	c.Doubts = append(w.doubtsOn(tried, at), w.doubtsOnUnverified(before, tried[at])...)
	passed := ""
	for _, b := range before {
		if b.Name == tried[at].Name {
			break
		}
		if b.Name == passed {
			continue
		}
		passed = b.Name
		c.notes = append(c.notes, "not chosen, although newer: "+b.Describe())
	}
	if n := len(c.notes); n > mostListed {
		c.notes = append(c.notes[:mostListed], fmt.Sprintf("not chosen either: %d more, which %s lists", n-mostListed, advice.Inline("backups")))
	}
	return c, err
}

// chooseNamed returns the backup with this name.
func chooseNamed(all []Backup, name string) (c choice, err error) {
	var problems []string
	for _, b := range all {
		switch {
		case b.Name != name:
		case b.State != Complete:
			problems = append(problems, fmt.Sprintf("backup %s in %s cannot be used: %s", name, b.Place, b.Problem))
		case len(c.Copies) == 0 || b.Snapshot == c.Copies[0].Snapshot:
			c.Copies = append(c.Copies, b)
		}
	}
	switch {
	case len(c.Copies) > 0:
		return c, nil
	case len(problems) > 0:
		return c, errors.New(strings.Join(problems, "; "))
	}
	why := fmt.Sprintf("there is no backup %q", name)
	if remedy := when.Advise(name, time.Now()); remedy != "" {
		why += ". " + remedy
	} else if strings.ContainsAny(name, "/.") {
		why += "; for a snapshot in a file, pass its absolute path"
	} else if !engine.IsRunID(name) {
		why += "; a time needs a time zone, such as 2026-12-24T02:00Z"
	}
	return c, fmt.Errorf("%w: %s", errNoBackup, why)
}

// parseTime reads an absolute time or a day. A minute, and a day in UTC, stand for
// their last second. A time needs its zone: to guess it could choose a backup from after the damage.
func parseTime(text string) (until time.Time, ok bool) {
	if day, err := time.Parse(time.DateOnly, strings.TrimSpace(text)); err == nil {
		return day.Add(24*time.Hour - time.Second), true
	}
	t, precision, ok := when.ParseAbsolute(text)
	return t.Add(precision - time.Second), ok
}

func ShowTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// Describe returns name, age and contents in a line.
func (b Backup) Describe() string {
	text := fmt.Sprintf("%s of %s", b.Name, ShowTime(b.Taken))
	if b.State != Complete {
		return text + ", unusable: " + b.Problem
	}
	text += fmt.Sprintf(", revision %d, %s", b.Revision, KeyCount(b.TotalKeys))
	if b.ClusterID != "" {
		text += ", cluster ID " + b.ClusterID
	}
	if b.Trial == nil {
		return text + ", not verified"
	}
	return text + ", verified with etcd " + b.Trial.Etcd
}

// explainChoice completes the error of choose with what there is.
func explainChoice(ctx context.Context, l engine.Look, a FetchArgs, places []engine.BackupPlace, all []Backup, missing, err error) error {
	text := strings.TrimPrefix(err.Error(), errNoBackup.Error()+": ")
	if missing != nil {
		text += ". Not searched: " + OneLine(missing)
	}
	if !errors.Is(err, errNoBackup) {
		return errors.New(text)
	}
	// The backup may be of another cluster, or this one may have had another name.
	others, _ := List(ctx, l, places, "") // the places that do not answer are named already
	if i := slices.IndexFunc(others, func(b Backup) bool { return b.Name == a.Name }); i >= 0 {
		text = fmt.Sprintf("backup %s is from cluster %s", a.Name, others[i].Cluster)
	}
	if len(all) > 0 {
		return fmt.Errorf("%s. Backups of cluster %s: %s", text, l.Cluster.Name, listBackups(all))
	}
	clusters := lists.AppendNew(nil, lists.Map(others, func(b Backup) string { return b.Cluster })...)
	text += ". There are no backups of cluster " + l.Cluster.Name
	if len(clusters) > 0 {
		text += ", only of " + strings.Join(clusters, ", ") + ". Backups are looked up by the name of the inventory's cluster block"
	}
	return errors.New(text)
}

// mostListed is how many backups a message names.
const mostListed = 10

// listBackups names the newest backups.
func listBackups(all []Backup) string {
	lines := lists.AppendNew(nil, lists.Map(all, Backup.Describe)...)
	if len(lines) > mostListed {
		lines = append(lines[:mostListed], fmt.Sprintf("and %d older ones, which %s lists", len(lines)-mostListed, advice.Inline("backups")))
	}
	return strings.Join(lines, "; ")
}

// withOlder adds to the error of a damaged backup which older one to use instead.
func withOlder(err error, all []Backup, bad Backup) error {
	for _, b := range all {
		isGood := b.State == Complete && b.Trial != nil && !b.MayLackKeys()
		isPredecessor := b.Name != bad.Name && b.ClusterID == bad.ClusterID && b.Taken.Before(bad.Taken)
		if isGood && isPredecessor {
			return fmt.Errorf("%w. The next older backup is %s", err, b.Describe())
		}
	}
	return err
}
