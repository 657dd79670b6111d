package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// contender is a way to do some work, and how long it took.
type contender struct {
	Name, Title string
	Seconds     []float64
	CPU         []float64 // seconds of this machine's processors, user and system, without the hosts
	Apart       []float64 // seconds of rounds that do not count, see turns
	Failed      []string  // what went wrong in the rounds that failed
	Argv        []string  `json:"-"`
	Env         []string  `json:"-"`
}

func (c contender) median() float64 { return median(c.Seconds) }

func median(all []float64) float64 {
	if len(all) == 0 {
		return math.NaN()
	}
	s := slices.Sorted(slices.Values(all))
	if n := len(s); n%2 == 0 {
		return (s[n/2-1] + s[n/2]) / 2
	}
	return s[len(s)/2]
}

// turns has contenders do the same work by turns, each from the same state.
type turns struct {
	Rounds int                                // that are measured, after one that is not
	Log    string                             // file for what a contender prints
	Before func(context.Context) error        // brings about the state, and fails if it is another than before
	After  func(context.Context) error        // fails if the work was not done
	Apart  func(took float64) (string, error) // why a round does not count; "" if it does; may be nil
}

// mostFailures is how many rounds of a contender may fail before it is left out.
const mostFailures = 3

// run measures all of them. A failed round is noted and does not stop the others; it
// returns an error if the state cannot be brought about, or nothing was measured.
func (t turns) run(ctx context.Context, all []contender) error {
	for round := range t.Rounds + 1 {
		for _, i := range order(round, len(all)) {
			which := &all[i]
			if len(which.Failed) >= mostFailures {
				continue
			}
			if err := within(ctx, t.Before); err != nil {
				return fmt.Errorf("before round %d of %s: %w", round, which.Name, err)
			}
			took, cpu, err := which.run(ctx, t.Log)
			if err == nil {
				err = within(ctx, t.After)
			}
			why := ""
			if err == nil && t.Apart != nil {
				why, err = t.Apart(took)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			switch {
			case err != nil:
				fmt.Fprintf(os.Stderr, "round %d  %-9s failed: %v\n", round, which.Name, err)
				which.Failed = append(which.Failed, err.Error())
				continue
			case round == 0: // it has warmed up caches, and Ansible's connections, which persist
			case why != "":
				which.Apart = append(which.Apart, took)
			default:
				which.Seconds, which.CPU = append(which.Seconds, took), append(which.CPU, cpu)
			}
			fmt.Fprintf(os.Stderr, "round %d  %-9s %.3f s  %s\n", round, which.Name, took, why)
		}
	}
	if i := slices.IndexFunc(all, func(c contender) bool { return len(c.Seconds) == 0 }); i >= 0 {
		return fmt.Errorf("no round of %s counts: %s", all[i].Name, strings.Join(all[i].Failed, "; "))
	}
	return nil
}

// within ends what hangs.
func within(ctx context.Context, do func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return do(limited)
}

// order returns who of n is first, second and so on in a round. In 2n rounds each has
// followed each other one equally often: what one leaves behind, such as a busy disk,
// hits all of them alike.
func order(round, n int) []int {
	var all []int
	for i := range n {
		at := (i + 1) / 2 // 0, 1, -1, 2, -2 …
		if i%2 == 0 {
			at = n - at
		}
		all = append(all, (at+round)%n)
	}
	if round%2 == 1 && n%2 == 1 {
		slices.Reverse(all)
	}
	return all
}

// run does the work once. It returns the seconds that passed, and those of the processors.
func (c contender) run(ctx context.Context, log string) (took, cpu float64, err error) {
	limited, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(limited, c.Argv[0], c.Argv[1:]...)
	cmd.Env = append(os.Environ(), c.Env...)
	// Ansible's warm ssh goes on in the background, with the output of whoever
	// started it; a file is nothing that anybody would wait for.
	out, err := os.Create(log)
	if err != nil {
		return 0, 0, err
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	begun := time.Now()
	err = cmd.Run()
	took = time.Since(begun).Seconds()
	if err != nil {
		said, rerr := os.ReadFile(log)
		return 0, 0, errors.Join(fmt.Errorf("%w: %s", err, bytes.TrimSpace(said)), rerr)
	}
	if u, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		cpu = (time.Duration(u.Utime.Nano()) + time.Duration(u.Stime.Nano())).Seconds()
	}
	return took, cpu, nil
}
