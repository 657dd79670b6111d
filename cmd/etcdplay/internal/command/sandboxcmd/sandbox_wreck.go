package sandboxcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/sandboxcmd/fault"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func sandboxWreckCommand(ui *console.Console, p *sandboxFlags) *cobra.Command {
	var (
		kind       string
		undo, list bool
	)
	cmd := &cobra.Command{
		Use:   "wreck HOST[,HOST…]",
		Short: "corrupt the data of a member, or cause another fault",
		Long: `Breaks the hosts for real. Without --how, it kills their members and corrupts
their data. Some faults, such as an expired certificate, need manual action;
--undo performs that action, but does not start etcd.

If the fault does not apply to the sandbox in its current state, the exit code is 2.`,
		Example: `  etcdplay sandbox wreck --list
  etcdplay sandbox wreck demo-etcd-1,demo-etcd-2 --how log-missing`,
		Args: func(cmd *cobra.Command, args []string) error {
			if list {
				return console.Takes(0, 0, "")(cmd, args)
			}
			return console.Takes(1, 1, "one host, or several with commas between them")(cmd, args)
		},
		RunE: func(_ *cobra.Command, args []string) error {
			if list {
				listFaults(ui)
				return nil
			}
			s, err := p.openSandbox()
			if err != nil {
				return err
			}
			in := ui.CatchSignals()
			defer in.Stop()
			return wreck(in.Ctx, ui, s, strings.Split(args[0], ","), kind, undo)
		},
	}
	cmd.Flags().StringVar(&kind, "how", "", "`KIND` of fault (default \""+fault.Default+"\")")
	cmd.Flags().BoolVar(&undo, "undo", false, "perform the manual action that the fault needs")
	cmd.Flags().BoolVar(&list, "list", false, "list the kinds of faults")
	_ = cmd.RegisterFlagCompletionFunc("how", func(*cobra.Command, []string, string) (kinds []string, _ cobra.ShellCompDirective) { // the flag exists
		for _, f := range fault.All() {
			kinds = append(kinds, cobra.CompletionWithDesc(f.Kind, f.Summary))
		}
		return kinds, cobra.ShellCompDirectiveNoFileComp
	})
	return cmd
}

func wreck(ctx context.Context, ui *console.Console, s *sandbox.Sandbox, hosts []string, kind string, undo bool) error {
	for _, host := range hosts {
		if err := checkSandboxHost(s, host); err != nil {
			return err
		}
	}
	if kind == "" && !undo {
		return changeSandboxHosts(ctx, ui, s, strings.Join(hosts, ","), "wrecked", (*sandbox.Sandbox).Wreck)
	}
	const hint = "etcdplay sandbox wreck --list lists the kinds."
	all := fault.All()
	at := slices.IndexFunc(all, func(f fault.Fault) bool { return f.Kind == kind })
	switch {
	case kind == "":
		return exit.Usagef(hint, "--undo needs --how with the kind of the fault.")
	case at < 0:
		return exit.Usagef(hint, "There is no fault of the kind %q.", kind)
	}
	password, err := ReadPassword(s)
	if err != nil {
		return err
	}
	do, verb, done := all[at].Apply, "cause", " is wrecked: "+all[at].Summary
	if undo {
		do, verb, done = all[at].Undo, "undo", " no longer has the fault "+kind
	}
	err = do(ctx, fault.Target{Sandbox: s, Hosts: hosts, Connect: func(url string) (*clientv3.Client, error) {
		return NewClient(s, []string{url}, password)
	}})
	if errors.As(err, new(*fault.UnfitError)) {
		err = engine.Tag(err, runs.ErrInput)
	}
	if err != nil {
		return fmt.Errorf("cannot %s the fault %s: %w", verb, kind, err)
	}
	if all[at].Cluster {
		ui.PrintText("sandbox", s.Name(), "Sandbox "+s.Name()+done+".\n")
		return nil
	}
	for _, host := range hosts {
		ui.PrintText("sandbox", host, host+done+".\n")
	}
	return nil
}

func listFaults(ui *console.Console) {
	var records []render.Record
	var b strings.Builder
	fmt.Fprintln(&b, "KIND\tMANUAL ACTION\tFAULT")
	for _, f := range fault.All() {
		fmt.Fprintf(&b, "%s\t%s\t%s\n", f.Kind, cmp.Or(f.Need, "-"), f.Summary)
		records = append(records, render.Record{Message: f.Kind + ": " + f.Summary, Type: "fault", Data: f})
	}
	ui.Result(report.Table(b.String()), records...)
}

// sandboxListenCommand is a web server without pages, which takes a port from etcd.
func sandboxListenCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "listen ADDRESS",
		Hidden: true,
		Args:   console.Takes(1, 1, "an address with a port"),
		RunE: func(_ *cobra.Command, args []string) error {
			return http.ListenAndServe(args[0], http.NotFoundHandler())
		},
	}
}
