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
	reports, writeEnd, err := os.Pipe()
	if err != nil {
		return last, err
	}
	defer reports.Close() // read only
	cmd := exec.Command(r.Program, "fleet", "job")
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = r.Env, r.Dir, log, log, []*os.File{writeEnd}
	if info, err := os.Stat(job.Spec.Dir); r.Dir == "" && err == nil && info.IsDir() {
		cmd.Dir = job.Spec.Dir
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // no Ctrl-C reaches it, and it asks for no passphrase
	var stdin io.WriteCloser
	err = r.sudoAnswers.ShareWith(cmd, r.StateDir)
	if err == nil {
		stdin, err = cmd.StdinPipe()
	}
	if err == nil {
		err = cmd.Start()
	}
	_ = writeEnd.Close() // the process has its own copy
	if err != nil {
		return last, err
	}
	r.processes.Store(cmd.Process, nil)
	defer r.processes.Delete(cmd.Process)

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	stored := make(chan struct{}, 1)
	go sendMessages(ctx, stdin, job, stored)
	in := json.NewDecoder(reports)
	for in.Decode(&last) == nil && last.Outcome == nil {
		if ctx.Err() == nil && mirror(last.Payload) == nil {
			stored <- struct{}{}
		} else {
			stop() // closes stdin, which stops the process
		}
		last = report{}
	}
	return last, cmd.Wait()
}

// sendMessages writes the job to the stdin of its process. For a mirrored job it then sends messages until
// ctx ends. A write fails only if the process has ended.
func sendMessages(ctx context.Context, stdin io.WriteCloser, job Job, stored <-chan struct{}) {
	defer stdin.Close()
	out := json.NewEncoder(stdin)
	err := out.Encode(job)
	for err == nil && job.IsMirrored {
		select {
		case <-stored:
			err = out.Encode(messageStored)
		case <-time.After(Beat):
			err = out.Encode(messageAlive)
		case <-ctx.Done():
			return
		}
	}
}

// Interrupt sends SIGINT to the processes of all jobs.
func (r *Runner) Interrupt() {
	for p := range r.processes.Range {
		_ = p.(*os.Process).Signal(os.Interrupt) // it may just have ended
	}
}
