package keys

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

func compareType() *engine.Type {
	return engine.Define(engine.Spec[compareArgs, comparison, compareResults]{
		Name: "etcd_keys_compare",
		Doc: "Reads the keys below a prefix from the cluster's history, a backup, a snapshot or a data directory, and compares the cluster with them. " +
			"It does so once for the same arguments: the run uses what its plan has shown. The values to restore are kept in etcdplay's " +
			"state directory, with mode 0600, until the command ends. An open run keeps them for a resume, encrypted if the backups are and this machine " +
			"has their key. They are neither shown nor recorded.",
		Effect: engine.Read, Where: engine.Controller, Timeout: 2 * time.Hour,
		Usual: engine.Usual{Seconds: 0.1}, Purpose: engine.FetchesBackup,
		Check: checkCompare, Observe: observeCompare, Report: reportCompare, Plan: planCompare,
	})
}

type compareArgs struct {
	Prefix    string `play:"prefix,required,nosecret" doc:"The key prefix, in which * stands for any bytes; empty for all keys. A prefix in double quotes has no wildcards, and may use Go escapes for arbitrary bytes, as a plan shows them."`
	Exact     bool   `play:"exact" doc:"Whether prefix is the whole name of one key, or several names, each in double quotes, with a space between them." default:"false"`
	From      string `play:"from,nosecret" doc:"A source, as for etcdplay keys: a revision of the cluster, deletion@REVISION, deletions, a backup as etcd_backup_fetch names it, the absolute path of a snapshot or a data directory, or HOST:/PATH. The last three may end with @REVISION." default:"the only deletion or backup that has missing keys; if there are several, the task fails and lists them"`
	At        string `play:"at,nosecret" doc:"A moment of a continuous backup, instead of from: latest, a revision or a time, as etcd_backup_fetch takes it." default:"none"`
	Overwrite bool   `play:"overwrite" doc:"Whether the keys that differ are to be restored too." default:"false"`
}

type compareResults struct {
	Comparison string `play:"comparison" doc:"The ID of the comparison, for etcd_keys_restore. It differs if other keys would be written."`
	Source     string `play:"source" doc:"The source, in words."`
	Revision   int64  `play:"revision" doc:"The revision of the source."`
	Missing    int    `play:"missing" doc:"The number of keys that only the source has."`
	Differing  int    `play:"differing" doc:"The number of keys that have a different value now."`
	Same       int    `play:"same" doc:"The number of keys that have the same value."`
	New        int    `play:"new" doc:"The number of keys that only the cluster has."`
	Leased     int    `play:"leased" doc:"The number of keys that are left out because of a lease."`
	Summary    string `play:"summary" doc:"What a restore would do, in words."`
	Answer     string `play:"answer" doc:"The confirmation that the operator must type before the restore, such as: overwrite 3 keys. Empty if no key would be overwritten."`

	OtherCluster     string `play:"other_cluster" doc:"A warning if the keys to write are from another cluster; else empty."`
	UnusedEncryption string `play:"unused_encryption" doc:"A warning if Kubernetes has encrypted values to write with a key that no current value of their resource has; else empty."`
	HashMismatch     string `play:"hash_mismatch" doc:"A warning if the keys to write are from a recorded moment that does not have the recorded HashKV; else empty."`
}

// comparison is what a plan has found. Its entries are in the run's file with the name ID.
type comparison struct {
	ID        string
	ClusterID string
	Prefix    string // the argument
	Exact     bool   // the argument
	Source    source
	// The warnings that need a typed confirmation; see compareResults.
	OtherCluster, UnusedEncryption, HashMismatch string
	tally
}

func checkCompare(a compareArgs) error {
	if a.pattern().IsExact() && len(a.pattern().Prefix()) == 0 {
		return &engine.ArgError{Arg: "prefix", Text: "With exact = true, give the name of a key. etcd has no key with an empty name."}
	}
	arg := "from"
	if a.At != "" {
		arg = "at"
	}
	if a.At != "" && a.From != "" {
		return &engine.ArgError{Arg: arg, Text: "Give either from or at, not both."}
	}
	if _, err := keysource.Parse(a.spellSource()); err != nil {
		return &engine.ArgError{Arg: arg, Text: err.Error() + "."}
	}
	return nil
}

func (a compareArgs) pattern() keyset.Pattern { return keyset.Parse(a.Prefix, a.Exact) }

// spellSource returns what from or at names, as a source.
func (a compareArgs) spellSource() string {
	if a.At != "" {
		return keysource.SpellMoment(a.At)
	}
	return a.From
}

// makeJob returns the beginning of the names of the files for these arguments; see locateFile.
func (a compareArgs) makeJob(l engine.Look) string {
	parts := []string{l.Cluster.Name, a.Prefix, a.From, fmt.Sprint(a.Overwrite)}
	if a.Exact {
		parts = append(parts, "exact")
	}
	return makeID(parts...)
}

func observeCompare(ctx context.Context, l engine.Look, a compareArgs) (comparison, error) {
	a.From = a.spellSource()
	job, pattern := a.makeJob(l), a.pattern()
	if c, err := readComparison(l, job, pattern); err == nil { // else it is made anew, and the engine refuses an ID that is not the plan's
		return c, nil
	}
	unfinished, err := fetchdir.Claim(l, "."+job+".new")
	if err != nil {
		return comparison{}, err
	}
	s := search{look: l, args: a, opener: &keysource.Opener{Look: l, Pattern: pattern}, file: unfinished}
	defer s.opener.Close()
	defer os.Remove(s.file) // it is there only after an error
	if err := s.run(ctx); err != nil {
		return comparison{}, err
	}
	s.ID, s.ClusterID = job+"."+makeID(s.Source.String(), s.Source.Sum, string(s.digest)), s.live.Cluster.ID
	s.Prefix, s.Exact = a.Prefix, a.Exact
	if err := fetchdir.Keep(l.Cluster, s.file, locateFile(l, s.ID)); err != nil {
		return comparison{}, err
	}
	if err := keyset.Write(s.file, func(yield func(comparison, error) bool) { yield(s.comparison, nil) }); err != nil {
		return comparison{}, err
	}
	return s.comparison, fetchdir.Keep(l.Cluster, s.file, locateFile(l, job))
}

func (s *search) run(ctx context.Context) error {
	name, err := keysource.Parse(s.args.From)
	if err != nil {
		return err
	}
	if s.live, err = s.opener.Cluster(ctx); err != nil {
		return err
	}
	if s.args.From == "" {
		err = s.compareUnnamed(ctx)
	} else if err = s.compareNamed(ctx, name); err == nil && len(s.names) == 0 {
		err = fmt.Errorf("no key matches %s, now or in %s. Check the prefix: %s shows the prefixes of that source",
			s.live.Pattern, s.Source, advice.Inline("keys", "top", "--from", s.args.From))
	}
	if err != nil {
		return err
	}
	if s.Source.Mismatch != "" && s.wanted > 0 {
		s.HashMismatch = "The values are not verified: " + s.Source.Mismatch + "."
	}
	s.UnusedEncryption, err = describeUnusedEncryption(ctx, s.live, s.kubernetes)
	return err
}

func makeID(parts ...string) string {
	return fmt.Sprintf("%.10x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

func reportCompare(a compareArgs, c comparison) compareResults {
	r := compareResults{
		Comparison: c.ID, Source: c.Source.String(), Revision: c.Source.Revision, Missing: len(c.names[missing]),
		Differing: len(c.names[differing]), Same: len(c.names[same]), New: len(c.names[added]), Leased: len(c.names[leased]),
		OtherCluster: c.OtherCluster, UnusedEncryption: c.UnusedEncryption, HashMismatch: c.HashMismatch,
	}
	where := a.pattern().Where()
	r.Summary = fmt.Sprintf("%s %s, from %s", describeWrites(r.Missing, c.wanted-r.Missing), where, r.Source)
	switch {
	case c.wanted > r.Missing:
		r.Answer = describeWrites(0, r.Differing)
		if !a.pattern().IsExact() {
			r.Summary += ". Keys to overwrite: " + strings.Join(shortenList(c.names[differing]), ", ")
		}
	case c.wanted == 0 && r.Leased > 0:
		r.Summary = fmt.Sprintf("no key without a lease is missing %s that is in %s", where, r.Source)
	case c.wanted == 0:
		r.Summary = fmt.Sprintf("no key is missing %s that is in %s", where, r.Source)
	}
	if c.Source.Outdated != "" {
		r.Summary += ". " + c.Source.Outdated
	}
	return r
}

// mostShown is how many prefixes and keys a plan names in short.
const mostShown = 10

const kubernetesWarning = "a controller may delete restored objects again: an object whose owner is gone or has a new UID, an object that was already being deleted, everything in a terminating namespace, a Pod whose node is gone, and the token of a deleted ServiceAccount. " +
	"So restore a namespace as a whole, with the prefix /registry/*/NAME/, and owners together with their dependents. " +
	"Restart kube-controller-manager first, because its garbage collector remembers deleted owners"

func planCompare(p engine.Planning, a compareArgs, c comparison) (engine.Planned, compareResults) {
	if !p.Observed {
		return engine.Planned{Summary: "the keys are compared with an earlier state"}, compareResults{}
	}
	planned := engine.Planned{Evidence: true, Lists: c.names}
	planned.Summary = describeStates(func(state string) int { return len(c.names[state]) }) + " " + a.pattern().Where()
	add := func(name string, values ...string) {
		for i, v := range shortenList(values) {
			if d := (engine.Detail{Name: name, Value: v}); v != "" {
				if len(values) > 1 { // --json has the details by name
					d.Name += fmt.Sprint(" ", i+1)
				}
				planned.Details = append(planned.Details, d)
			}
		}
	}
	add("source", c.Source.String())
	add("chosen", c.Source.Why)
	add("note", c.Source.Notes...)
	add("until the next compaction", c.describeCompaction(a))
	add("warning", slices.DeleteFunc([]string{c.OtherCluster, c.UnusedEncryption}, func(w string) bool { return w == "" })...)
	add("folder", describeFolders(c.folders)...)
	add("leased, left out", strings.Join(shortenList(c.names[leased]), ", "))
	if len(c.names[differing]) > 0 && !a.Overwrite {
		add("overwrite", "false, so the keys that differ stay as they are")
	}
	if len(c.kubernetes) > 0 {
		add("Kubernetes", kubernetesWarning)
	}
	return planned, reportCompare(a, c)
}

// describeCompaction says how to keep values that only the cluster's history has; "" for other sources.
func (c comparison) describeCompaction(a compareArgs) string {
	if c.Source.Name != "" || c.wanted == 0 {
		return ""
	}
	return "a plan does not keep these values. To restore them later, export them now: " +
		advice.Inline(a.pattern().Words("ls", "--from", c.Source.From, "--values", "--json")...)
}

func shortenList(all []string) []string {
	if len(all) <= mostShown {
		return all
	}
	return append(all[:mostShown:mostShown], fmt.Sprintf("and %d more", len(all)-mostShown))
}

func describeStates(count func(state string) int) string {
	var parts []string
	for _, state := range []string{missing, differing, same, added, leased} {
		if n := count(state); n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", state))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "no keys")
}

// describeFolders begins with the folders that have lost most.
func describeFolders(folders map[string]map[string]int) (lines []string) {
	for _, name := range slices.SortedFunc(maps.Keys(folders), func(a, b string) int {
		return cmp.Or(folders[b][missing]-folders[a][missing], folders[b][differing]-folders[a][differing], cmp.Compare(a, b))
	}) {
		lines = append(lines, describeStates(func(state string) int { return folders[name][state] })+" in "+keyset.Show([]byte(name)))
	}
	return lines
}
