package sandboxcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// sandboxHostCommand returns a command that calls do for each host that is named.
func sandboxHostCommand(ui *console.Console, p *sandboxFlags, use, short, done string, do func(*sandbox.Sandbox, context.Context, string) error) *cobra.Command {
	return &cobra.Command{
		Use:   use,
		Short: short,
		Args:  console.Takes(1, 1, "one host, or a comma-separated list"),
		RunE: p.onSandbox(ui, func(ctx context.Context, s *sandbox.Sandbox, args []string) error {
			return changeSandboxHosts(ctx, ui, s, args[0], done, do)
		}),
	}
}

// changeSandboxHosts calls do for each host of a comma-separated list. If a name is wrong, it changes nothing.
func changeSandboxHosts(ctx context.Context, ui *console.Console, s *sandbox.Sandbox, list, done string, do func(*sandbox.Sandbox, context.Context, string) error) error {
	hosts := strings.Split(list, ",")
	for _, host := range hosts {
		if err := checkSandboxHost(s, host); err != nil {
			return err
		}
	}
	for _, host := range hosts {
		if err := do(s, ctx, host); err != nil {
			return err
		}
		ui.PrintText("sandbox", host, host+" is "+done+".\n")
	}
	return nil
}

func checkSandboxHost(s *sandbox.Sandbox, host string) error {
	var names []string
	for _, h := range s.Hosts() {
		if h.Name == host {
			return nil
		}
		names = append(names, h.Name)
	}
	return exit.Usagef("Its hosts are: "+strings.Join(names, ", ")+".", "Sandbox %s has no host %q.", s.Name(), host)
}

func sandboxListCommand(ui *console.Console, p *sandboxFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "list sandboxes and the state of their hosts",
		Args:  console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			var all []*sandbox.Sandbox
			var err error
			if p.name != "" || p.dir != "" {
				var s *sandbox.Sandbox
				if s, err = p.openSandbox(); err == nil {
					all = append(all, s)
				}
			} else {
				all, err = sandbox.Find()
			}
			if err != nil {
				return err
			}
			return listSandboxes(ui, all)
		},
	}
}

func listSandboxes(ui *console.Console, all []*sandbox.Sandbox) error {
	in := ui.CatchSignals()
	defer in.Stop()
	var b strings.Builder
	fmt.Fprintln(&b, "SANDBOX\tHOST\tPOWER\tETCD\tCLIENT URL")
	for _, s := range all {
		hosts, err := s.List(in.Ctx)
		if err != nil {
			return err
		}
		readSchemes(in.Ctx, s, hosts)
		for _, h := range hosts {
			power, unit := "off", "-"
			if h.On {
				power, unit = "on", h.Unit.ActiveState
			}
			ui.Result("", render.Record{Message: h.Name + ": " + power, Type: "sandbox_host", Host: h.Name, Data: map[string]any{
				"sandbox": s.Name(), "folder": s.Dir, "inventory": s.Inventory(), "on": h.On, "unit": unit, "client_url": h.ClientURL(), "peer_url": h.PeerURL(),
			}})
			fmt.Fprintf(&b, "%s\t%s\t%s\t%s\t%s\n", s.Name(), h.Name, power, unit, h.ClientURL())
		}
	}
	if len(all) == 0 {
		ui.Remark("There are no sandboxes.\n")
	} else {
		ui.Result(report.Table(b.String()))
	}
	return nil
}

// readSchemes gives the hosts the https that playbooks have turned on since the sandbox was created. A host that
// is off, or has no member, is shown like the first one that has.
func readSchemes(ctx context.Context, s *sandbox.Sandbox, hosts []sandbox.Status) {
	members := map[string]engine.MemberSpec{}
	var first engine.MemberSpec
	for _, h := range slices.Backward(hosts) {
		if host, err := sandbox.Dial(ctx, s.Dir, h.Name); err == nil && h.On {
			if found, err := etcdunit.FindInstallation(ctx, host, s.Unit()); err == nil && len(found.Member.PeerURLs) > 0 {
				members[h.Name], first = found.Member, found.Member
			}
		}
	}
	hasHTTPS := func(urls []string) bool { return strings.Contains(strings.Join(urls, ","), "https://") }
	for i := range hosts {
		h := &hosts[i]
		m, isRead := members[h.Name]
		if !isRead {
			m = first
		}
		if !h.Secure && hasHTTPS(m.ListenClientURLs) {
			h.Secure, h.PlainPeers = true, !hasHTTPS(m.PeerURLs)
		}
	}
}

func sandboxExecCommand(ui *console.Console, p *sandboxFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "exec HOST -- PROGRAM [ARGUMENT…]",
		Short: "run a program on a host of a sandbox",
		Args:  console.Takes(2, -1, "a host and a program"),
		RunE: p.onSandbox(ui, func(ctx context.Context, s *sandbox.Sandbox, args []string) error {
			defer ui.Idle()() // stderr is the program's
			if err := checkSandboxHost(s, args[0]); err != nil {
				return err
			}
			host, err := s.Host(ctx, args[0])
			if err != nil {
				return err
			}
			r, err := host.Run(ctx, conn.Command{Argv: args[1:]})
			if err != nil {
				return err
			}
			ui.Result(string(r.Stdout), render.Record{Message: "program ended", Type: "exec", Host: args[0], Data: map[string]any{
				"exit_code": r.ExitCode, "stdout": string(r.Stdout), "stderr": string(r.Stderr), "truncated": r.Truncated,
			}})
			ui.Remark(string(r.Stderr))
			return exit.With(r.ExitCode)
		}),
	}
}
