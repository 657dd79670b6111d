// Package fleetcmd has the commands that run a playbook on many clusters. Package fleet has the waves;
// each cluster gets a process of this program, see jobCommand. It must not know what a playbook does.
package fleetcmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// fleets is where the commands of etcdplay fleet find fleet runs: at a Temporal server if there is an address,
// else in the state folder.
type fleets struct {
	ui       *console.Console
	temporal fleet.Temporal // as the flags have it
	state    string
	job      *operation.Job // nil unless this process works on one cluster
	// reportedIdle is set once the operator knows that no worker is there.
	reportedIdle bool
}

func Fleet(ui *console.Console) *cobra.Command {
	p := &fleets{ui: ui}
	cmd := &cobra.Command{
		Use:   "fleet COMMAND",
		Short: "run a playbook on many clusters: a canary, then waves",
		Long: `Runs one playbook on many clusters of an inventory: first on a canary, then in
waves. After a failure, no further cluster is started.

Without --temporal, this process does the work. With it, every etcdplay fleet
worker takes part, and takes over the runs of a worker that dies. TLS and the API
key come from the variables TEMPORAL_* or from temporal.toml.`,
		Example: `  etcdplay demo fleet
  etcdplay fleet run defrag --select 'pg-*' --pause
  etcdplay fleet status
  etcdplay fleet resume`,
		Args: cobra.ArbitraryArgs,
		RunE: console.RefuseWithoutCommand,
		PersistentPreRunE: func(*cobra.Command, []string) (err error) {
			if !p.usesTemporal() && p.temporal != (fleet.Temporal{}) {
				return exit.Usagef("", "--namespace and --queue need --temporal ADDRESS.")
			}
			p.state, err = ui.Site.StateDir()
			return err
		},
	}
	flags := cmd.PersistentFlags()
	flags.StringVar(&p.temporal.Address, "temporal", "", "`ADDRESS` of a Temporal server, or env to read it from Temporal's configuration (default: $ETCDPLAY_TEMPORAL)")
	flags.StringVar(&p.temporal.Namespace, "namespace", "", "`NAME` of Temporal's namespace (default: from Temporal's configuration)")
	flags.StringVar(&p.temporal.Queue, "queue", "", "`NAME` of a group of workers, such as those of one network")
	cmd.AddCommand(p.runCommand(), p.statusCommand(), p.listCommand(), p.resumeCommand(), p.stopCommand(), p.abortCommand(), p.workerCommand(), p.jobCommand())
	return cmd
}

func (p *fleets) address() string {
	return cmp.Or(p.temporal.Address, p.ui.Site.Env["ETCDPLAY_TEMPORAL"])
}

func (p *fleets) usesTemporal() bool { return p.address() != "" }

// CommandLine returns a command of etcdplay fleet that finds the same fleet runs.
func (p *fleets) commandLine(words ...string) string {
	return advice.Command(slices.Concat([]string{"fleet"}, words, listFlags(p.temporal))...)
}

// listFlags returns the flags that give these settings.
func listFlags(t fleet.Temporal) (words []string) {
	for _, flag := range [][2]string{{"--temporal", t.Address}, {"--namespace", t.Namespace}, {"--queue", t.Queue}} {
		if flag[1] != "" {
			words = append(words, flag[:]...)
		}
	}
	return words
}

func (p *fleets) listFleets() ([]fleet.Summary, error) {
	if !p.usesTemporal() {
		return fleet.List(p.state)
	}
	reply, err := p.askTemporal(fleet.Request{Verb: fleet.VerbList})
	p.warnOfIdle(reply.Schedules)
	return reply.List, err
}

func (p *fleets) readFleet(id string) (*fleet.Fleet, error) {
	if !p.usesTemporal() {
		return fleet.Read(p.state, id)
	}
	reply, err := p.askTemporal(fleet.Request{Verb: fleet.VerbRead, ID: id})
	return reply.Fleet, err
}

// findFleet reads the fleet run whose ID begins or ends with the argument; without one, the last.
func (p *fleets) findFleet(args []string) (*fleet.Fleet, error) {
	given := strings.Join(args, "")
	if engine.IsRunID(given) {
		return p.readFleet(given)
	}
	list, err := p.listFleets()
	if err != nil {
		return nil, err
	}
	ids := lists.Map(list, func(s fleet.Summary) string { return s.ID })
	fits := runs.MatchIDs(ids, given)
	switch {
	case len(fits) == 0:
		return nil, exit.Usagef(p.commandLine("list")+" lists them.", "There is no fleet run %s.", cmp.Or(given, "yet"))
	case len(fits) > 1 && given != "":
		return nil, exit.Usagef("", "Several fleet runs match %s: %s.", given, fleet.ListNames(fits))
	}
	return p.readFleet(fits[0])
}

// refuseLast returns an error if the last fleet run was taken for want of an argument, and the verb only fits
// earlier ones. It does not choose among them, since the operator may not know of them.
func (p *fleets) refuseLast(args []string, last *fleet.Fleet, verb string, fits func(fleet.State) bool) error {
	if len(args) > 0 || fits(last.State()) {
		return nil
	}
	list, err := p.listFleets()
	list = slices.DeleteFunc(list, func(s fleet.Summary) bool { return s.ID == last.ID || !fits(s.State) })
	if err != nil || len(list) == 0 {
		return err
	}
	const most = 5
	var hint strings.Builder
	hint.WriteString("Name the one that you mean:")
	for _, s := range list[:min(len(list), most)] {
		hint.WriteString(fmt.Sprintf("\n  %s  # %s: %s", p.commandLine(verb, s.ID), s.Playbook, s.State))
	}
	if len(list) > most {
		hint.WriteString("\nMore are listed by " + p.commandLine("list"))
	}
	return exit.Usagef(hint.String(), "The last fleet run, %s, has the state %s, so there is nothing to %s. Some earlier fleet runs are unfinished.", last.ID, last.State(), verb)
}

// encodeRequest returns the program that speaks to Temporal, and a request for it.
func (p *fleets) encodeRequest(req fleet.Request) (program string, text []byte, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", nil, err
	}
	if program, err = exec.LookPath(filepath.Join(filepath.Dir(self), fleet.WorkerProgram)); err != nil {
		program, err = exec.LookPath(fleet.WorkerProgram)
	}
	if err != nil {
		return "", nil, exit.Usagef("Archives and packages of etcdplay include it. In a checkout, make build writes it to bin/.",
			"Temporal needs the binary %s, which is neither in %s nor in PATH.", fleet.WorkerProgram, filepath.Dir(self))
	}
	// Each release has its own queue: its workers have the same playbooks inside, and the same workflows.
	req.Protocol = fleet.CurrentProtocol
	req.Temporal = fleet.Temporal{Address: p.address(), Namespace: p.temporal.Namespace, Queue: cmp.Or(p.temporal.Queue, "etcdplay") + "-" + site.Version()}
	return program, report.JSON(req), nil
}

// askTemporal has that program carry out a request.
func (p *fleets) askTemporal(req fleet.Request) (reply fleet.Reply, err error) {
	program, text, err := p.encodeRequest(req)
	if err != nil {
		return reply, err
	}
	cmd := exec.Command(program, "request")
	cmd.Env, cmd.Stdin, cmd.Stderr = p.ui.Site.Environ, bytes.NewReader(text), console.Writer(p.ui.Screen.Tell)
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &reply)
	}
	switch {
	case err != nil:
		return reply, fmt.Errorf("%s: %w", program, err)
	case reply.Error != "":
		err = errors.New(reply.Error)
		if kind := map[int]error{runs.ExitInput: runs.ErrInput, runs.ExitUnreachable: conn.ErrUnreachable}[reply.Exit]; kind != nil {
			err = engine.Tag(err, kind)
		}
	case reply.IdleQueue != "" && !p.reportedIdle:
		p.reportedIdle = true
		p.ui.Notice("fleet_notice", "", fmt.Sprintf("No worker takes work from the queue %s. Start a worker of that etcdplay version: %s", reply.IdleQueue, p.commandLine("worker")))
	}
	return reply, err
}
