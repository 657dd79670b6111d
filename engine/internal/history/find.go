package history

import (
	"bufio"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Runs lists the runs in the state folder, newest first. A run whose journal
// cannot be read is listed as RunUnreadable. A run that has ended comes without its tasks,
// inputs, outputs and exposure, which take most of the time to read: OpenRun has them.
func Runs(stateDir string) ([]*Record, error) {
	return RunsNamed(stateDir, "", math.MaxInt)
}

// RunsNamed is Runs for those whose IDs begin with prefix. It reads only the newest of them, no more
// than most; of the others it returns the ID and the folder.
func RunsNamed(stateDir, prefix string, most int) ([]*Record, error) {
	ids, err := runIDs(stateDir)
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return !strings.HasPrefix(id, prefix) })
	records := make([]*Record, len(ids))
	for i, id := range ids {
		records[i] = &Record{Identity: engine.Identity{ID: id}, Dir: Folder(stateDir, id)}
	}
	var readers sync.WaitGroup
	var next atomic.Int64
	for range runtime.GOMAXPROCS(0) {
		readers.Go(func() {
			for i := int(next.Add(1)) - 1; i < min(len(ids), most); i = int(next.Add(1)) - 1 {
				r, err := ReadBriefly(stateDir, ids[i])
				if err != nil {
					records[i].State, records[i].Failure = RunUnreadable, &RecordedFailure{Message: prose.OneLine(err.Error())}
					continue
				}
				records[i] = r
			}
		})
	}
	readers.Wait()
	return records, nil
}

// mostSearched is how many of the newest runs FindInterrupted reads.
const mostSearched = 20

// FindInterrupted returns the newest run on a cluster that was interrupted, if no run there has
// ended well since; nil if there is none. Its changes may be half done. Runs that change nothing
// that another one depends on do not count, however many there were since. Nor do runs that were taken over.
func FindInterrupted(stateDir, cluster string) *Record {
	return collectInterrupted(stateDir, func(name string) bool { return name == cluster })[cluster]
}

// FindAllInterrupted returns what FindInterrupted returns for each cluster, and reads the folder once. The
// map has a key for each cluster of the recent runs, so ListLeftHooks finds nothing for any other.
func FindAllInterrupted(stateDir string) map[string]*Record {
	return collectInterrupted(stateDir, func(string) bool { return true })
}

func collectInterrupted(stateDir string, wants func(cluster string) bool) map[string]*Record {
	ids, _ := runIDs(stateDir) // a folder that cannot be read shows no runs
	found, isDecided, searched := map[string]*Record{}, map[string]bool{}, 0
	for _, id := range ids {
		if searched == mostSearched {
			break
		}
		head, _ := readHead(Folder(stateDir, id))
		if head.Apart {
			continue
		}
		searched++
		if isDecided[head.Cluster] || !wants(head.Cluster) || head.Mirrored {
			continue
		}
		found[head.Cluster] = nil
		switch r, err := ReadBriefly(stateDir, id); {
		case err != nil, r.TakenOverBy != nil:
		case r.State == RunStopped, r.State == RunUnknown:
			found[head.Cluster], isDecided[head.Cluster] = r, true
		case r.State == RunOK:
			isDecided[head.Cluster] = true
		}
	}
	return found
}

// FindGoing returns the IDs of the runs that a process works on, newest first. It reads the
// newest ones only, since an older one is rarely resumed.
func FindGoing(stateDir string) ([]string, error) {
	ids, err := runIDs(stateDir)
	if err != nil {
		return nil, err
	}
	var going []string
	for _, id := range ids[:min(len(ids), mostSearched)] {
		dir := Folder(stateDir, id)
		if !journal.InUse(dir) {
			continue
		}
		if head, _ := readHead(dir); head.ID != "" { // else it is only just beginning
			going = append(going, id)
		}
	}
	return going, nil
}

// OpenRun reads one run: by its ID, by a unique beginning or end of it, or with "" the last one. The
// last one may be RunNotBegun: an older run must not be mistaken for the one that was just
// killed. The error wraps ErrInput if there is no such run, and ErrState if its journal
// cannot be read.
func OpenRun(stateDir, id string) (*Record, error) {
	if _, err := os.Lstat(Folder(stateDir, id)); err == nil && engine.IsRunID(id) {
		return readRun(stateDir, id)
	}
	ids, err := runIDs(stateDir)
	if err != nil {
		return nil, err
	}
	fits := MatchIDs(ids, id)
	switch {
	case len(fits) == 0 && id == "":
		return nil, outcome.Errorf(outcome.ErrInput, "there is no run yet")
	case len(fits) == 0:
		return nil, outcome.Errorf(outcome.ErrInput, "there is no run %s; etcdplay runs lists them", id)
	case len(fits) > 1 && id != "":
		return nil, outcome.Errorf(outcome.ErrInput, "several runs match %s: %s", id, strings.Join(fits, ", "))
	}
	return readRun(stateDir, fits[0])
}

// shortestEnd is the length of the random part of an ID. Less could be a slip of the hand.
const shortestEnd = 4

// MatchIDs returns those of the IDs that an operator may mean, in their order: the one that is given
// whole, or else all that begin or end with what is given.
func MatchIDs(ids []string, given string) []string {
	if slices.Contains(ids, given) {
		return []string{given}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return !strings.HasPrefix(id, given) && (len(given) < shortestEnd || !strings.HasSuffix(id, given))
	})
}

// runIDs returns the IDs of all runs, newest first. The process of such a run may have died
// before its first record.
func runIDs(stateDir string) ([]string, error) {
	ids, _, err := OrderedRuns(stateDir)
	return ids, err
}

// OrderedRuns returns the IDs of all runs, newest first, and the second in which the newest began,
// as IDs have it. That is the second in its ID, unless the run has a file BeganName: it then carries
// out a plan that was made before another run began.
func OrderedRuns(stateDir string) (ids []string, newest string, err error) {
	entries, err := os.ReadDir(filepath.Join(stateDir, "runs"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", engine.Tag(err, outcome.ErrState)
	}
	runs, err := os.Open(filepath.Join(stateDir, "runs"))
	if err != nil {
		return nil, "", engine.Tag(err, outcome.ErrState)
	}
	defer runs.Close() // read only
	seconds := make(map[string]string, len(entries))
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		id := e.Name()
		second, _, _ := strings.Cut(id, "-")
		// Few runs have the file. To ask for it takes a third of the time of trying to open it, and
		// each run begins with this, however many there were before.
		if unix.Faccessat(int(runs.Fd()), id+"/"+BeganName, unix.F_OK, 0) == nil {
			if began, err := os.ReadFile(filepath.Join(stateDir, "runs", id, BeganName)); err == nil {
				second = string(began)
			}
		}
		seconds[id] = second
		newest = max(newest, second)
	}
	ids = slices.Sorted(maps.Keys(seconds))
	slices.SortStableFunc(ids, func(a, b string) int {
		if order := strings.Compare(seconds[b], seconds[a]); order != 0 {
			return order
		}
		return whenMade(Folder(stateDir, b)).Compare(whenMade(Folder(stateDir, a)))
	})
	return ids, newest, nil
}

// whenMade returns when the run's folder was made: its reserve is written then, and never after.
func whenMade(dir string) time.Time {
	for _, path := range []string{filepath.Join(dir, "reserve"), dir} {
		if info, err := os.Lstat(path); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

func readRun(stateDir, id string) (*Record, error) { return readRunIn(stateDir, id, ReadLines) }

// ReadBriefly reads a run as Runs does.
func ReadBriefly(stateDir, id string) (*Record, error) {
	return readRunIn(stateDir, id, readLinesOfEnded)
}

func readRunIn(stateDir, id string, readLines func([]json.RawMessage) (*State, error)) (*Record, error) {
	dir := Folder(stateDir, id)
	payloads, err := journal.Read(dir)
	if err != nil {
		return nil, ExplainUnreadable(dir, id, err)
	}
	f, err := readLines(payloads)
	if err != nil {
		return nil, err
	}
	if f.Head.ID == "" {
		// Its process died before its first record, and so before it changed anything.
		return &Record{Identity: engine.Identity{ID: id}, Dir: dir, State: RunNotBegun}, nil
	}
	return f.newRecord(dir)
}

// readHead returns the first line of a journal, without the checks of journal.Read, and the size of
// the journal. The line is zero if it cannot be read.
func readHead(dir string) (head runLine, size int64) {
	f, err := os.Open(filepath.Join(dir, "journal"))
	if err != nil {
		return head, 0
	}
	defer f.Close() // read only
	if info, err := f.Stat(); err == nil {
		size = info.Size()
	}
	line, err := bufio.NewReader(f).ReadString('\n')
	if _, payload, ok := strings.Cut(line, "{"); err == nil && ok {
		if json.Unmarshal([]byte("{"+payload), &head) != nil {
			return runLine{}, 0
		}
	}
	return head, size
}
