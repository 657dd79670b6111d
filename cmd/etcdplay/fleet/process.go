package fleet

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// runProcess starts the process of a job, and returns its last report. If that has no outcome, the error
// says how the process has ended.
func (r *Runner) runProcess(ctx context.Context, job Job, mirror func([]byte) error, log *os.File) (last report, err error) {
	reports, theirs, err := os.Pipe()
	if err != nil {
		return last, err
	}
	defer reports.Close() // read only
	cmd := exec.Command(r.Program, "fleet", "job")
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = r.Env, r.Dir, log, log, []*os.File{theirs}
	if info, err := os.Stat(job.Spec.Dir); r.Dir == "" && err == nil && info.IsDir() {
		cmd.Dir = job.Spec.Dir
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // no Ctrl-C reaches it, and it asks for no passphrase
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if _ = theirs.Close(); err != nil { // nothing was written to it
		return last, err
	}
	defer r.trackProcess(cmd.Process)()

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	stored := make(chan struct{}, 1)
	go sendWords(ctx, stdin, job, stored)
	for in := json.NewDecoder(reports); in.Decode(&last) == nil && last.Outcome == nil; last = (report{}) {
		if ctx.Err() == nil && mirror(last.Payload) == nil {
			stored <- struct{}{}
		} else {
			stop()
		}
	}
	return last, cmd.Wait()
}

// sendWords writes to the stdin of a process, and closes it when ctx ends. A write fails only if the
// process has ended.
func sendWords(ctx context.Context, stdin io.WriteCloser, job Job, stored <-chan struct{}) {
	defer stdin.Close()
	words := json.NewEncoder(stdin)
	for err := words.Encode(job); err == nil && job.IsMirrored; {
		select {
		case <-stored:
			err = words.Encode(wordStored)
		case <-time.After(Beat):
			err = words.Encode(wordAlive)
		case <-ctx.Done():
			return
		}
	}
}

func (r *Runner) trackProcess(p *os.Process) (forget func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.processes == nil {
		r.processes = map[*os.Process]bool{}
	}
	r.processes[p] = true
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.processes, p)
	}
}

// Interrupt is Ctrl-C for the processes of all jobs.
func (r *Runner) Interrupt() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for p := range r.processes {
		_ = p.Signal(os.Interrupt) // it may just have ended
	}
}
