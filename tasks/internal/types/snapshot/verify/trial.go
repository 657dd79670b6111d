package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdbinary"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Trial test-restores a snapshot and runs a real etcd with it.
func Trial() *engine.Type {
	return engine.Define(engine.Spec[trialArgs, trialState, trialResults]{
		Name: "etcd_snapshot_trial",
		Doc: "Verifies a snapshot with a test restore, before anything depends on it. It restores the snapshot into a temporary directory, starts a real etcd " +
			"there, which only this account can reach, reads revision, number of keys and HashKV, and removes the directory. " +
			"The cluster is not affected. The result is written to PATH.trial.json next to the snapshot. " +
			"On a machine with a member, the test restore runs with a lower priority, and is the first process that the kernel kills for memory.",
		Effect: engine.Change, Where: engine.Either, Independent: true, Timeout: progress.DataTimeout,
		Usual: engine.Usual{Seconds: 0.75, PerGiB: 10},
		Check: checkTrial, Observe: observeTrial, Plan: plans.Preparing("test-restore the snapshot", planTrial), Guard: guardTrial, Apply: applyTrial,
		Settle: settleTrial, Staged: listScratch, Verify: verifyTrial, Advance: advanceTrial,
	})
}

type trialArgs struct {
	Path          string  `play:"path,required,abspath,nosecret" doc:"The path of the snapshot."`
	Etcd          *string `play:"etcd,abspath,nosecret" doc:"The etcd binary to test with." default:"the etcd in the search path if it is new enough, else the one built into etcdplay"`
	Scratch       *string `play:"scratch,abspath,nosecret" doc:"The temporary directory to restore into, which is removed afterwards. It must not exist." default:"one next to the snapshot"`
	ServerVersion *string `play:"server_version,nosecret" doc:"The version of etcd that will use the snapshot, such as 3.6. A snapshot from a later minor version is refused." default:"any"`
	SkipHashCheck bool    `play:"skip_hash_check" doc:"Accept a file without a checksum, such as the db of a data directory." default:"false"`
	Optional      bool    `play:"optional" doc:"On a machine with a member, warn and leave the snapshot unverified if the memory does not suffice for both. The same holds for the resume of a backup whose snapshot this machine cannot decrypt. Never set it for a snapshot that is about to be restored." default:"false"`
}

type trialResults struct {
	Path        string `play:"path" doc:"The path of the snapshot."`
	Revision    int64  `play:"revision" doc:"The revision of the etcd that ran with the snapshot."`
	TotalKeys   int64  `play:"total_keys" doc:"The number of its keys."`
	HashKV      string `play:"hash_kv" doc:"Its HashKV at that revision, hex. Every member restored from the snapshot has the same, unless the revision is raised."`
	EtcdVersion string `play:"etcd_version" doc:"The version of the etcd that ran with the snapshot."`
	Warning     string `play:"warning" doc:"With optional: why the snapshot was not verified, and what to do. The other results but path are then empty or zero. Empty if it was verified."`
}

const (
	trialVerb       = "snapshot-trial"
	supervisingVerb = "snapshot-trial-supervised" // for a machine with a member

	// codeMemory is the code of the error of a test restore that has lacked memory.
	codeMemory = "memory"
)

// trialRequest is the request of both verbs.
type trialRequest struct {
	Snapshot      string `json:"snapshot"`
	Run           string `json:"run"`
	Scratch       string `json:"scratch"`
	Own           bool   `json:"own"`  // etcdplay has chosen the scratch directory's name, so an old one may be removed
	Etcd          string `json:"etcd"` // the program; "" for installedEtcd, else this program
	Unhashed      bool   `json:"unhashed"`
	ServerVersion string `json:"server_version"`
	Members       int    `json:"members,omitempty"` // how many run on the machine
	Optional      bool   `json:"optional,omitempty"`

	Workplace owner.Workplace   `json:"workplace,omitzero"`
	Checked   *dbcheck.Contents `json:"checked,omitempty"` // of a snapshot that is known to be intact
}

// trialData is the data directory of the test, in the scratch directory.
const trialData = "data"

type trialState struct {
	Snapshot pathstate.State   `json:"snapshot"`
	Scratch  pathstate.State   `json:"scratch"`
	Record   *snaprecord.Trial `json:"record"` // written by this run, for the current snapshot
	// IsEncrypted says that an optional test has only the encrypted copies of an interrupted backup.
	IsEncrypted bool `json:"encrypted,omitempty"`
}

func (a trialArgs) scratchDir(run string) string {
	return plans.ValueOr(a.Scratch, a.Path+".etcdplay."+run+".trial")
}

func reportTrial(r snaprecord.Trial) trialResults {
	return trialResults{Path: r.Snapshot, Revision: r.Revision, TotalKeys: r.TotalKeys, HashKV: r.HashKV, EtcdVersion: r.Etcd}
}

func (s trialState) results(a trialArgs) trialResults {
	if s.Record == nil {
		return trialResults{Path: a.Path}
	}
	return reportTrial(*s.Record)
}

func checkTrial(a trialArgs) error {
	if a.Scratch != nil && path.Dir(*a.Scratch) == "/" {
		return &engine.ArgError{Arg: "scratch", Text: fmt.Sprintf("%q is directly below the root directory. Use a path further down.", *a.Scratch)}
	}
	return snapfile.CheckVersion(a.ServerVersion)
}

func observeTrial(ctx context.Context, l engine.Look, a trialArgs) (s trialState, err error) {
	if s.Snapshot, err = snapfile.Stat(ctx, l, a.Path); err != nil {
		return s, err
	}
	if s.Scratch, err = snapfile.Stat(ctx, l, a.scratchDir(l.RunID)); err != nil {
		return s, err
	}
	if a.Optional && !s.Snapshot.Exists {
		mark, err := snapfile.Stat(ctx, l, snaprecord.PackedMark(a.Path))
		if err != nil {
			return s, err
		}
		s.IsEncrypted = mark.Exists
	}
	beside, err := snapfile.Stat(ctx, l, snaprecord.TrialPath(a.Path))
	if err != nil || !beside.Exists || !beside.Mode.IsRegular() {
		return s, err
	}
	b, err := snapfile.Read(ctx, l, snaprecord.TrialPath(a.Path))
	if err != nil {
		return s, err
	}
	var r snaprecord.Trial
	isReadable := json.Unmarshal(b, &r) == nil && r.Format == snaprecord.Format
	hasSameSize := r.Size == s.Snapshot.Size || s.IsEncrypted
	if isReadable && r.Run == l.RunID && r.Snapshot == a.Path && hasSameSize {
		s.Record = &r
	}
	return s, nil
}

func planTrial(p engine.Planning, a trialArgs, s trialState) (engine.Planned, trialResults) {
	if p.Observed && s.Record != nil {
		return engine.Planned{Summary: fmt.Sprintf("%q: already verified", a.Path)}, s.results(a)
	}
	planned := engine.Planned{
		Needed: true, Summary: plans.ShowArg(p, "path", a.Path) + ": test-restore in a temporary directory",
		Unknown: []string{"revision", "total_keys", "hash_kv", "etcd_version"},
	}
	if a.Optional || p.Unknown["optional"] {
		planned.Unknown = append(planned.Unknown, "warning")
	}
	if p.Unknown["path"] {
		planned.Unknown = append(planned.Unknown, "path")
	}
	return planned, trialResults{Path: a.Path}
}

func guardTrial(_ string, a trialArgs, s trialState, _ *world.World) (v world.Verdict) {
	if !s.Snapshot.Looked || s.Record != nil || s.IsEncrypted {
		return v
	}
	v.Checks = append(v.Checks, plans.Check("snapshot-is-file", s.Snapshot.Exists && s.Snapshot.Mode.IsRegular(),
		"correct the path", "%q %s", a.Path, s.Snapshot.Describe()))
	if a.Scratch != nil {
		v.Checks = append(v.Checks, plans.Check("scratch-is-free", !s.Scratch.Exists,
			"choose another name, since scratch is removed afterwards", "%q %s", *a.Scratch, s.Scratch.Describe()))
	}
	return v
}

func applyTrial(ctx context.Context, h engine.Hands, a trialArgs, s trialState) (trialResults, error) {
	if s.Record != nil {
		return s.results(a), nil
	}
	if s.IsEncrypted {
		return reportUnverified(h, a, "The snapshot was encrypted when the run stopped, and identity_files has no key for it. Take a new backup."), nil
	}
	if err := checkTrialBinary(ctx, h, a.Etcd); err != nil {
		return trialResults{}, engine.Definite(err)
	}
	q := trialRequest{
		Snapshot: a.Path, Run: h.RunID, Scratch: a.scratchDir(h.RunID), Own: a.Scratch == nil, Etcd: plans.ValueOr(a.Etcd, ""),
		Unhashed: a.SkipHashCheck, ServerVersion: plans.ValueOr(a.ServerVersion, ""), Optional: a.Optional,
	}
	if s.Snapshot.Size >= memo.Large {
		q.Checked = snapfile.FindChecked(ctx, h.Look, a.Path, a.SkipHashCheck)
	}
	progress.Allow(h.Look, 4*s.Snapshot.Size) // it is checked, copied, loaded by etcd, and hashed
	defer snapfile.RepeatStatus(ctx, h.Look, "testing %s", a.Path)()
	defer snapfile.WatchGrowth(ctx, h.Look, path.Join(q.Scratch, trialData, rawformat.DatabaseFile), s.Snapshot.Size)()
	r, err := sendTrial(ctx, h, q)
	if answer, ok := errors.AsType[*onhost.Error](err); ok && answer.Code == codeMemory {
		return reportNoMemory(h, a, answer.Text)
	}
	return reportTrial(r), snapfile.DefiniteIfAnswered(snapfile.AsDamaged(a.Path, err))
}

// sendTrial makes the test restore on the task's host, or on this machine.
func sendTrial(ctx context.Context, h engine.Hands, q trialRequest) (r snaprecord.Trial, err error) {
	if h.Host == nil {
		q.Members = countMembersHere(ctx, h.Look)
		err = onhost.Here(ctx, q.chooseVerb(), q, &r)
		return r, err
	}
	t, err := onhost.Find(ctx, h.Host)
	if err != nil {
		return r, engine.Definite(err)
	}
	if err := t.Provide(ctx, h.Host, h.Progress); err != nil {
		return r, engine.Definite(err)
	}
	if q.Own {
		q.Workplace = snapfile.FindWorkplace(h.Cluster, q.Snapshot)
	}
	q.Members = countMembersOn(ctx, h.Look, t.Host, t.Here)
	err = t.Do(ctx, h.Host, h.Progress, q.chooseVerb(), q, &r)
	return r, err
}

func (q trialRequest) chooseVerb() string {
	if q.Members > 0 {
		return supervisingVerb
	}
	return trialVerb
}

// reportNoMemory warns of an optional test restore that has lacked memory, and fails any other.
func reportNoMemory(h engine.Hands, a trialArgs, why string) (trialResults, error) {
	machine := "this machine"
	if h.Host != nil {
		machine = h.Host.Name()
	}
	why = "The test restore has to share " + machine + " with a member, and " + why + ". Free or add memory there"
	if !a.Optional {
		return trialResults{}, engine.Definite(fmt.Errorf("%s was not verified. %s, then resume the run", a.Path, why))
	}
	return reportUnverified(h, a, why+", or take backups on a machine without a member."), nil
}

func reportUnverified(h engine.Hands, a trialArgs, warning string) trialResults {
	h.Warn("The snapshot is not verified", warning)
	return trialResults{Path: a.Path, Warning: warning}
}

// listScratch returns the directory of a test restore that was killed. One that the task names may be another run's by now.
func listScratch(_ context.Context, l engine.Look, a trialArgs, _ trialState) ([]engine.StagedCopy, error) {
	if !strings.Contains(a.scratchDir(l.RunID), l.RunID) {
		return nil, nil
	}
	return []engine.StagedCopy{{Path: a.scratchDir(l.RunID)}}, nil
}

// checkTrialBinary refuses a launcher in place of the etcd that a task names, if it names one.
func checkTrialBinary(ctx context.Context, h engine.Hands, program *string) (err error) {
	if program == nil {
		return nil
	}
	var isLauncher bool
	if h.Host == nil {
		isLauncher = etcdbinary.IsScript(*program)
	} else if isLauncher, err = etcdbinary.IsLauncher(ctx, h.Host, *program); err != nil {
		return err
	}
	if isLauncher {
		return fmt.Errorf("%s is a script or a launcher, which could start a real member; name etcd's binary, or leave etcd out", *program)
	}
	return nil
}

func settleTrial(ctx context.Context, l engine.Look, a trialArgs, _ trialState) (engine.Settlement, trialResults, error) {
	s, err := observeTrial(ctx, l, a)
	switch {
	case err != nil:
		return "", trialResults{}, err
	case s.Record != nil:
		return engine.Done, s.results(a), nil
	}
	return engine.NotDone, trialResults{}, nil // an interrupted test has no result
}

func verifyTrial(ctx context.Context, l engine.Look, a trialArgs, r trialResults) error {
	s, err := observeTrial(ctx, l, a)
	switch {
	case err != nil:
		return err
	case r.Warning == "" && (s.Record == nil || s.results(a) != r):
		return fmt.Errorf("%s does not have the result of this test", snaprecord.TrialPath(a.Path))
	case s.Scratch.Exists:
		return fmt.Errorf("%s still exists", a.scratchDir(l.RunID))
	}
	return nil
}

func advanceTrial(host, _ string, a trialArgs, _ trialResults, w *world.World) {
	if host != "" {
		w.Host(host).Write(snaprecord.TrialPath(a.Path), nil)
	}
}
