package keys

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// recentRevisions is how far back the cluster's history is searched. A member holds all of them in memory
// for a watch, and delays writes while it reads them.
const recentRevisions = 50000

const historyTitle = "the cluster's history"

// source is the state with which the cluster is compared.
type source struct {
	Name      string // of a backup, or the path of a snapshot; "" for the cluster's history
	Title     string // the same for a sentence
	Sum       string // of a snapshot that is not a backup
	Revision  int64
	Why       string // it was chosen; "" if the operator has named it
	Deletions []keyset.Deletion
	Notes     []string
}

func (s source) String() string { return fmt.Sprintf("revision %d of %s", s.Revision, s.Title) }

// parseFrom splits the argument from. The revision is zero if it has none.
func parseFrom(from string) (name string, revision int64, err error) {
	at := strings.LastIndex(from, "@")
	if revision, err = strconv.ParseInt(from[at+1:], 10, 64); err != nil {
		name, revision = from, 0
	} else {
		name = from[:max(at, 0)]
	}
	badRevision := err == nil && revision < 1
	badName := name != "" && !filepath.IsAbs(name) && !backup.IsChoice(name)
	if badRevision || badName {
		return "", 0, &engine.ArgError{Arg: "from", Text: fmt.Sprintf("%q is not a source. Use a revision above 0, latest, a name from %s, "+
			"a time such as 2026-12-24 or 2026-12-24T02:00Z, or the absolute path of a snapshot.", from, advice.Inline("backups"))}
	}
	return name, revision, nil
}

// search compares the cluster with one source after another. It holds the last comparison, whose entries are in file.
type search struct {
	comparison
	look      engine.Look
	live      liveKeys
	overwrite bool
	job       string // see locateFile
	file      string
}

func (s *search) compareFrom(ctx context.Context, from string) error {
	name, revision, err := parseFrom(from)
	switch {
	case err != nil:
		return err
	case filepath.IsAbs(name):
		s.Source = source{Name: name, Title: "snapshot " + name}
		return s.compareSnapshot(ctx, keyset.Request{Snapshot: name, Revision: revision})
	case name != "":
		_, err := s.compareBackup(ctx, name, revision)
		return err
	}
	for { // a compaction meanwhile leaves a shorter history
		if err := s.compareHistory(ctx, revision); !errors.Is(err, rpctypes.ErrCompacted) {
			return err
		}
	}
}

// compareHistory takes a revision of the cluster. For zero it looks for a deletion, and then in the backups.
func (s *search) compareHistory(ctx context.Context, revision int64) error {
	oldest, newest, err := s.live.findRevisions(ctx)
	if err != nil {
		return err
	}
	s.Source = source{Title: historyTitle, Revision: revision}
	if revision == 0 {
		s.look.Say("looking for deletions")
		since := max(oldest, newest-recentRevisions)
		if s.Source.Deletions, err = s.live.findDeletions(ctx, since, newest); err != nil {
			return err
		}
		searched := fmt.Sprintf("after revision %d", since)
		if since > oldest {
			searched += fmt.Sprintf(" (set from to use an older revision, down to %d)", oldest)
		}
		if len(s.Source.Deletions) == 0 {
			if s.compareKept(ctx) {
				return nil
			}
			s.Source = source{Title: historyTitle, Revision: since}
			return s.searchBackups(ctx, fmt.Sprintf("no key without a lease was deleted below %s %s", showKey(s.live.prefix), searched))
		}
		s.Source.Revision, s.Source.Why = keyset.ChooseDeletion(s.Source.Deletions).First-1, "the state before the largest deletion "+searched
	} else if revision < oldest || revision > newest {
		if s.compareKept(ctx) {
			return nil
		}
		return fmt.Errorf("the cluster's history has revisions %d to %d, but not %d. For a compacted revision, use a backup; %s lists them",
			oldest, newest, revision, advice.Inline("backups"))
	}
	return s.compare(ctx, s.live.readKeys(ctx, s.Source.Revision))
}

// compareKept takes the values that an earlier plan of this job has read from the history, and reports whether
// any are still to be restored. So a compaction between the commands plan and run loses nothing.
func (s *search) compareKept(ctx context.Context) bool {
	plan := s.look
	files, _ := os.ReadDir(filepath.Dir(s.file)) // a plan that cannot be read is not a source
	for _, file := range slices.Backward(files) {
		var isOfJob bool
		if plan.RunID, isOfJob = strings.CutSuffix(file.Name(), "."+s.job+".keys"); !isOfJob {
			continue
		}
		for c, err := range keyset.Read[comparison](locateFile(plan, s.job)) {
			if err != nil || c.Source.Name != "" || c.ClusterID != s.live.Cluster.ID {
				break
			}
			s.Source = source{Title: historyTitle, Revision: c.Source.Revision}
			s.Source.Why = "the plan " + plan.RunID + " has kept these values from before a compaction; all other keys count as new"
			if s.compare(ctx, readWanted(locateFile(plan, c.ID))) == nil && s.wanted > 0 {
				return true
			}
		}
	}
	return false
}

// searchBackups takes the newest backup of this cluster that has keys to restore, or else the newest.
func (s *search) searchBackups(ctx context.Context, why string) error {
	all, unread := backup.List(ctx, s.look, s.look.Cluster.Backups, s.look.Cluster.Name)
	var names []string
	for _, b := range backup.OfCluster(all, s.live.Cluster.ID) {
		if b.State == backup.Complete && !slices.Contains(names, b.Name) {
			names = append(names, b.Name)
		}
	}
	if len(names) == 0 {
		s.Source.Why = why
		if s.Source.Revision == 1 && unread == nil { // the whole history is known
			return s.compare(ctx, s.live.readKeys(ctx, 1))
		}
		return errors.Join(fmt.Errorf("%s, and no backup with this cluster's ID was found. Check the prefix, or set from to a snapshot or another backup", why), unread)
	}
	for _, name := range names {
		path, err := s.compareBackup(ctx, name, 0)
		if err != nil {
			return fmt.Errorf("%s, and %w", why, err)
		}
		if s.isFound() {
			s.Source.Why = strings.TrimSuffix(why+", and this is the newest backup with keys that were lost; "+s.Source.Why, "; ")
			return nil
		}
		if name != names[0] {
			_ = os.Remove(path) // to save space; else it is removed with the run's other files
		}
	}
	_, err := s.compareBackup(ctx, names[0], 0)
	s.Source.Why = why + ", and no backup has a missing key"
	return err
}

// isFound reports whether the search ends with this source. It also does if keys of it have been restored, so
// that a second run does not go on to older states.
func (s *search) isFound() bool { return s.wanted > 0 || s.returned > 0 }

// compareBackup returns the path of the fetched snapshot.
func (s *search) compareBackup(ctx context.Context, name string, revision int64) (string, error) {
	l := s.look
	l.Cluster.ID = s.live.Cluster.ID
	path, b, notes, err := backup.FetchSnapshot(ctx, l, name)
	if err != nil {
		return "", err
	}
	if b.Name != name && len(backup.OfCluster([]backup.Backup{b}, l.Cluster.ID)) == 0 {
		return "", fmt.Errorf("%s. To use this backup, set from to its name", strings.Join(notes, "; "))
	}
	s.Source = source{Name: b.Name, Title: fmt.Sprintf("backup %s, taken %s", b.Name, b.Taken.UTC().Format(time.RFC3339)), Notes: notes}
	return path, s.compareSnapshot(ctx, keyset.Request{Snapshot: path, Checked: true, Revision: revision})
}

// compareSnapshot takes the revision in q, or the last. If that has nothing to restore, the snapshot may be from
// after the accident, and its history is used. A backup stands for its time, so there the deletion must also
// have taken more keys than are left.
func (s *search) compareSnapshot(ctx context.Context, q keyset.Request) error {
	s.look.Say("reading the keys of %s", s.Source.Title)
	q.Prefix, q.To = s.live.prefix, s.file+".source.keys"
	defer os.Remove(q.To)
	var found keyset.Answer
	if err := onhost.Here(ctx, "snapshot-keys", q, &found); err != nil {
		return err
	}
	s.Source.Revision, s.Source.Deletions, s.Source.Sum = found.Revision, found.Deletions, found.Sum
	if err := s.compare(ctx, keyset.Read[keyset.Key](q.To)); err != nil || q.Revision != 0 || s.isFound() {
		return err
	}
	d := keyset.ChooseDeletion(found.Deletions)
	if lost := d.Keys - d.Back; lost == 0 || ((q.Checked || s.overwrite) && lost <= found.Keys) {
		return nil
	}
	q.Revision = d.First - 1
	s.Source.Why = fmt.Sprintf("the state before the largest deletion in it, since its last revision, %d, has no missing key", found.Revision)
	return s.compareSnapshot(ctx, q)
}

func (s *search) compare(ctx context.Context, then iter.Seq2[keyset.Key, error]) (err error) {
	s.look.Say("comparing with %s", s.Source)
	if err = keyset.Write(s.file, compareKeys(then, s.live.readKeys(ctx, 0), s.overwrite)); err == nil {
		s.tally, err = tallyEntries(keyset.Read[entry](s.file), s.live.prefix)
	}
	return err
}
