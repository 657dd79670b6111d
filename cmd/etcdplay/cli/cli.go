// Package cli is etcdplay's command line as a library. A program that calls Main is an etcdplay
// with all commands, and with the task types that it adds: see docs/how-to/extending.md. It must not know what a
// command does.
//
// It only puts the commands together. They are in the packages of internal/command, and print through
// internal/console. Begin reading at console.Play, which plans, asks and runs.
package cli

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/server"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// Options say how a site's etcdplay differs from the released one.
type Options struct {
	// Types are task types besides the shipped ones. A name that is taken is an error.
	Types []*engine.Type
}

// Main runs the command of os.Args and returns the exit code. Call it first in main: the program
// also starts itself, on hosts, in sandboxes, for scenarios and for the clusters of a fleet run.
func Main(o Options) int {
	server.ServeHost()
	server.ServeScenario()
	return run(o, os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.Environ())
}

// run is Main with other arguments, streams and environment.
func run(o Options, args []string, stdin io.Reader, stdout, stderr io.Writer, env []string) int {
	ui := console.New(args, stdin, stdout, stderr, env)
	if err := ui.Site.AddTypes(o.Types); err != nil {
		return ui.ReportError(err)
	}
	root := rootCommand(ui)
	root.SetArgs(normalizeFlags(args))
	root.SetIn(stdin)
	root.SetOut(console.Writer(ui.Screen.Print))
	root.SetErr(console.Writer(ui.Screen.Tell))
	return ui.ReportError(execute(ui, root, args))
}

// execute runs the command. The hidden commands are servers, and processes that another etcdplay starts and reads.
func execute(ui *console.Console, root *cobra.Command, args []string) error {
	if cmd, _, err := root.Find(args); err == nil && !cmd.Hidden {
		defer ui.FillSilences(cmd.CommandPath())()
		defer tidy(ui)
	}
	return root.Execute()
}

// tidy removes the plain data that killed commands have left. It comes last, so that a resume can still use its own files.
func tidy(ui *console.Console) {
	scratch.Sweep(os.TempDir())
	if state, err := ui.Site.StateDir(); err == nil {
		_ = backup.Tidy(state) // the commands that plan or run report what stays
	}
}

// normalizeFlags turns -check and -diff, as gofmt and terraform write them, into
// --check and --diff.
func normalizeFlags(args []string) []string {
	out := make([]string, 0, len(args))
	for i, arg := range args {
		if arg == "--" {
			return append(out, args[i:]...)
		}
		if arg == "-check" || arg == "-diff" {
			arg = "-" + arg
		}
		out = append(out, arg)
	}
	return out
}
