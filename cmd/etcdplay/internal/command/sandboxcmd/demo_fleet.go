package sandboxcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func demoFleetCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "fleet",
		Short: "repair three clusters in waves, and kill the worker meanwhile",
		Long: `Starts three clusters on this machine and destroys a member of each. A fleet run
replaces them, a canary first. Its worker is killed in the middle, and another
one finishes the work. It needs no root and no server, and removes everything at
the end.`,
		Args: console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error { return runFleetDemo(ui) },
	}
}

// fleetDemo is one run of that demo. It types the commands that a user would, in the folder dir.
type fleetDemo struct {
	demonstration
	state    string
	clusters [3]demonstration
}

func demoClusterName(i int) string { return fmt.Sprint("pg-", i+1) }

func runFleetDemo(ui *console.Console) error {
	defer ui.Idle()() // its commands write to the same streams
	d := &fleetDemo{}
	return d.play(ui, d.stopClusters, d.startClusters, d.runCanary, d.killWorker, d.resumeFleet, d.verifyClusters)
}

// forEachCluster calls act for all clusters at once.
func (d *fleetDemo) forEachCluster(act func(name string, c *demonstration) error) error {
	var all errgroup.Group
	for i := range d.clusters {
		all.Go(func() error { return act(demoClusterName(i), &d.clusters[i]) })
	}
	return all.Wait()
}

func (d *fleetDemo) startClusters() (err error) {
	if d.state, err = d.ui.Site.StateDir(); err != nil {
		return err
	}
	d.printStep("Starting three clusters of real etcd with %d keys each, and destroying a member of each.", demoKeyCount)
	inventory, vars := filepath.Join(d.dir, "inventory.d"), filepath.Join(d.dir, "vars")
	if err := errors.Join(os.Mkdir(inventory, 0o700), os.Mkdir(vars, 0o700)); err != nil {
		return err
	}
	return d.forEachCluster(func(name string, c *demonstration) (err error) {
		*c = d.demonstration
		if err := c.startSandbox(sandbox.Options{Dir: filepath.Join(d.dir, name), Members: 3, Cluster: name, NamePrefix: name + "-etcd-"}); err != nil {
			return err
		}
		failed := name + "-etcd-2"
		return errors.Join(
			c.withTimeout(c.demoKeys().writeAll),
			c.sandbox.Wreck(d.ctx, failed),
			os.Symlink(c.sandbox.Inventory(), filepath.Join(inventory, name+".hcl")),
			os.WriteFile(filepath.Join(vars, name+".hcl"), fmt.Appendf(nil, "failed = %q\n", failed), 0o600),
			c.withTimeout(func(ctx context.Context) error { // the others may have to elect a leader
				return engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) { return true, c.demoKeys().checkAll(ctx) })
			}),
		)
	})
}

// typeCommand shows a command of etcdplay fleet, and returns it.
func (d *fleetDemo) typeCommand(words ...string) *exec.Cmd {
	words = append([]string{"fleet"}, words...)
	if d.printNote("%s", advice.Command(words...)); d.ui.JSON {
		words = append(words, "--json")
	} else {
		d.ui.Screen.Print("\n")
	}
	self, err := os.Executable()
	cmd := exec.Command(self, words...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Err = d.dir, d.ui.Screen.Out, d.ui.Screen.Err, err
	// The operator's own inventory, values and Temporal have nothing to do with it.
	cmd.Env = slices.DeleteFunc(slices.Clone(d.ui.Site.Environ), func(e string) bool { return strings.HasPrefix(e, "ETCDPLAY_") })
	if cmd.Env = append(cmd.Env, "XDG_STATE_HOME="+filepath.Dir(d.state)); !d.ui.Screen.Paint.On {
		cmd.Env = append(cmd.Env, "NO_COLOR=1")
	}
	return cmd
}

func (d *fleetDemo) runCanary() error {
	d.printStep("Replacing the members: first in one cluster, the canary, and then it waits.")
	cmd := d.typeCommand("run", "replace-member", "--vars-file", "vars/{cluster}.hcl", "--waves", "2", "--pause", "--yes")
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != runs.ExitPaused {
		return fmt.Errorf("the fleet run has not paused after the canary: %v", err)
	}
	return nil
}

func (d *fleetDemo) killWorker() error {
	d.printStep("Continuing with the other two. Disaster: the worker is killed in the middle, with all its processes.")
	worker := d.typeCommand("resume")
	worker.Stderr = nil // its live lines would stay
	if err := worker.Start(); err != nil {
		return err
	}
	var going []*runs.Record
	err := d.withTimeout(func(ctx context.Context) error {
		return engine.Poll(ctx, 10*time.Millisecond, func(context.Context) (bool, error) {
			all, err := runs.Runs(d.state)
			going = slices.DeleteFunc(all, func(r *runs.Record) bool { return r.State != runs.RunGoing || len(r.Processes) == 0 })
			return slices.ContainsFunc(going, func(r *runs.Record) bool { return r.Phase == "join" }), err
		})
	})
	_ = worker.Process.Kill() // it may have ended
	for _, r := range going {
		_ = syscall.Kill(r.Processes[0].PID, syscall.SIGKILL) // likewise
		d.printNote("kill -9: the run on %s was in phase %s, after %d tasks", r.Cluster, r.Phase, len(r.Tasks))
	}
	if _ = worker.Wait(); err != nil { // it was killed
		return err
	}
	return d.typeCommand("status").Run()
}

func (d *fleetDemo) resumeFleet() error {
	d.printStep("Another worker resumes the runs from their run journals. With Temporal, this happens automatically.")
	return d.typeCommand("resume").Run()
}

func (d *fleetDemo) verifyClusters() error {
	d.printStep("Checking the result.")
	for i := range d.clusters {
		c := &d.clusters[i]
		err := c.withTimeout(func(ctx context.Context) error {
			_, _, err := c.demoKeys().compareHashes(ctx, c.endpoints())
			return errors.Join(err, c.demoKeys().checkAll(ctx))
		})
		if err != nil {
			return fmt.Errorf("cluster %s: %w", demoClusterName(i), err)
		}
		d.printNote("%s is %s: all %d keys are there, and its %d members have the same data", demoClusterName(i), fleet.OK, demoKeyCount, len(c.endpoints()))
	}
	return nil
}

func (d *fleetDemo) stopClusters() error {
	if err := d.forEachCluster(func(_ string, c *demonstration) error { return c.stopSandbox() }); err != nil {
		return err
	}
	d.printDone("The clusters are")
	return nil
}
