package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// job is one row of the document: some work, and the rounds of etcdplay and of the script.
type job struct {
	Title    string
	Line     line
	Script   string   `json:",omitempty"` // its file
	Etcdplay []round  `json:",omitempty"`
	ByHand   []round  `json:",omitempty"`
	Noticed  *noticed `json:",omitempty"` // instead of rounds, in the part clients
}

// round is what was measured of doing a job once.
type round struct {
	Seconds float64
	Bytes   int64   // between the operator and the hosts, in both directions
	Waited  float64 `json:",omitempty"` // of the seconds, those that a new member has waited: see etcdWait
	NoSpare float64 `json:",omitempty"` // seconds from the removal of a member until its successor votes and serves
	Outage  float64 `json:",omitempty"` // seconds until a member of a restored cluster has a quorum
	Memory  memory  `json:",omitzero"`
}

// turns has etcdplay and a script do the same job by turns, each from the same state.
type turns struct {
	job
	Args          []string // of etcdplay
	ScriptArgs    []string
	Rounds        int
	ScriptRounds  int                         // at most Rounds
	Before        func(context.Context) error // brings about the state
	MayFindFaults bool                        // the exit code 1 is a result
	// Fault, if not nil, lasts for one round. It begins after the hosts were compared, so it may cut them off.
	Fault func(context.Context) (undo func() error, err error)
	// Watch, if not nil, runs beside a round until its context ends. It adds to the round.
	Watch func(context.Context, *round)
	After func(context.Context, *round) error // fails if the work was not done; may be nil
}

// order returns for each turn whether it is the script's. Its rounds are spread evenly, and who begins changes.
func order(rounds, scriptRounds int) (isScript []bool) {
	for i, done := 0, 0; i < rounds; i++ {
		switch {
		case done*rounds >= (i+1)*scriptRounds:
			isScript = append(isScript, false)
		case done%2 == 0:
			isScript, done = append(isScript, false, true), done+1
		default:
			isScript, done = append(isScript, true, false), done+1
		}
	}
	return isScript
}

// run measures all rounds. The first one that fails ends it.
func (t turns) run(ctx context.Context, c *cluster, s setup) (job, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	namespace, err := t.Line.open(ctx)
	if err != nil {
		return t.job, err
	}
	clear(c.before) // each job has its own state to begin from
	for _, isScript := range order(t.Rounds, t.ScriptRounds) {
		name, rounds, argv := "etcdplay", &t.Etcdplay, append([]string{s.Etcdplay}, t.Args...)
		if isScript {
			name, rounds, argv = t.Script, &t.ByHand, append([]string{filepath.Join(here, t.Script)}, t.ScriptArgs...)
		}
		r, err := t.measure(ctx, c, s, slices.Concat([]string{"nsenter", "--net=" + namespace}, argv))
		if err != nil {
			return t.job, fmt.Errorf("%s, %s, %s: %w", t.Title, t.Line, name, err)
		}
		*rounds = append(*rounds, r)
		logName := strings.ReplaceAll(fmt.Sprintf("%s, %s, %s %d", t.Title, t.Line, name, len(*rounds)), "/", " per ")
		if err := s.keepLog(logName, readText(filepath.Join(s.Lab, "log"))); err != nil {
			return t.job, err
		}
		fmt.Fprintf(os.Stderr, "%s, %s: %-10s %+v\n", t.Title, t.Line, name, r)
	}
	return t.job, nil
}

// measure does one round.
func (t turns) measure(ctx context.Context, c *cluster, s setup, argv []string) (r round, err error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	if err := t.Before(ctx); err != nil {
		return r, err
	}
	if err := errors.Join(c.isSame(ctx), s.fresh()); err != nil {
		return r, err
	}
	if t.Fault != nil {
		undo, faultErr := t.Fault(ctx)
		if faultErr != nil {
			return r, faultErr
		}
		defer func() { err = errors.Join(err, undo()) }()
	}
	// A file, since nobody waits for that: the connections of ssh stay in the background for a moment.
	log, err := os.Create(filepath.Join(s.Lab, "log"))
	if err != nil {
		return r, err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "XDG_STATE_HOME="+s.state(), "LAB="+s.Lab), log, log
	if t.Line != near {
		cmd.Env = append(cmd.Env, "SSH_OPTIONS=-C")
	}
	watching, stop := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		if t.Watch != nil {
			t.Watch(watching, &r)
		}
	}()
	sent, begun := countBytes(), time.Now()
	err = cmd.Run()
	r.Seconds, r.Bytes = roundSeconds(time.Since(begun)), countBytes()-sent
	stop()
	<-watched
	if t.MayFindFaults && cmd.ProcessState.ExitCode() == 1 {
		err = nil
	}
	if err != nil {
		said, rerr := os.ReadFile(log.Name())
		return r, errors.Join(fmt.Errorf("%w: %s", err, bytes.TrimSpace(said)), rerr)
	}
	if t.After != nil {
		err = t.After(ctx, &r)
	}
	return r, err
}

func roundSeconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

// countBytes returns how many bytes went between the lab's hub and its hosts so far.
func countBytes() (sum int64) {
	for _, name := range []string{"rx_bytes", "tx_bytes"} {
		var n int64
		text, _ := os.ReadFile("/sys/class/net/br0/statistics/" + name) // without the file, the document shows no bytes
		fmt.Sscan(string(text), &n)
		sum += n
	}
	return sum
}

// runAll measures the jobs one after the other.
func (c *cluster) runAll(ctx context.Context, s setup, all ...turns) (jobs []job, err error) {
	for _, t := range all {
		j, err := t.run(ctx, c, s)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// over returns the same turns for another line, and with another number of rounds for both.
func (t turns) over(l line, rounds int) turns {
	t.Line, t.Rounds, t.ScriptRounds = l, rounds, rounds
	return t
}
