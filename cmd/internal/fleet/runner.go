package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Machine is where jobs are done.
type Machine struct {
	Program  string // the path of the etcdplay that started the fleet run or the worker; may be a site's own build
	Release  string // its version when the work began
	StateDir string
	// Dir is the working directory of jobs. "" means the one in which the fleet run was begun or, if this
	// machine does not have it, that of this process.
	Dir string
}

// Runner does jobs on this machine. Several goroutines may use it.
type Runner struct {
	Machine
	Env []string

	mu          sync.Mutex
	suffix      uint16          // of the last run's ID
	processes   sync.Map        // has each *os.Process that runs, for Interrupt
	sudoAnswers ssh.SudoAnswers // of all jobs, so that each cluster does not try a wrong password again
}

// Keeper records a job, so that another process can continue it. Its functions may be nil.
type Keeper struct {
	// Begin is called with the ID of a new run before that does anything.
	Begin func(run string) error
	// Mirror stores a copy of one payload of the run's journal.
	Mirror func(payload []byte) error
	// Restore writes the folder of the run as the mirror has it, and returns its ID; "" if there is none.
	Restore func() (run string, err error)
}

// retryPauses are the pauses between the attempts of a job. Their sum is longer than the lease of a
// dead process lasts.
var retryPauses = []time.Duration{2 * time.Second, 20 * time.Second}

// Run does a job. It tries again if the process has died, a host was unreachable, the cluster was locked,
// or an effect has to be checked. After the end of ctx it begins no further attempt, and a mirrored run
// stops at once.
func (r *Runner) Run(ctx context.Context, job Job, k Keeper) Outcome {
	log, err := r.lockLog(ctx, job)
	if err != nil {
		return failJob(job, err)
	}
	defer log.Close() // only the processes write to it
	job.IsMirrored, job.Release = k.Mirror != nil, r.Release
	for attempt := 0; ; attempt++ {
		if err := r.findRun(&job, k); err != nil {
			return failJob(job, err)
		}
		if job.Abort && job.Run == "" {
			return Outcome{State: Skipped}
		}
		last, err := r.runProcess(ctx, job, k.Mirror, log)
		job.Run = cmp.Or(job.Run, job.Identity.ID)
		if !r.hasJournal(job.Run) {
			job.Run = ""
		}
		job.IsTakenOver = last.Outcome == nil
		job.Accepts.Repeat = false // it was allowed for one attempt
		if last.Outcome == nil {
			note := fmt.Sprintf("its process exited without a result (%v); see %s", err, log.Name())
			last = report{Outcome: &Outcome{State: Interrupted, Exit: runs.ExitInterrupted, Note: note}, MayRetry: true}
		}
		if !last.MayRetry || job.Spec.Dry || attempt == len(retryPauses) || !engine.Sleep(ctx, retryPauses[attempt]) {
			last.Outcome.Run = job.Run
			return *last.Outcome
		}
	}
}

// ownLog is the name of the log of jobs that concern the whole fleet run. No cluster can have it.
const ownLog = "_fleet"

// runAside does a job that has no run.
func (r *Runner) runAside(ctx context.Context, job Job) (report, error) {
	log, err := r.lockLog(ctx, job)
	if err != nil {
		return report{}, err
	}
	defer log.Close() // only the process writes to it
	job.Release = r.Release
	switch last, err := r.runProcess(ctx, job, nil, log); {
	case last.Outcome == nil:
		return last, fmt.Errorf("the process exited without a result (%v); see %s", err, log.Name())
	case last.Outcome.State != OK:
		return last, errors.New(last.Outcome.Note)
	default:
		return last, nil
	}
}

func failJob(job Job, err error) Outcome {
	if errors.Is(err, context.Canceled) {
		return Outcome{State: Interrupted, Run: job.Run, Exit: runs.ExitInterrupted}
	}
	return Outcome{State: Failed, Run: job.Run, Exit: runs.ExitState, Note: err.Error()}
}

// Folder returns the folder of a fleet run. It has what the processes on this machine have printed, in
// CLUSTER.log.
func Folder(stateDir, id string) string { return filepath.Join(stateDir, "fleets", id) }

// PlanPath returns where the job of a cluster writes its plan, see Spec.SavesPlans.
func PlanPath(stateDir, id, cluster string) string {
	return filepath.Join(Folder(stateDir, id), filepath.Base(cluster)+".plan.json")
}

// lockLog opens and locks the log of a job. The job's process inherits the lock. So lockLog waits for a
// process that has outlived an earlier Runner, even if its run has no journal yet.
func (r *Runner) lockLog(ctx context.Context, job Job) (*os.File, error) {
	dir := Folder(r.StateDir, filepath.Base(job.Spec.ID))
	if err := journal.MakeDir(dir); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(filepath.Join(dir, filepath.Base(job.Cluster)+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	for {
		err := syscall.Flock(int(log.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return log, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) || !engine.Sleep(ctx, 100*time.Millisecond) {
			return nil, errors.Join(err, ctx.Err(), log.Close())
		}
	}
}

// findRun sets the run that the job continues, or else the identity of a new one.
func (r *Runner) findRun(job *Job, k Keeper) (err error) {
	if k.Restore != nil {
		job.Run, err = k.Restore()
		if err != nil {
			return err
		}
	}
	if r.hasJournal(job.Run) {
		// Continue the run, unless a person has closed it with etcdplay abort. The process reports a damaged one.
		if rec, err := runs.OpenRun(r.StateDir, job.Run); err != nil || rec.State != runs.RunAborted || job.Abort || job.IsMirrored {
			return nil
		}
	}
	job.Run, job.Identity = "", r.newIdentity(job.Spec.User)
	if job.Saved != nil { // the process refuses to carry it out twice
		job.Identity = job.Saved.Plans[job.Cluster].Identity
	}
	if k.Begin == nil || job.Abort {
		return nil
	}
	return k.Begin(job.Identity.ID)
}

// hasJournal reports whether a run may have changed something.
func (r *Runner) hasJournal(run string) bool {
	if run == "" {
		return false
	}
	payloads, err := journal.Read(runs.Folder(r.StateDir, run))
	return len(payloads) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist)
}

// newIdentity returns the identity of a new run. The suffix of its ID counts up, because many runs begin in
// the same second, and random suffixes would often collide.
func (r *Runner) newIdentity(user string) engine.Identity {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.suffix == 0 {
		r.suffix = uint16(rand.Uint32())
	}
	now := time.Now().UTC().Truncate(time.Second)
	for {
		r.suffix++
		id := fmt.Sprintf("%s-%04x", now.Format(engine.IDTime), r.suffix)
		if _, err := os.Lstat(runs.Folder(r.StateDir, id)); err != nil {
			return engine.Identity{ID: id, StartedAt: now, User: user}
		}
	}
}
