package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Resuming is safe because each write holds only while its key is as the comparison saw it. A file counts the keys
// that are done, so those are not written again even if a client has deleted them since. Only the request that
// was under way is repeated.

func restoreType() *engine.Type {
	return engine.Define(engine.Spec[restoreArgs, restoreState, progress]{
		Name: "etcd_keys_restore",
		Doc: "Writes the keys that etcd_keys_compare has found, while the cluster serves. " +
			"A key is written only if it is still as the comparison saw it, and none is deleted. The plan checks the quota, " +
			"and the run stops before it would raise the alarm NOSPACE. The names of the written keys are recorded in the run's directory. " +
			"The plan also tests the user's permissions and etcd's request size limit with transactions whose condition is never true.",
		Example: `task "etcd_keys_compare" "flags" {
  prefix = "/flags/"
  from   = "latest"
}

task "etcd_keys_restore" "back" {
  comparison = task.flags.comparison
}`,
		Effect: engine.Change, Where: engine.Controller, KeepsMembers: true, Retryable: true, Timeout: 2 * time.Hour,
		Usual: engine.Usual{Seconds: 1, Unsure: true}, // it grows with the number of keys
		EffectOf: func(a restoreArgs) engine.Effect {
			if a.Overwrite {
				return engine.Destroy
			}
			return engine.Change
		},
		Report:  func(restoreArgs, restoreState) progress { return progress{} }, // it is never a read
		Observe: observeRestore, Plan: planRestore, Guard: guardRestore, Precheck: precheckRestore,
		Apply: applyRestore, Settle: settleRestore, Verify: verifyRestore,
	})
}

type restoreArgs struct {
	Comparison string `play:"comparison,required,filename,nosecret" doc:"The result comparison of etcd_keys_compare."`
	Overwrite  bool   `play:"overwrite" doc:"Allows a comparison that overwrites keys. Ask the operator to type the comparison's answer first." default:"false"`

	AllowOtherCluster     bool `play:"allow_other_cluster" doc:"Allows a comparison with the warning other_cluster. Ask the operator to confirm it first." default:"false"`
	AllowUnusedEncryption bool `play:"allow_unused_encryption" doc:"Allows a comparison with the warning unused_encryption. Ask the operator to confirm it first." default:"false"`
	AllowHashMismatch     bool `play:"allow_hash_mismatch" doc:"Allows a comparison with the warning hash_mismatch. Ask the operator to confirm it first." default:"false"`
}

// progress counts the wanted entries that are done, from the first.
type progress struct {
	Restored int `play:"restored" doc:"The number of keys that were set to the source's value."`
	Newer    int `play:"newer" doc:"The number of keys that were skipped, because a client changed them after the comparison."`

	Record string `play:"record" json:"-" doc:"The file in the run's directory that names the keys that were written; empty if none was."`
	Undo   string `play:"undo" json:"-" doc:"How to undo the writes; empty if no key was written."`
}

// addRecord returns the results of a run that has ended.
func (p progress) addRecord(l engine.Look, a restoreArgs) progress {
	c, _ := a.readChoice(l) // observeRestore has read it
	if p.Undo = adviseUndo(l, compareArgs{Prefix: c.Prefix, Exact: c.Exact}.pattern()); p.Undo != "" {
		p.Record = locateRecord(l)
	}
	return p
}

// progressFormat has a fixed length, so that one write replaces the file's content.
const progressFormat = "%19d %19d\n"

// restoreState is what is left to do.
type restoreState struct {
	Done      progress              `json:"done"`
	Missing   int                   `json:"missing"`
	Differing int                   `json:"differing"`
	Bytes     int64                 `json:"bytes"` // that they take in a database
	Large     int64                 `json:"-"`     // those of them that need adjacent pages
	Request   int64                 `json:"-"`     // the most that etcd counts against the quota for one transaction
	Members   []examine.MemberSpace `json:"-"`
	Alarms    []string              `json:"-"`
}

// readLeft returns what is done, and the entries that are left.
func (a restoreArgs) readLeft(l engine.Look) (done progress, left iter.Seq2[entry, error]) {
	text, _ := os.ReadFile(locateFile(l, a.Comparison+".done")) // without it, all requests are repeated
	_, _ = fmt.Sscan(string(text), &done.Restored, &done.Newer)
	return done, keyset.Stream(func(yield func(entry) bool) error {
		skip := done.Restored + done.Newer
		for e, err := range readFile[entry](l, a.Comparison) {
			switch {
			case errors.Is(err, fs.ErrNotExist):
				return explainAbsence(err)
			case err != nil:
				return err
			case !e.Wanted:
			case e.State == differing && !a.Overwrite:
				return errors.New("the comparison overwrites keys, so this task needs overwrite = true too")
			case skip > 0:
				skip--
			case !yield(e):
				return nil
			}
		}
		return nil
	})
}

func explainAbsence(err error) error {
	return fmt.Errorf("the values of this comparison are not on this machine (%w). Abort the run, and start a new one", err)
}

func (a restoreArgs) readChoice(l engine.Look) (comparison, error) {
	job, _, _ := strings.Cut(a.Comparison, ".")
	return readChoice(l, job)
}

// checkWarnings refuses a comparison with a warning that the arguments do not allow.
func (a restoreArgs) checkWarnings(l engine.Look) error {
	c, err := a.readChoice(l)
	switch {
	case err != nil:
		return explainAbsence(err)
	case c.OtherCluster != "" && !a.AllowOtherCluster:
		return errors.New(c.OtherCluster + " To write its keys, this task needs allow_other_cluster = true")
	case c.UnusedEncryption != "" && !a.AllowUnusedEncryption:
		return errors.New(c.UnusedEncryption + " Then this task needs allow_unused_encryption = true")
	case c.HashMismatch != "" && !a.AllowHashMismatch:
		return errors.New(c.HashMismatch + " To write them, this task needs allow_hash_mismatch = true")
	}
	return nil
}

func observeRestore(ctx context.Context, l engine.Look, a restoreArgs) (restoreState, error) {
	if err := a.checkWarnings(l); err != nil {
		return restoreState{}, err
	}
	done, left := a.readLeft(l)
	s := restoreState{Done: done.addRecord(l, a)}
	err := sendBatches(left, func(batch []entry) error {
		var request int64
		for _, e := range batch {
			request += int64(measureRequest(e)) + putOverhead
			s.Bytes += estimateSpace(e)
			if isLarge(e) {
				s.Large += estimateSpace(e)
			}
			if e.State == missing {
				s.Missing++
			} else {
				s.Differing++
			}
		}
		s.Request = max(s.Request, request)
		return nil
	})
	if err != nil || s.Bytes == 0 {
		return s, err
	}
	session, err := examine.OpenSession(ctx, l)
	if err != nil {
		return s, err
	}
	s.Members = session.ReadSpace(ctx)
	s.Alarms = lists.Map(session.Cluster.Alarms, func(a world.Alarm) string { return a.Kind })
	return s, nil
}

func planRestore(p engine.Planning, _ restoreArgs, s restoreState) (engine.Planned, progress) {
	planned := engine.Planned{Needed: true, Summary: "the keys are known during the run", Unknown: []string{"restored", "newer", "record", "undo"}, Action: engine.Action{Do: "restore", Whom: "keys"}}
	if !p.Observed {
		return planned, progress{}
	}
	if s.Missing+s.Differing == 0 {
		return engine.Planned{Summary: "no key to write"}, s.Done
	}
	planned.Summary, planned.Action.Whom = describeWrites(s.Missing, s.Differing), prose.Count(s.Missing+s.Differing, "key")
	planned.Details = []engine.Detail{{Name: "space", Value: describeSpace(s)}}
	return planned, progress{}
}

func describeWrites(missing, differing int) string {
	var parts []string
	if missing > 0 {
		parts = append(parts, "put back "+prose.Count(missing, "key"))
	}
	if differing > 0 {
		parts = append(parts, "overwrite "+prose.Count(differing, "key"))
	}
	return strings.Join(parts, " and ")
}

func applyRestore(ctx context.Context, h engine.Hands, a restoreArgs, s restoreState) (progress, error) {
	done, left := a.readLeft(h.Look)
	session, err := examine.OpenSession(ctx, h.Look)
	if err != nil {
		return done, engine.Definite(err)
	}
	f, err := os.OpenFile(locateFile(h.Look, a.Comparison+".done"), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return done, engine.Definite(err)
	}
	defer f.Close()
	record, err := openRecord(h.Look)
	if err != nil {
		return done, engine.Definite(err)
	}
	defer record.Close()
	if err := writeUndoScript(h.Look); err != nil {
		return done, engine.Definite(err)
	}
	total, bytes := done.Restored+done.Newer+s.Missing+s.Differing, int64(0)
	space := spaceWatch{look: h.Look}
	_, space.room = findRoom(session.ReadSpace(ctx))
	space.room /= 2 // the sizes may lack the last writes of clients
	err = sendBatches(left, func(batch []entry) error {
		select {
		case <-h.Stop:
			return runs.ErrInterrupted
		default:
		}
		if err := space.reserve(ctx, batch); err != nil {
			return err
		}
		restored, err := writeBatch(ctx, session, batch)
		if err != nil {
			return err
		}
		if err := appendRecord(record, restored); err != nil {
			return err
		}
		for _, e := range batch {
			bytes += estimateSpace(e)
		}
		h.Progress(bytes, s.Bytes)
		done.Restored, done.Newer = done.Restored+len(restored), done.Newer+len(batch)-len(restored)
		_, err = f.WriteAt(fmt.Appendf(nil, progressFormat, done.Restored, done.Newer), 0)
		return err
	})
	if err != nil {
		return done, fmt.Errorf("after %d of %s: %w", done.Restored+done.Newer, prose.Count(total, "key"), err)
	}
	return done.addRecord(h.Look, a), record.Sync()
}

func settleRestore(_ context.Context, l engine.Look, a restoreArgs, s restoreState) (engine.Settlement, progress, error) {
	done, _ := a.readLeft(l)
	total := s.Done.Restored + s.Done.Newer + s.Missing + s.Differing
	return plans.Settlement(done.Restored+done.Newer >= total, true), done.addRecord(l, a), nil
}

// verifyRestore checks that etcd has answered for each key. It does not read them: clients may have changed them again.
func verifyRestore(_ context.Context, l engine.Look, a restoreArgs, _ progress) error {
	_, left := a.readLeft(l)
	for e, err := range left {
		return cmp.Or(err, fmt.Errorf("%s was not written", keyset.Show(e.Name)))
	}
	return nil
}
