package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// command returns one that runs in the project's folder, and ends with its children at an interruption.
func (s *suite) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = s.root, os.Environ(), &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 30 * time.Second
	return cmd
}

func (s *suite) runCommand(ctx context.Context, name string, args ...string) error {
	cmd := s.command(ctx, name, args...)
	cmd.Stdout, cmd.Stderr = s.out, s.out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	return nil
}

// prepare makes the tools, programs and test binaries of the cases. That is done before the first cluster starts,
// since etcd's timers suffer beside a compiler.
func (s *suite) prepare(ctx context.Context, cases []testCase) error {
	var tools, dirs []string
	kills := false
	for _, c := range cases {
		tools = append(tools, c.listTools()...)
		if c.dir != "" {
			dirs = append(dirs, c.dir)
		}
		kills = kills || slices.Contains([]string{"killtest", "fleettest", "recordtest"}, path.Base(c.dir)) || slices.Contains([]string{"kubeadm", "containers", "proofs", "bare-hosts"}, c.subject)
		kills = kills || c.test == "TestLabLifeFromBareHosts"
	}
	var work errgroup.Group
	work.SetLimit(runtime.NumCPU())
	for _, tool := range lists.Union(tools) {
		work.Go(func() error {
			if err := s.runCommand(ctx, "testdata/tools.sh", tool); err != nil {
				s.missing.Store(tool, true)
				fmt.Fprintln(s.out, err)
			}
			return nil
		})
	}
	if kills {
		work.Go(func() error { return s.buildProgram("faultinject") })
	}
	for _, dir := range lists.Union(dirs) {
		work.Go(func() error {
			return s.runCommand(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", s.findBinary(dir), "./"+dir)
		})
	}
	return errors.Join(work.Wait(), ctx.Err())
}

func (s *suite) findBinary(dir string) string {
	return filepath.Join(s.root, ".cache", "tests", dir+".test")
}

// listVariables returns what a case gets in its environment.
func (s *suite) listVariables(c testCase) []string {
	env := []string{"GOGC=", "ETCDPLAY_SLOW=1", "ETCDPLAY_PROGRAMS=" + s.programs, "ETCDPLAY_SEED=" + s.findSeed(c)}
	if c.subject == "large" {
		env = append(env, "ETCDPLAY_LARGE=1")
	}
	for name, file := range map[string]string{
		"ETCDS": "etcd", "VERSITYGW": "versitygw/versitygw", "NFPM": "nfpm/nfpm", "LAB": "lab", "LAB_PATRONI": "lab/patroni",
		"LAB_PODMAN": "lab/podman", "LAB_DOCKER": "lab/docker", "KUBE": "kube", "TEMPORAL_CLI": "temporal/bin/temporal", "TEMPORAL_SERVER": "temporal-server/temporal",
	} {
		if file, err := filepath.EvalSymlinks(filepath.Join(s.root, ".cache", file)); err == nil {
			env = append(env, "ETCDPLAY_"+name+"="+file)
		}
	}
	return env
}
