package fleetcmd

import (
	"cmp"
	"fmt"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
)

func (p *fleets) workerCommand() *cobra.Command {
	var w fleet.Worker
	cmd := &cobra.Command{
		Use:   "worker",
		Short: "take part in the fleet runs of a Temporal server",
		Long: `Works on clusters of fleet runs until it is stopped. Playbook, inventory and
values come with each fleet run. This machine needs the keys, certificates and
passwords that the inventory names, and ETCDPLAY_VAR_NAME for sensitive values.

After Ctrl-C or SIGTERM it takes no further cluster, and exits after its runs.
If it dies, other workers take its runs over.`,
		Args: console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error { return p.becomeWorker(w) },
	}
	cmd.Flags().StringVar(&w.Name, "name", "", "`NAME` that fleet status shows (default: machine and process)")
	cmd.Flags().StringVar(&w.Dir, "dir", "", "base `DIR` for relative paths (default: the directory of fleet run if it exists here, else the current one)")
	cmd.Flags().IntVar(&w.Parallel, "parallel", defaultParallel, "`NUMBER` of clusters that this worker works on at once")
	return cmd
}

// becomeWorker replaces this process by a worker. It returns only if that fails.
func (p *fleets) becomeWorker(w fleet.Worker) (err error) {
	switch info, err := os.Stat(cmp.Or(w.Dir, ".")); {
	case !p.usesTemporal():
		return exit.Usagef("Without Temporal, etcdplay fleet run does the work itself.", "A worker needs --temporal ADDRESS.")
	case w.Parallel < 1:
		return exit.Usagef("", "--parallel must be at least 1.")
	case err != nil || !info.IsDir():
		return exit.Usagef("", "--dir: there is no directory %s.", w.Dir)
	}
	machine, _ := os.Hostname() // without it, the process tells workers apart
	w.Name, w.JSON = cmp.Or(w.Name, fmt.Sprintf("%s:%d", machine, os.Getpid())), p.ui.JSON
	if w.Machine, err = p.describeMachine(w.Dir); err != nil {
		return err
	}
	program, request, err := p.encodeRequest(fleet.Request{Worker: &w})
	if err != nil {
		return err
	}
	return fmt.Errorf("%s: %w", program, syscall.Exec(program, []string{program, "worker", string(request)}, p.ui.Site.Environ))
}

func (p *fleets) describeMachine(dir string) (fleet.Machine, error) {
	self, err := os.Executable()
	return fleet.Machine{Program: self, Release: site.Version(), StateDir: p.state, Dir: dir}, err
}
