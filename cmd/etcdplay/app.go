package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/playbooks"
)

// app is what all commands share: input, environment and output.
type app struct {
	stdin io.Reader
	env   map[string]string
	// environ is the same in the form of os.Environ.
	environ         []string
	screen          *render.Screen
	json            bool // one JSON object a line instead of text
	nagios          bool // one line for monitoring, of etcdplay check
	interactive     bool // stdin is a terminal, so that questions can be asked
	folds           bool // a phase that has succeeded is shown as one line
	findingsPrinted bool // findings were printed, so that further ones follow a blank line
	now             func() time.Time
	// shippedFS holds the playbooks that come with the program; for a resumed run, in the
	// versions that it started with.
	shippedFS fs.FS
	// job is what this process does for a fleet; nil if an operator has started it.
	job *jobProcess
	// sent reads the files that came with a fleet run, instead of those on disk; nil for other runs.
	sent fileReader
}

func newApp(args []string, stdin io.Reader, stdout, stderr io.Writer, env []string) *app {
	a := &app{stdin: stdin, env: map[string]string{}, environ: env, interactive: isTerminal(stdin), now: time.Now, shippedFS: playbooks.FS}
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		a.env[name] = value
	}
	verbose := false
	// These are read before cobra parses anything, so that they also apply to
	// errors about the flags.
	colour := a.env["NO_COLOR"] == "" && a.env["TERM"] != "dumb"
	for _, arg := range args {
		switch arg {
		case "--":
			args = nil
		case "--json", "--json=true":
			a.json = true
		case "--nagios", "--nagios=true":
			a.nagios = true
		case "--no-color", "--no-color=true":
			colour = false
		case "--verbose", "--verbose=true":
			verbose = true
		}
		if args == nil {
			break
		}
	}
	colour = colour && !a.json
	a.screen = &render.Screen{
		Out:   stdout,
		Err:   stderr,
		Paint: render.Paint{On: colour && isTerminal(stdout), Verbose: verbose},
		Warn:  render.Paint{On: colour && isTerminal(stderr), Verbose: verbose},
		Live:  !a.json && a.env["TERM"] != "dumb" && isTerminal(stderr),
	}
	a.screen.Width, a.screen.Height = terminalSize(stderr)
	a.folds = a.screen.Live && isTerminal(stdout) && !verbose
	return a
}

// isTerminal reports whether f is a file on a terminal.
func isTerminal(f any) bool {
	file, ok := f.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// terminalSize returns the width and height of the terminal in cells, zero if f is none.
func terminalSize(f any) (width, height int) {
	if file, ok := f.(*os.File); ok {
		if w, h, err := term.GetSize(int(file.Fd())); err == nil {
			return w, h
		}
	}
	return 0, 0
}

func (a *app) rootCommand() *cobra.Command {
	cobra.EnableCommandSorting = false // commandGroups has the order
	root := &cobra.Command{
		Use:   "etcdplay",
		Short: "run etcd's dangerous operations from playbooks",
		Long: `etcdplay runs dangerous operations on an etcd cluster, such as replacing a dead
member, from playbooks. You can read a playbook, rehearse it, run it, interrupt
it and resume it.`,
		Example: `  etcdplay demo
  etcdplay plan replace-member --var failed=demo-etcd-2
  etcdplay run replace-member --var failed=demo-etcd-2
  etcdplay resume`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		Args:              cobra.ArbitraryArgs,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && !a.json {
				cmd.SetOut(a.screen.Err)
				return errors.Join(cmd.Help(), exitWith(runs.ExitInput))
			}
			if len(args) == 0 {
				return noCommand(cmd)
			}
			return unknownCommand(cmd, args[0])
		},
	}
	root.PersistentFlags().Bool("json", false, "print one JSON object per line")
	root.PersistentFlags().Bool("no-color", false, "do not use colour, even on a terminal")
	root.PersistentFlags().Bool("verbose", false, "list all tasks, also those that only read or check")
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(&cobra.Command{Use: "help [COMMAND]", Short: "show the help of a command", Hidden: true, RunE: func(cmd *cobra.Command, args []string) error {
		target, _, err := root.Find(args)
		if err != nil || (target == root && len(args) > 0) {
			return unknownCommand(root, strings.Join(args, " "))
		}
		return target.Help()
	}})
	root.SetHelpCommandGroupID("program")
	for _, g := range a.commandGroups() {
		root.AddGroup(&cobra.Group{ID: g.id, Title: g.title})
		for _, c := range g.commands {
			c.GroupID = g.id
			root.AddCommand(c)
		}
	}
	a.setHelpLayout(root)
	return root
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
