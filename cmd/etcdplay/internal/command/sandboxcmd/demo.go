package sandboxcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func Demo(ui *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "replace a failed member of a real etcd cluster on this machine",
		Long: `Starts a cluster of three members on this machine, writes keys, destroys the
data of a member, replaces that member with the playbook replace-member, and
checks that no key is lost. It needs no root, and removes everything at the end.`,
		Args: console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error { return runDemo(ui) },
	}
	cmd.AddCommand(demoFleetCommand(ui))
	return cmd
}

const (
	demoKeyCount   = 1000
	demoFailedHost = "demo-etcd-2"
)

// demonstration is one run of the demo. All its files are below dir.
type demonstration struct {
	ui      *console.Console
	ctx     context.Context // ends with Ctrl-C
	dir     string
	sandbox *sandbox.Sandbox
	client  *clientv3.Client
	step    int
	started time.Time
}

func runDemo(ui *console.Console) error {
	d := &demonstration{}
	return d.play(ui, d.stopCluster, d.startCluster, d.writeKeys, d.wreckMember, d.replaceMember, d.verifyResult)
}

// play sets the demonstration up, calls the acts until one fails, and then stop.
func (d *demonstration) play(ui *console.Console, stop func() error, acts ...func() error) (err error) {
	in := ui.CatchSignals()
	defer in.Stop()
	dir, err := os.MkdirTemp("", "etcdplay-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	*d = demonstration{ui: ui.WithOwnState(dir), ctx: in.Ctx, dir: dir, started: time.Now()}
	defer func() { err = cmp.Or(err, stop()) }()
	for _, act := range acts {
		if err := act(); in.Ctx.Err() != nil {
			return exit.With(runs.ExitInterrupted)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// printStep announces the next step.
func (d *demonstration) printStep(format string, args ...any) {
	d.step++
	text := fmt.Sprintf(format, args...)
	d.ui.Result(fmt.Sprintf("\n%d. %s\n", d.step, text), render.Record{Message: text, Type: "demo"})
}

// printNote adds a line to the step.
func (d *demonstration) printNote(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	d.ui.Result("   "+text+"\n", render.Record{Message: text, Type: "demo"})
}

func (d *demonstration) startCluster() error {
	d.printStep("Starting a cluster of three members: real etcd processes, on loopback addresses.")
	if err := d.startSandbox(sandbox.Options{Dir: filepath.Join(d.dir, "sandbox"), Members: 3}); err != nil {
		return err
	}
	for _, h := range d.sandbox.Hosts() {
		d.printNote("%s serves %s", h.Name, h.ClientURL())
	}
	return nil
}

func (d *demonstration) startSandbox(o sandbox.Options) (err error) {
	if d.sandbox, err = Make(d.ctx, d.ui, o); err != nil {
		return err
	}
	d.client, err = NewClient(d.sandbox, d.endpoints(), "")
	return err
}

func (d *demonstration) endpoints() []string {
	var urls []string
	for _, h := range d.sandbox.Hosts() {
		if !h.Spare {
			urls = append(urls, h.ClientURL())
		}
	}
	return urls
}

func (d *demonstration) demoKeys() demoKeys { return demoKeys{client: d.client, count: demoKeyCount} }

// withTimeout limits one step that uses etcd to 20 s.
func (d *demonstration) withTimeout(act func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(d.ctx, 20*time.Second)
	defer cancel()
	err := act(ctx)
	if d.ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	return err
}

func (d *demonstration) writeKeys() error {
	d.printStep("Writing %d keys.", demoKeyCount)
	return d.withTimeout(d.demoKeys().writeAll)
}

func (d *demonstration) wreckMember() error {
	d.printStep("Disaster: killing member %s and destroying its data.", demoFailedHost)
	if err := d.sandbox.Wreck(d.ctx, demoFailedHost); err != nil {
		return err
	}
	return d.withTimeout(func(ctx context.Context) error {
		host, err := d.sandbox.Host(ctx, demoFailedHost)
		if err != nil {
			return err
		}
		u, err := host.Unit(ctx, sandbox.Unit)
		if err != nil {
			return err
		}
		d.printNote("%s: %s is %s (%s)", demoFailedHost, sandbox.Unit, u.ActiveState, u.SubState)
		return nil
	})
}

func (d *demonstration) replaceMember() error {
	d.printStep("Running the playbook replace-member: first its plan, then the run.")
	d.printNote("%s", advice.Command("run", "replace-member", "--var", "failed="+demoFailedHost, "-i", d.sandbox.Inventory(), "--yes"))
	d.ui.Result("\n")
	t := site.Target{Inventory: d.sandbox.Inventory(), Vars: []string{"failed=" + demoFailedHost}}
	return d.ui.Play(operation.Request{Playbook: "replace-member", Target: t, Yes: true})
}

// verifyResult checks what the demo promises: no key is lost, all members are equal,
// and the old data is kept.
func (d *demonstration) verifyResult() error {
	d.printStep("Checking the result.")
	if err := d.withTimeout(d.demoKeys().checkAll); err != nil {
		return fmt.Errorf("reading the keys back: %w", err)
	}
	d.printNote("all %d keys are there, with the values that were written", demoKeyCount)
	err := d.withTimeout(func(ctx context.Context) error {
		rev, hash, err := d.demoKeys().compareHashes(ctx, d.endpoints())
		if err == nil {
			d.printNote("HashKV at revision %d is %08x on all %d members", rev, hash, len(d.endpoints()))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("comparing the members: %w", err)
	}
	if err := d.withTimeout(d.checkOldData); err != nil {
		return fmt.Errorf("looking for the old data: %w", err)
	}
	return nil
}

// checkOldData checks that the data which the run moved aside is still there.
func (d *demonstration) checkOldData(ctx context.Context) error {
	r, err := d.ui.Site.OpenRun()
	if err != nil {
		return err
	}
	for _, t := range r.Tasks {
		to := report.StringAttr(t.Results, "to")
		if t.Host != demoFailedHost || !strings.Contains(to, r.Identity.ID) {
			continue
		}
		host, err := d.sandbox.Host(ctx, t.Host)
		if err != nil {
			return err
		}
		inside, err := host.ReadDir(ctx, to)
		if err != nil {
			return err
		}
		if len(inside) == 0 {
			return fmt.Errorf("%s is empty", to)
		}
		d.printNote("the old data of %s is kept: %s", t.Host, to)
		return nil
	}
	return fmt.Errorf("run %s has not moved any data aside", r.Identity.ID)
}

func (d *demonstration) stopCluster() error {
	err := d.stopSandbox()
	if err == nil && d.sandbox != nil {
		d.printDone("The cluster is")
	}
	return err
}

func (d *demonstration) printDone(subject string) {
	d.printStep("Done in %s. %s stopped and removed.", render.Span(time.Since(d.started)), subject)
}

// stopSandbox stops and removes whatever was started.
func (d *demonstration) stopSandbox() error {
	if d.client != nil {
		// Its connections end with the members in a moment anyway.
		_ = d.client.Close()
	}
	if d.sandbox == nil {
		return nil
	}
	if err := Remove(d.ctx, d.sandbox); err != nil {
		return fmt.Errorf("stopping the sandbox: %w", err)
	}
	return nil
}
