// Package runs plans, carries out, resumes and records runs of a playbook. It knows in
// which order tasks are run, what is written to the journal before and after each change,
// and how an interrupted run continues. It does not know what any task type does: package
// engine has the contract with them.
//
// Begin reading with Run and runPhase.runTask for a run, with MakePlan for a plan, and with
// Resume and the comment in reconcile.go for what makes it safe to continue.
//
// Built with the tag faultinject, a run counts the points at which its process may die, and
// kills itself at the one that ETCDPLAY_KILL_AT names; fault_on.go lists them. No other
// build can do that.
package runs

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Run carries out p. plan is the one that was shown to the operator: if a value that was
// known in it has changed, the run stops before that task changes anything, unless
// opts.AcceptDrift is set. With a nil plan nothing is compared.
func Run(ctx context.Context, p *engine.Program, env Env, plan *Plan, opts RunOptions) Outcome {
	r := newRunner(p, env, opts.Stop, opts.Scrub)
	r.acceptDrift = opts.AcceptDrift
	if plan != nil {
		r.planned = map[string]*Entry{}
		for i := range plan.Entries {
			r.planned[plan.Entries[i].Address] = &plan.Entries[i]
		}
	}
	release, err := r.createRun(ctx, opts)
	defer release()
	if err != nil {
		return r.notBegun(err)
	}
	return r.run(ctx)
}

// createRun creates the run's folder and the first lines of its journal. The caller always
// has to call release.
func (r *runner) createRun(ctx context.Context, opts RunOptions) (release func(), err error) {
	p, id := r.program, r.env.Identity
	lock, err := r.lockCluster(ctx, opts.StateDir, "run")
	if err != nil {
		return func() {}, err
	}
	if len(opts.Approvals) > 0 {
		if err := r.refuseSecondUse(ctx); err != nil {
			return lock.release, err
		}
	}
	dir := runDir(opts.StateDir, id.ID)
	began, err := r.placeInHistory(opts.StateDir)
	if err != nil {
		return lock.release, err
	}
	killPoint("begin before")
	r.journal, err = journal.Create(dir)
	if errors.Is(err, fs.ErrExist) && hasNoRecord(dir) { // a saved plan may be tried again
		if err = os.RemoveAll(dir); err == nil {
			r.journal, err = journal.Create(dir)
		}
	}
	if err != nil {
		return lock.release, engine.Tag(err, ErrState)
	}
	release = func() {
		_ = r.journal.Close() // every record is on disk already
		lock.release()
	}
	inv := opts.Invocation
	inv.Vars = nil
	for _, v := range opts.Invocation.Vars {
		inv.Vars = append(inv.Vars, r.scrub.String(v))
	}
	head, err := newRunLine(p, id, inv)
	if err != nil {
		return release, err
	}
	head.PlanHash, head.Approvals = opts.PlanHash, opts.Approvals
	r.journal.Mirror = r.env.Fleet.Mirror
	if head.Fleet, head.Mirrored = r.env.Fleet.ID, r.env.Fleet.Mirror != nil; head.Mirrored {
		for i := range head.Inputs {
			head.Inputs[i].HMAC = nil // with the key beside it, readers of the store could try passwords
		}
	}
	if err := writeCopies(dir, opts.Copies, map[string][]byte{planName: opts.PlanFile, beganName: []byte(began)}); err != nil {
		return release, engine.Tag(err, ErrState)
	}
	tearPoint("begin torn", func() { _ = r.journal.Tear(head) })
	if err := r.record(head); err != nil {
		return release, err
	}
	killPoint("begin after")
	if err := r.recordStart("run"); err != nil {
		return release, err
	}
	if err := r.noteSkippedHooks(inv); err != nil {
		return release, err
	}
	if len(opts.Approvals) > 0 {
		r.noteUse(ctx)
	}
	if r.acceptDrift {
		return release, r.recordOverride("differences between plan and run")
	}
	return release, nil
}

// placeInHistory returns the content of the run's file beganName, "" if it needs none, and has
// earlier runs give up their reserve.
func (r *runner) placeInHistory(stateDir string) (began string, err error) {
	if r.env.Fleet.ID != "" {
		return "", nil // its ID is new, and a thousand runs must not each list all others
	}
	ids, newest, err := orderedRuns(stateDir)
	go func() { // the run does not wait for it, and the next one goes on with it
		for _, past := range ids {
			journal.GiveUpSpace(runDir(stateDir, past))
		}
	}()
	if second, _, _ := strings.Cut(r.env.Identity.ID, "-"); second < newest {
		began = max(newest, r.began.UTC().Format(engine.IDTime))
	}
	return began, err
}

// hasNoRecord reports whether the process of the run in dir has ended before its first record, and so
// before it changed anything. The caller has the cluster's lock, so no process begins it now.
func hasNoRecord(dir string) bool {
	payloads, err := journal.Read(dir)
	return len(payloads) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) && !journal.InUse(dir)
}

func newRunner(p *engine.Program, env Env, stop <-chan struct{}, scrub *Scrubber) *runner {
	if scrub == nil {
		scrub = &Scrubber{}
	}
	for _, in := range p.Inputs {
		scrub.AddValue(in.Value)
	}
	for _, h := range p.Hooks {
		for _, in := range h.Inputs {
			scrub.AddValue(in.Value)
		}
	}
	return &runner{
		env: env, program: p, by: cmp.Or(env.Operator, env.Identity.User), stop: stop, scrub: scrub, past: newFold(), began: env.now(),
		world: &world.World{Hosts: map[string]*world.Host{}}, served: map[string]bool{}, missed: map[string]bool{},
		hooks: hookRuns{progress: map[string]*pairProgress{}, held: map[string]int{}},
	}
}

func (r *runner) holder(operation string) Holder {
	machine, _ := os.Hostname() // without it the other fields are enough
	return Holder{
		RunID: r.env.Identity.ID, Operation: operation, User: r.by, PID: os.Getpid(), Machine: machine,
		Since: r.env.now(),
	}
}

func (r *runner) recordOverride(text string) error {
	return r.record(overrideLine{T: "override", Text: text, By: r.by, At: r.env.now()})
}

// notBegun returns the outcome of a run that ended before its first task.
func (r *runner) notBegun(err error) Outcome {
	f := &Failure{Cause: r.scrub.String(oneLine(err.Error()))}
	return Outcome{RunID: r.env.Identity.ID, Status: statusOf(err), Failure: f, Err: err}
}

func runDir(stateDir, id string) string { return filepath.Join(stateDir, "runs", id) }

// newRunLine returns the first line of the journal.
func newRunLine(p *engine.Program, id engine.Identity, inv Invocation) (runLine, error) {
	key := make([]byte, 32)
	if _, err := rand.Read(key); err != nil {
		return runLine{}, err
	}
	head := runLine{
		V: journal.Version, T: "run", ID: id.ID, StartedAt: id.StartedAt, User: id.User, Rehearsal: id.Rehearsal, Invocation: inv,
		Playbook: playbookLine{Name: p.Name, Version: p.Version, Language: p.Language, File: p.File, Digest: p.Digest},
		Cluster:  p.Cluster.Name, Inventory: p.Inventory, Templates: p.Templates, Changes: p.Changes, Apart: reachOf(p) == changesApart, Key: key,
	}
	for _, in := range p.Inputs {
		l := inputLine{Name: in.Name, Source: in.Source, Sensitive: in.Sensitive || in.Value.ContainsMarked()}
		var err error
		v := in.Value
		if l.Sensitive {
			if l.HMAC, err = sealValue(key, v); err != nil {
				return runLine{}, err
			}
			v = cty.NullVal(v.Type())
		}
		if l.Value, err = journal.Encode(v); err != nil {
			return runLine{}, errorf(ErrInput, "variable %s: %w", in.Name, err)
		}
		head.Inputs = append(head.Inputs, l)
	}
	return head, nil
}

// sealValue returns a keyed hash of a sensitive value, to detect a changed one.
func sealValue(key []byte, v cty.Value) ([]byte, error) {
	plain, _ := v.UnmarkDeep()
	b, err := ctyjson.Marshal(plain, plain.Type())
	if err != nil {
		return nil, err
	}
	m := hmac.New(sha256.New, key)
	m.Write(b)
	return m.Sum(nil), nil
}

// copiesDir is the subfolder for the files that a run has read.
const copiesDir = "sources"

// copyName returns the name of a file's copy there.
func copyName(name string) string {
	return unsafeInName.ReplaceAllString(strings.TrimLeft(name, "./"), "_")
}

// Source returns the run's copy of a file, by the name under which the file was read. If
// there is none, the error wraps fs.ErrNotExist.
func (r *Record) Source(name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(r.Dir, copiesDir, copyName(name)))
}

// planName is the name of the saved plan in a run's folder.
const planName = "plan.json"

// PlanFile returns the saved form of the plan that the run carries out. The error wraps
// fs.ErrNotExist for a run that an older version began.
func (r *Record) PlanFile() ([]byte, error) { return os.ReadFile(filepath.Join(r.Dir, planName)) }

// writeCopies copies the source files into the run's folder, so that they can be read later as
// they were, and writes its own files that are not empty. All are written before the first has to
// reach the disk, since the disk then takes them together.
func writeCopies(dir string, copies, own map[string][]byte) error {
	into := filepath.Join(dir, copiesDir)
	if len(copies) > 0 {
		if err := os.Mkdir(into, 0o700); err != nil {
			return err
		}
	}
	paths := map[string][]byte{}
	for _, name := range sortedNames(copies) {
		path := filepath.Join(into, copyName(name))
		if _, again := paths[path]; !again { // two names may differ only in special characters; their digests differ
			paths[path] = copies[name]
		}
	}
	for name, content := range own {
		if len(content) > 0 {
			paths[filepath.Join(dir, name)] = content
		}
	}
	var files []*os.File
	var err error
	for _, path := range sortedNames(paths) {
		f, oerr := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if oerr != nil {
			err = oerr
			break
		}
		files = append(files, f)
		if _, err = f.Write(paths[path]); err != nil {
			break
		}
	}
	for _, f := range files {
		if err == nil {
			err = f.Sync()
		}
		err = errors.Join(err, f.Close())
	}
	if err != nil || len(paths) == 0 {
		return err
	}
	if len(copies) > 0 {
		err = journal.SyncDir(into)
	}
	return errors.Join(err, journal.SyncDir(dir))
}
