package rehearsecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/bugreport"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/sandboxcmd"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/reenact"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// reproduction is what the flags of reproduce say.
type reproduction struct {
	resume, abort    bool
	export           string
	keepNames, yes   bool
	etcds, sensitive []string // of --etcd and --var
}

func Reproduce(ui *console.Console) *cobra.Command {
	var f reproduction
	cmd := &cobra.Command{
		Use:   "reproduce [RUN|FILE]",
		Short: "test how to recover from a stopped run, in a sandbox",
		Long: `Creates a sandbox with the members that the cluster had when the run started,
runs the same playbook there with the same values, and stops it at the same step
and in the same way as the real run. The real hosts are never contacted. Without
RUN it takes the last run. As in a rehearsal, commands and other tasks that a
sandbox cannot isolate are left out and listed.

--resume tests in a new sandbox whether etcdplay resume would succeed, and
--abort whether etcdplay abort would; both together compare them. Without these
flags the sandbox is kept, with runs of its own, so you can experiment by hand.

--export writes a bug report: the run journal, the plan, the playbook and the
inventory, without secrets, and with names and addresses replaced. Anyone can
pass that report as FILE to get to the same step.`,
		Example: `  etcdplay reproduce --resume --abort
  etcdplay reproduce 20261224T021500Z-48c6
  etcdplay reproduce 20261224T021500Z-48c6 --export report.tar.gz`,
		Args:              console.Takes(0, 1, "one run or one bug report"),
		ValidArgsFunction: ui.CompleteRuns,
		RunE: func(_ *cobra.Command, args []string) error {
			return reproduceRun(ui, args, f)
		},
	}
	cmd.Flags().BoolVar(&f.resume, "resume", false, "test whether resume would succeed")
	cmd.Flags().BoolVar(&f.abort, "abort", false, "test whether abort would succeed")
	cmd.Flags().StringVar(&f.export, "export", "", "write a bug report to `FILE` instead")
	cmd.Flags().BoolVar(&f.keepNames, "keep-names", false, "with --export, leave names of hosts and users, addresses and domains as they are")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "run the playbook of a bug report without asking")
	cmd.Flags().StringArrayVar(&f.sensitive, "var", nil, "set a sensitive variable again, `NAME=VALUE`; may be repeated")
	sandboxcmd.AddEtcdFlag(cmd, &f.etcds)
	return cmd
}

// recording is a run that is to be reproduced.
type recording struct {
	*runs.Record
	ref     string // as the operator has named it; "" for the last run
	journal []json.RawMessage
	stop    reenact.Stop
	foreign bool // it is from a bug report, not from this machine
}

// openRecording returns a run of this machine or of a bug report. The caller has to call remove.
func openRecording(ui *console.Console, args []string) (r *recording, remove func(), err error) {
	r, remove = &recording{}, func() {}
	if len(args) > 0 {
		r.ref = args[0]
		if info, err := os.Stat(r.ref); err == nil && !info.IsDir() {
			dir, err := os.MkdirTemp("", "etcdplay-report-")
			if err != nil {
				return nil, remove, err
			}
			remove = func() { _ = os.RemoveAll(dir) } // it holds a copy
			if err := bugreport.Extract(r.ref, dir); err != nil {
				return nil, remove, engine.Tag(fmt.Errorf("%s: %w", r.ref, err), runs.ErrInput)
			}
			r.foreign = true
			if r.Record, err = runs.OpenRun(dir, ""); err != nil {
				return nil, remove, err
			}
		}
	}
	if r.Record == nil {
		if r.Record, err = ui.Site.OpenRun(args...); err != nil {
			return nil, remove, err
		}
	}
	switch r.State {
	case runs.RunGoing:
		return nil, remove, exit.Usagef("", "Run %s is still running. Once it has stopped, it can be reproduced.", r.Identity.ID)
	case runs.RunNotBegun:
		return nil, remove, exit.Usagef("", "Run %s was never started: etcdplay exited before the first task.", r.Identity.ID)
	}
	if r.journal, err = journal.Read(r.Dir); err != nil {
		return nil, remove, engine.Tag(err, runs.ErrState)
	}
	if r.stop, err = reenact.Read(r.journal); err != nil {
		return nil, remove, engine.Tag(err, runs.ErrState)
	}
	return r, remove, nil
}

func reproduceRun(ui *console.Console, args []string, f reproduction) error {
	if f.export != "" && (f.resume || f.abort) {
		return exit.Usagef("", "--export cannot be used with --resume or --abort.")
	}
	if f.keepNames && f.export == "" {
		return exit.Usagef("", "--keep-names needs --export.")
	}
	r, remove, err := openRecording(ui, args)
	defer remove()
	if err != nil {
		return err
	}
	if f.export != "" {
		return exportRun(ui, r, f)
	}
	in := ui.CatchSignals()
	defer in.Stop()
	ui.Notice("reproduce", "", r.title()+" "+r.stop.String())
	if r.stop.Ended() && (f.resume || f.abort) {
		return exit.Usagef("", "There is nothing to resume or to abort.")
	}
	if r.foreign {
		if err := confirmForeign(in.Ctx, ui, r, f); err != nil {
			return err
		}
	}
	p, err := prepareRepetition(ui, r, f)
	if err != nil {
		return err
	}
	if f.resume || f.abort {
		return tryWaysOut(in.Ctx, ui, p, f)
	}
	dir, err := sandbox.DefaultDir("run-" + r.Identity.ID[strings.LastIndex(r.Identity.ID, "-")+1:])
	if err != nil {
		return err
	}
	if err := removeReproduced(dir); err != nil {
		return err
	}
	b, err := bringToStep(in.Ctx, ui, p, dir, false, ui.ShowWork)
	ui.EndWork()
	if err != nil {
		return err
	}
	printReproduced(ui, r, b, f.etcds)
	return nil
}

// confirmForeign asks whether the playbook of a bug report may run here: a sandbox keeps nothing from this
// machine.
func confirmForeign(ctx context.Context, ui *console.Console, r *recording, f reproduction) error {
	if f.yes {
		return nil
	}
	if !ui.CanAsk() {
		return console.NoTerminal("A bug report has a playbook, which can run any program on this machine with your rights. --yes runs it without asking.")
	}
	return ui.Confirm(ctx, r.ref+" has a playbook, which can run any program on this machine with your rights. Do you trust its author?", "Nothing was done.")
}

// title names the run in a sentence.
func (r *recording) title() string {
	return fmt.Sprintf("Run %s (%s on cluster %s)", r.Identity.ID, r.Playbook.Name, r.Cluster)
}

// removeReproduced removes the sandbox of an earlier reproduction of the same run, which has its
// name. It leaves any other sandbox alone.
func removeReproduced(dir string) error {
	s, err := sandbox.Open(dir)
	if errors.Is(err, sandbox.ErrNone) {
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, replayDir)); err != nil {
		return exit.Usagef(advice.Command("sandbox", "down", "--name", s.Name())+" removes it.", "There is another sandbox called %s.", s.Name())
	}
	return sandboxcmd.Remove(context.Background(), s)
}

// printReproduced prints what to type in the sandbox of a reproduced run.
func printReproduced(ui *console.Console, r *recording, b *reproduced, etcds []string) {
	again := []string{"reproduce", r.name(), "--resume", "--abort"}
	for _, e := range etcds {
		again = append(again, "--etcd", e)
	}
	state := "XDG_STATE_HOME=" + b.operator.State + " "
	command := advice.Command
	type line struct{ what, command string }
	lines := []line{
		{"find out whether resume or abort works", command(again...)},
		{"try resume by hand", state + command("resume")},
		{"try abort by hand", state + command("abort", b.run.Identity.ID)},
		{"see where it stopped", state + command("status")},
		{"see its hosts", command("sandbox", "list", "--name", b.box.Name())},
		{"remove it", command("sandbox", "down", "--name", b.box.Name())},
	}
	if r.stop.Ended() {
		lines = lines[3:]
	}
	leftOut, ran := rehearsal.OutsideOf(b.run)
	text := fmt.Sprintf("Sandbox %s is at the same step. The real hosts were not contacted.", b.box.Name())
	if len(ran) > 0 {
		text = fmt.Sprintf("Sandbox %s is at the same step. Apart from the tasks with in_rehearsal, the real hosts were not contacted.", b.box.Name())
	}
	more, commands := "\n"+render.Outside(leftOut, ran), map[string]string{}
	for _, l := range lines {
		more += "\nTo " + l.what + ":\n  " + l.command + "\n"
		commands[l.what] = l.command
	}
	ui.Result(text+more, render.Record{Message: text, Type: "reproduced", Run: b.run.Identity.ID, Data: map[string]any{
		"sandbox": b.box.Name(), "folder": b.box.Dir, "state": b.operator.State, "stop": r.stop, "commands": commands,
		"left_out": leftOut, "ran_outside": ran,
	}})
}

// name returns the run or the bug report as it is typed.
func (r *recording) name() string {
	if r.foreign {
		return r.ref
	}
	return r.Identity.ID
}
