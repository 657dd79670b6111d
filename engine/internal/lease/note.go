package lease

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A run leaves a note on the hosts, so that other machines know of it. Each note is a file, which has the name of its
// run. A takeover is a second file, which the run that was taken over never writes. So a process that wakes up after
// it has lost the run lock cannot erase its own takeover. docs/reference/formats.md describes the format.

// noteVersion changes only if older releases must ignore a note. They skip fields that they do not know.
const noteVersion = 1

// Note is what the hosts know of a run. Its texts are safe to print, but only the IDs have a checked form: compare
// the names of hosts and playbooks with known ones before you use them in a command. Of a run without a note of its
// own, only RunID and TakenOverBy are known.
type Note struct {
	RunID    string    `json:"run"`
	User     string    `json:"user,omitempty"`
	Machine  string    `json:"machine,omitempty"`
	Playbook string    `json:"playbook,omitempty"`
	Started  time.Time `json:"started,omitzero"`

	ClusterID string              `json:"cluster_id,omitempty"` // before the run; "" if no member answered
	Voters    []string            `json:"voters,omitempty"`     // the hosts of the voters before the run, as far as its inventory has them
	Members   []string            `json:"members,omitempty"`    // the hosts that its variables name, or that its plan changes
	HostVars  map[string][]string `json:"host_vars,omitempty"`  // the hosts that each variable names, such as "failed"
	TrueVars  []string            `json:"true_vars,omitempty"`  // the variables that are true, such as "rejoin"
	Job       string              `json:"job,omitempty"`        // a digest of the playbook's name and the given values, without secrets

	HasHooks     bool `json:"has_hooks,omitempty"`      // so after tasks may be open
	HasSiteSteps bool `json:"has_site_steps,omitempty"` // its playbook is a file, or was changed by a site playbook

	Intent *Intent `json:"intent,omitempty"` // nil if the process that first wrote the note had no plan

	// Witness is the cluster as the run has left it; nil if a voter was missing then, unless the run has made that cluster.
	Witness *world.Witness `json:"witness,omitempty"`

	// End is "ok", "aborted", "rolled back", or "undone" for a run that can be resumed but has left no change. It is
	// "" if no host knows of an end.
	End string `json:"end,omitempty"`
	// Process counts the processes of the run, so that a resume outdates the end "undone".
	Process int `json:"process,omitempty"`

	TakenOverBy *history.Takeover `json:"taken_over_by,omitempty"`
}

// The values of Note.End, beside the states "ok" and "aborted" of a run.
const (
	RolledBack = "rolled back"
	Undone     = "undone"
)

// IsUnfinished reports whether the run has neither ended nor been taken over. Its process may still be working.
func (n Note) IsUnfinished() bool { return n.End == "" && n.TakenOverBy == nil }

// ListWitnesses returns those that the notes have.
func ListWitnesses(notes []Note) (all []world.Witness) {
	for _, n := range notes {
		if n.Witness != nil {
			all = append(all, *n.Witness)
		}
	}
	return all
}

// IsClosed reports whether the run has ended in such a way that it cannot be resumed.
func IsClosed(n Note) bool { return n.End != "" && n.End != Undone }

// noteFile is the content of one file: either the note of a run, or its takeover.
type noteFile struct {
	Version   int      `json:"v"`
	Cluster   string   `json:"cluster"`
	Addresses []string `json:"addresses,omitempty"` // HOST:PORT of the cluster's endpoints
	Note
	// Missed has the hosts that did not answer at the run's end, and may still have its unfinished note.
	Missed []string `json:"missed,omitempty"`
}

const takenSuffix = ".taken"

func (f noteFile) name() string {
	if f.TakenOverBy != nil {
		return f.RunID + takenSuffix
	}
	return f.RunID
}

func (f noteFile) encode() string {
	line, _ := json.Marshal(f) // it has only texts, numbers and valid times
	return string(line)
}

func newNoteFile(c engine.Cluster, n Note) noteFile {
	return noteFile{Version: noteVersion, Cluster: c.Name, Addresses: listAddresses(c), Note: n}.clean()
}

func listAddresses(c engine.Cluster) (addresses []string) {
	for _, endpoint := range c.Endpoints {
		if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
			addresses = append(addresses, u.Host)
		}
	}
	return addresses
}

// belongsTo reports whether the file is about c. Two inventories may name one cluster differently, or give one name
// to two clusters on the same hosts, which then have different ports or cluster IDs.
func (f noteFile) belongsTo(c engine.Cluster) bool {
	ours := listAddresses(c)
	if overlaps(f.Addresses, ours) {
		return true
	}
	port := func(address string) string { return address[strings.LastIndex(address, ":")+1:] }
	lacksAddresses := len(ours) == 0 || len(f.Addresses) == 0
	maySharePort := lacksAddresses || overlaps(lists.Map(f.Addresses, port), lists.Map(ours, port))
	hasOtherID := c.ID != "" && f.ClusterID != "" && c.ID != f.ClusterID
	return f.Cluster == cleanText(c.Name) && maySharePort && !hasOtherID
}

func overlaps(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

// noteFiles has files by their names.
type noteFiles map[string]noteFile

// parseNotes returns the valid files of the cluster c. All others are neither used nor removed.
func parseNotes(lines []string, c engine.Cluster) noteFiles {
	files := noteFiles{}
	for _, line := range lines {
		var f noteFile
		if json.Unmarshal([]byte(line), &f) == nil && f.isValid() && f.belongsTo(c) {
			files.add(f.clean())
		}
	}
	return files
}

func (f noteFile) isValid() bool {
	by := f.TakenOverBy
	isValidTakeover := by == nil || (engine.IsRunID(by.RunID) && by.RunID != f.RunID)
	return f.Version == noteVersion && engine.IsRunID(f.RunID) && isValidTakeover
}

const (
	maxText = 100 // characters
	maxList = 32  // elements
)

var clusterID = lazyregexp.New(`^[0-9a-f]{1,16}$`)

// clean limits the texts and lists, and removes what could control a terminal.
func (f noteFile) clean() noteFile {
	texts := []*string{&f.Cluster, &f.User, &f.Machine, &f.Playbook, &f.Job, &f.End}
	if f.TakenOverBy != nil {
		by := *f.TakenOverBy
		f.Note = Note{RunID: f.RunID, TakenOverBy: &by}
		texts = append(texts, &by.User, &by.Machine, &by.Playbook)
	}
	for _, text := range texts {
		*text = cleanText(*text)
	}
	for _, list := range []*[]string{&f.Addresses, &f.Voters, &f.Members, &f.TrueVars, &f.Missed} {
		*list = cleanList(*list)
	}
	if f.Intent != nil {
		f.Intent = f.Intent.clean()
	}
	if w := f.Witness; w != nil {
		f.Witness = &world.Witness{ClusterID: cleanText(w.ClusterID), MemberIDs: cleanList(w.MemberIDs), Index: w.Index, Time: w.Time, Name: "run " + f.RunID}
	}
	f.ClusterID = clusterID.FindString(f.ClusterID)
	vars := map[string][]string{}
	for _, name := range cleanList(slices.Sorted(maps.Keys(f.HostVars))) {
		vars[name] = cleanList(f.HostVars[name])
	}
	f.HostVars = vars
	return f
}

func cleanList(list []string) []string { return lists.Map(list[:min(len(list), maxList)], cleanText) }

func cleanText(text string) string {
	runes := lists.Filter([]rune(text), unicode.IsPrint)
	return string(runes[:min(len(runes), maxText)])
}

// add keeps f, unless a copy with later news is there.
func (files noteFiles) add(f noteFile) {
	if old, has := files[f.name()]; !has || f.outdates(old) {
		files[f.name()] = f
	}
}

// outdates compares two copies of a file. No clock decides whether a run has ended.
func (f noteFile) outdates(old noteFile) bool {
	switch {
	case f.TakenOverBy != nil: // the first takeover counts
		return f.TakenOverBy.RunID < old.TakenOverBy.RunID
	case IsClosed(f.Note) != IsClosed(old.Note):
		return IsClosed(f.Note)
	case f.Process != old.Process:
		return f.Process > old.Process
	case f.End != old.End:
		return old.End == ""
	}
	return f.Witness != nil && old.Witness == nil
}

// listNotes returns one note for each run, newest first.
func (files noteFiles) listNotes() (notes []Note) {
	for _, f := range files.sortNewestFirst() {
		_, hasOwnNote := files[f.RunID]
		if f.TakenOverBy != nil && hasOwnNote {
			continue
		}
		f.TakenOverBy = files[f.RunID+takenSuffix].TakenOverBy
		notes = append(notes, f.Note)
	}
	return notes
}

func (files noteFiles) sortNewestFirst() []noteFile {
	return slices.SortedFunc(maps.Values(files), func(a, b noteFile) int { return cmp.Compare(b.name(), a.name()) })
}

// A host keeps so many files of each kind for a cluster. Each kind has its own limit, so that any number of ordinary
// runs displaces neither an unfinished run nor a takeover.
const (
	keptNotes     = 20
	keptTakeovers = 100
)

// prune returns the files that the hosts keep. The note of the run own is always among them.
func (files noteFiles) prune(own string) noteFiles {
	kept := noteFiles{}
	counts := map[string]int{}
	for _, f := range files.sortNewestFirst() { // a takeover comes before the note of its run
		_, isTakenOver := files[f.RunID+takenSuffix]
		_, keepsTakeover := kept[f.RunID+takenSuffix]
		kind, most := "ended", keptNotes
		switch {
		case f.TakenOverBy != nil:
			kind, most = "takeover", keptTakeovers
		case isTakenOver && !keepsTakeover: // alone, the note would count as unfinished
			continue
		case isTakenOver:
			kind = "taken over"
		case f.End == "":
			kind = "unfinished"
		case len(f.Missed) > 0:
			kind = "ended without some hosts"
		}
		counts[kind]++
		if counts[kind] <= most || f.name() == own {
			kept[f.name()] = f
		}
	}
	return kept
}

// FindTakeover returns the takeover of a run; nil if none is known. The hosts keep only the takeovers of the newest
// runs. If that list is full, an older run without a note counts as taken over by an unknown run, with an empty RunID.
func FindTakeover(notes []Note, runID string) *history.Takeover {
	later := 0
	for _, n := range notes {
		if n.RunID == runID {
			return n.TakenOverBy
		}
		if n.TakenOverBy != nil && n.RunID > runID {
			later++
		}
	}
	if later >= keptTakeovers {
		return &history.Takeover{}
	}
	return nil
}
