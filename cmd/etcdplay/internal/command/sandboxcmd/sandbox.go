// Package sandboxcmd has the commands that create, break and remove sandboxes, and the demos. It must not know how
// a fault is made: package fault does that.
package sandboxcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/server"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// sandboxFlags select a sandbox.
type sandboxFlags struct {
	name, dir string
}

func (p *sandboxFlags) folderPath() (string, error) {
	if p.dir != "" {
		if p.name != "" {
			return "", exit.Usagef("", "--name and --dir cannot be used together.")
		}
		return p.dir, nil
	}
	dir, err := sandbox.DefaultDir(p.name)
	if err != nil {
		return "", engine.Tag(err, runs.ErrInput)
	}
	return dir, nil
}

// openSandbox opens the sandbox that the flags name.
func (p *sandboxFlags) openSandbox() (*sandbox.Sandbox, error) {
	dir, err := p.folderPath()
	if err != nil {
		return nil, err
	}
	s, err := sandbox.Open(dir)
	if errors.Is(err, sandbox.ErrNone) {
		return nil, exit.Usagef("etcdplay sandbox up creates one.", "There is no sandbox in %s.", dir)
	}
	return s, err
}

// onSandbox makes the RunE of a command that works on the chosen sandbox, and ends with Ctrl-C.
func (p *sandboxFlags) onSandbox(ui *console.Console, do func(context.Context, *sandbox.Sandbox, []string) error) func(*cobra.Command, []string) error {
	return func(_ *cobra.Command, args []string) error {
		s, err := p.openSandbox()
		if err != nil {
			return err
		}
		in := ui.CatchSignals()
		defer in.Stop()
		return do(in.Ctx, s, args)
	}
}

func Sandbox(ui *console.Console, replay *cobra.Command) *cobra.Command {
	var p sandboxFlags
	cmd := &cobra.Command{
		Use:   "sandbox COMMAND",
		Short: "create and break local practice clusters of real etcd",
		Long: `A sandbox is a local etcd cluster to practice on. Its hosts are simulated in a
directory, and each runs a real etcd process on a loopback address. It needs no
root and no systemd. Playbooks run on it as on any cluster, with the inventory
that it writes.`,
		Args: cobra.ArbitraryArgs,
		RunE: console.RefuseWithoutCommand,
	}
	cmd.PersistentFlags().StringVar(&p.name, "name", "", "`NAME` of the sandbox (default \"demo\")")
	cmd.PersistentFlags().StringVar(&p.dir, "dir", "", "`DIR` of the sandbox, instead of a name")
	cmd.AddCommand(
		sandboxUpCommand(ui, &p), sandboxDownCommand(ui, &p), sandboxListCommand(ui, &p), sandboxExecCommand(ui, &p),
		sandboxHostCommand(ui, &p, "kill HOST[,HOST…]", "kill the etcd process on a host; it is restarted", "killed", (*sandbox.Sandbox).Kill),
		sandboxWreckCommand(ui, &p),
		sandboxHostCommand(ui, &p, "stop HOST[,HOST…]", "power off a host", "stopped", (*sandbox.Sandbox).StopHost),
		sandboxStartCommand(ui, &p),
		sandboxSuperviseCommand(ui), sandboxEtcdCommand(), sandboxListenCommand(), replay,
	)
	return cmd
}

func sandboxUpCommand(ui *console.Console, p *sandboxFlags) *cobra.Command {
	var o sandbox.Options
	var etcds []string
	cmd := &cobra.Command{
		Use:   "up",
		Short: "create a sandbox with a running cluster",
		Args:  console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			var err error
			if o.Dir, err = p.folderPath(); err != nil {
				return err
			}
			if o.Cluster != "" {
				o.NamePrefix = cmp.Or(o.NamePrefix, strings.ToLower(strings.ReplaceAll(o.Cluster, ".", "-"))+"-etcd-")
			}
			if err := ChooseEtcd(&o, etcds); err != nil {
				return err
			}
			in := ui.CatchSignals()
			defer in.Stop()
			s, err := Make(in.Ctx, ui, o)
			if err != nil {
				return err
			}
			printSandbox(ui, s)
			return nil
		},
	}
	cmd.Flags().IntVar(&o.Members, "members", 3, "number of members; 0 creates empty hosts, for bootstrap")
	cmd.Flags().IntVar(&o.Spares, "spares", 1, "number of additional hosts without a member")
	cmd.Flags().StringVar(&o.Cluster, "cluster", "", "`NAME` of the cluster (default \"demo\")")
	cmd.Flags().StringVar(&o.NamePrefix, "host-prefix", "", "`TEXT` before the number in the names of hosts (default: the cluster's name and \"-etcd-\")")
	AddEtcdFlag(cmd, &etcds)
	cmd.Flags().IntVar(&o.API, "api", 3, "API `VERSION` of etcd that playbooks use; 2 requires --etcd with version 3.4 or 3.5")
	cmd.Flags().BoolVar(&o.Debian, "debian", false, "use the file layout of Debian's etcd package, not that of Container Linux")
	cmd.Flags().BoolVar(&o.TLS, "tls", false, "use TLS; peers and clients need certificates too")
	cmd.Flags().BoolVar(&o.Auth, "auth", false, "enable etcd authentication, with a generated root password")
	return cmd
}

// upTimeout is how long the start of a whole sandbox, or its end, may take.
const upTimeout = time.Minute

// seedTimeout is how long the start may take if members begin with a snapshot, which has to be
// copied for each.
const seedTimeout = time.Hour

// Make creates a sandbox and starts it. Without o.Progress, the screen shows how far it is.
func Make(ctx context.Context, ui *console.Console, o sandbox.Options) (*sandbox.Sandbox, error) {
	return MakeWithPassword(ctx, ui, o, "")
}

// MakeWithPassword is Make with a given password for root, if the sandbox has authentication; "" means a new one.
func MakeWithPassword(ctx context.Context, ui *console.Console, o sandbox.Options, password string) (*sandbox.Sandbox, error) {
	timeout := upTimeout
	if o.Seed != nil {
		timeout = seedTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if o.Progress == nil {
		o.Progress = ui.ShowWork
		defer ui.EndWork()
	}
	s, err := sandbox.Up(ctx, o)
	if err != nil {
		return nil, err
	}
	if o.Auth && password != "" {
		if err := os.WriteFile(s.PasswordFile(), []byte(password+"\n"), 0o600); err != nil {
			return nil, errors.Join(err, Remove(ctx, s))
		}
	}
	if o.Auth && o.Members > 0 && o.Seed == nil { // seeded data has authentication already
		o.Progress("enabling authentication")
		if err := enableAuth(ctx, s); err != nil {
			return nil, errors.Join(err, Remove(ctx, s))
		}
	}
	return s, nil
}

func printSandbox(ui *console.Console, s *sandbox.Sandbox) {
	var b strings.Builder
	fmt.Fprintf(&b, "Sandbox %s is up, in %s\n\n", s.Name(), s.Dir)
	for _, h := range s.Hosts() {
		what := "member"
		if h.Spare {
			what = "spare"
		}
		fmt.Fprintf(&b, "  %s\t%s\t%s", h.Name, what, h.ClientURL())
		if h.Version != "" {
			fmt.Fprintf(&b, "\tetcd %s", h.Version)
		}
		fmt.Fprintln(&b)
	}
	if dir := s.PKI(); dir != "" {
		fmt.Fprintf(&b, "\nCertificates are in %s.\n", dir)
	}
	if file := s.PasswordFile(); file != "" {
		fmt.Fprintf(&b, "\nThe password of the etcd user root is in %s.\n", file)
		if s.Hosts()[0].Spare {
			b.WriteString("After the bootstrap, create that user and enable authentication with etcdctl.\n")
		}
	}
	fmt.Fprintf(&b, "\nTo use it from any directory:\n\n  export ETCDPLAY_INVENTORY=%s\n", s.Inventory())
	ui.Result(report.Table(b.String()), render.Record{
		Message: "sandbox " + s.Name() + " is up", Type: "sandbox",
		Data: map[string]any{"folder": s.Dir, "inventory": s.Inventory(), "hosts": s.Hosts()},
	})
}

func sandboxDownCommand(ui *console.Console, p *sandboxFlags) *cobra.Command {
	var keep bool
	cmd := &cobra.Command{
		Use:   "down",
		Short: "stop and remove a sandbox",
		Args:  console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			s, err := p.openSandbox()
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(context.Background(), upTimeout)
			defer cancel()
			if err := s.Down(ctx, keep); err != nil {
				return err
			}
			ui.PrintText("sandbox", s.Name(), "Sandbox "+s.Name()+" is down.\n")
			return nil
		},
	}
	cmd.Flags().BoolVar(&keep, "keep", false, "keep the directory; etcdplay sandbox start starts it again")
	return cmd
}

func sandboxStartCommand(ui *console.Console, p *sandboxFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "start [HOST[,HOST…]]",
		Short: "start a stopped host; without HOST, the sandbox and all its stopped hosts",
		Args:  console.Takes(0, 1, "one host, or a comma-separated list"),
		RunE: p.onSandbox(ui, func(ctx context.Context, s *sandbox.Sandbox, args []string) error {
			if len(args) == 0 {
				return startSandbox(ctx, ui, s)
			}
			return changeSandboxHosts(ctx, ui, s, args[0], "started", (*sandbox.Sandbox).StartHost)
		}),
	}
}

// startSandbox starts the sandbox and all hosts that are off.
func startSandbox(ctx context.Context, ui *console.Console, s *sandbox.Sandbox) error {
	if err := s.Start(ctx); err != nil {
		return err
	}
	hosts, err := s.List(ctx)
	if err != nil {
		return err
	}
	for _, h := range hosts {
		if h.On {
			continue
		}
		if err := changeSandboxHosts(ctx, ui, s, h.Name, "started", (*sandbox.Sandbox).StartHost); err != nil {
			return err
		}
	}
	ui.PrintText("sandbox", s.Name(), "Sandbox "+s.Name()+" is started.\n")
	return nil
}

// sandboxSuperviseCommand is the supervisor process of a sandbox: this program, started
// by sandbox up.
func sandboxSuperviseCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:    "supervise DIR",
		Hidden: true,
		Args:   console.Takes(1, 1, "the directory of a sandbox"),
		RunE: func(_ *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return sandbox.Supervise(ctx, args[0])
		},
	}
}

// sandboxEtcdCommand is the built-in etcd server: this program, started by the units of a
// sandbox.
func sandboxEtcdCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "etcd -- [ARGUMENT…]",
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 && args[0] == "--" {
				args = args[1:]
			}
			return server.RunEtcd(args)
		},
	}
}

// Remove removes a sandbox, also if ctx has ended.
func Remove(ctx context.Context, s *sandbox.Sandbox) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), upTimeout)
	defer cancel()
	return s.Down(ctx, false)
}
