package runcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	gossh "golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/approval"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// approveFlags are those of etcdplay approve.
type approveFlags struct {
	inventory, key, signature string
	yes                       bool
}

func approveCommand(ui *console.Console) *cobra.Command {
	var f approveFlags
	cmd := &cobra.Command{
		Use:   "approve PLAN",
		Short: "approve a saved plan, with your SSH key",
		Long: `Shows a plan that etcdplay plan -o has saved, asks, and adds your approval to the
file: a signature with your SSH key. No host is contacted. It takes the first key
of your SSH agent or of ~/.ssh that the inventory allows. The plan of
etcdplay fleet run -o is approved in the same way, for all its clusters at once.

With --signature, it adds a signature that somebody else has made, or all
approvals of another copy of the plan.`,
		Example: `  etcdplay plan upgrade --var to=3.6.16 -o plan.json
  etcdplay approve plan.json
  etcdplay run plan.json`,
		Args: console.Takes(1, 1, "one plan, see etcdplay plan -o"),
		RunE: func(_ *cobra.Command, args []string) error {
			return approvePlan(ui, args[0], f)
		},
	}
	cmd.Flags().StringVarP(&f.inventory, "inventory", "i", "", "inventory `FILE` that says who may approve (default: the one of the plan)")
	cmd.Flags().StringVar(&f.key, "key", "", "`FILE` with the private key to sign with, or with its public key if an SSH agent has it")
	cmd.Flags().StringVar(&f.signature, "signature", "", "add the signature in `FILE`, made by ssh-keygen -Y sign, or the approvals of another copy of the plan")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "approve without asking")
	return cmd
}

// approving is a plan while somebody approves it.
type approving struct {
	ui   *console.Console
	path string
	plan *planfile.File
	// fleet is nil unless the file is the plan of a fleet run. plan then has its hash and its approvals, and
	// the content of the plan whose inventory has the rule.
	fleet *operation.FleetPlan
	rule  engine.ApprovalRule // zero if the inventory demands nothing, or is not known
	// signers is nil if the rule is zero.
	signers *approval.Signers
}

func approvePlan(ui *console.Console, path string, f approveFlags) error {
	p, err := openForApproval(ui, path, f.inventory)
	if err != nil {
		return err
	}
	if f.signature != "" {
		added, err := p.read(f.signature)
		if err != nil {
			return err
		}
		return p.add(added)
	}
	if !f.yes && !ui.CanAsk() {
		return console.NoTerminal("--yes approves without asking.")
	}
	in := ui.CatchSignals()
	defer in.Stop()
	defer ui.Idle()() // an agent may wait until its key is touched
	key, done, err := p.chooseKey(in.Ctx, f.key)
	if err != nil {
		return err
	}
	defer done()
	if p.has(key.PublicKey()) || p.hasPerson(key.PublicKey()) {
		ui.Notice("approval", "", "You have approved this plan already.")
		return p.add(nil)
	}
	if err := p.show(); err != nil {
		return err
	}
	if !f.yes {
		if err := ui.Confirm(in.Ctx, "Approve this plan?", "The plan was not approved."); err != nil {
			return err
		}
	}
	if strings.HasPrefix(key.PublicKey().Type(), "sk-") {
		ui.Notice("approval", "", "Touch your hardware key.")
	}
	s, err := approval.Sign(p.plan.Hash, key)
	if in.Ctx.Err() != nil {
		return runs.ErrInterrupted
	}
	if err != nil {
		return engine.Tag(fmt.Errorf("the plan cannot be signed: %w", err), runs.ErrInput)
	}
	return p.add([]planfile.Signature{s})
}

// openForApproval reads a plan, and what its inventory demands.
func openForApproval(ui *console.Console, path, inventory string) (*approving, error) {
	if _, err := site.ReadInput(input.Plan, path); err != nil {
		return nil, err
	}
	f, whole, err := readAnyPlan(path)
	if err != nil {
		return nil, err
	}
	if f == nil {
		return nil, exit.Usagef("To save a plan: "+advice.Command("plan", "PLAYBOOK", "-o", "FILE"), "%s is not a plan.", path)
	}
	if err := operation.RefuseSecondRun(&ui.Site, f); err != nil {
		return nil, err
	}
	p := &approving{ui: ui, path: path, plan: f, fleet: whole}
	known, err := p.readRule(inventory)
	if !known && err == nil {
		ui.Findings(engine.Diagnostics{{
			Severity: engine.Warning, Summary: "Inventory not found",
			Detail: "The inventory of the plan is not here, or it has changed since. " +
				"So it is not known how many people have to approve the plan, and who may. Pass the inventory with --inventory FILE.",
		}}, nil)
	}
	return p, err
}

// readAnyPlan reads a file as approving has it. It returns nil if that is no plan.
func readAnyPlan(path string) (*planfile.File, *operation.FleetPlan, error) {
	whole, err := operation.ReadFleetPlan(path)
	if err != nil {
		return nil, nil, err
	}
	if whole == nil {
		f, err := operation.ReadPlan(path)
		return f, nil, err
	}
	f, err := whole.PlanOf(whole.Strictest)
	if err != nil {
		return nil, nil, err
	}
	return &planfile.File{Hash: whole.Hash, Approvals: whole.Approvals, Plan: f.Plan}, whole, nil
}

// show prints what is to be approved.
func (p *approving) show() error {
	if p.fleet != nil {
		return p.ui.PrintFleetPlan(p.fleet)
	}
	return p.ui.PrintSavedPlan(p.plan)
}

// write returns the document with the approvals that the plan has now.
func (p *approving) write() ([]byte, error) {
	if p.fleet != nil {
		p.fleet.Approvals = p.plan.Approvals
		return p.fleet.Write()
	}
	return p.plan.Write()
}

// printApprovals says who has approved a saved plan, if anybody has or has to.
func printApprovals(ui *console.Console, path string, f *planfile.File) error {
	p := &approving{ui: ui, path: path, plan: f}
	if _, err := p.readRule(""); err != nil {
		return err
	}
	if p.rule.Required > 0 || len(f.Approvals) > 0 {
		valid, problems := operation.ValidApprovals(p.signers, f)
		ui.PrintText("approval", path, operation.DescribeApprovals(valid, problems, p.rule.Required, path)+"\n")
	}
	return nil
}

// readRule reads who has to approve, if it finds the inventory of the plan. That may be on another
// machine; a file that the operator names has to be it.
func (p *approving) readRule(given string) (known bool, err error) {
	inv := p.plan.Plan.Invocation
	paths := []string{given}
	if given == "" {
		paths = []string{inv.Inventory, filepath.Join(inv.Dir, inv.Inventory)}
	}
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil && given == "" {
			continue
		}
		sources := map[string][]byte{}
		found, _, err := site.ReadInventory(site.ResolveInventory(path), p.plan.Plan.Cluster.Name, sources)
		isOther := err == nil && !p.isInventoryOfPlan(found, sources)
		switch {
		case err != nil && given != "":
			return false, err
		case err != nil:
			continue
		case isOther && given != "":
			return false, engine.Tag(fmt.Errorf("%s is not the inventory of this plan, or it has changed since the plan was made; if it has changed, make a new plan", path), runs.ErrInput)
		case isOther:
			continue
		}
		p.rule = found.Approval
		if p.rule.Required > 0 {
			p.signers, err = operation.ReadSigners(p.ui, p.rule, sources)
		}
		return true, err
	}
	return false, nil
}

func (p *approving) isInventoryOfPlan(inv *inventory.Inventory, sources map[string][]byte) bool {
	hooks, _ := p.ui.Site.LoadHooks(inv, nil, sources) // hooks with a mistake are not those of the plan
	digest := inv.DigestOf(p.plan.Plan.Cluster.Name)
	return slices.Contains([]string{digest, inv.Digest, hooks.DigestWith(digest)}, p.plan.Plan.Inventory)
}

// read returns the approvals in a file, which is a signature of ssh-keygen or another copy of the
// plan.
func (p *approving) read(path string) ([]planfile.Signature, error) {
	text, err := site.ReadInput(input.Plan, path)
	if err != nil {
		return nil, err
	}
	if planfile.IsPlan(text) {
		other, err := operation.ReadSigned(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if other.Hash != p.plan.Hash {
			return nil, engine.Tag(fmt.Errorf("%s has another plan: %s, and not %s", path, planfile.ShortHash(other.Hash), planfile.ShortHash(p.plan.Hash)), runs.ErrInput)
		}
		return other.Approvals, nil
	}
	s, err := approval.Read(p.plan.Hash, input.TrimLines(text))
	if err != nil {
		return nil, engine.Tag(fmt.Errorf("the file %s: %w", path, err), runs.ErrInput)
	}
	if p.signers != nil {
		key, err := approval.Verify(p.plan.Hash, s)
		if err == nil {
			_, err = p.signers.Who(key, time.Now())
		}
		if err != nil {
			return nil, exit.Refusef("the signature in %s would not count: %s", path, err)
		}
	}
	return []planfile.Signature{s}, nil
}

// chooseKey returns the operator's first key that may approve the plan. Without a rule that is the
// first key, and no certificate, since only a rule says whose certificates count. The key can sign
// until done is called.
func (p *approving) chooseKey(ctx context.Context, file string) (key gossh.Signer, done func(), err error) {
	c := ssh.Config{AgentSocket: p.ui.Site.Env["SSH_AUTH_SOCK"], AskPassphrase: p.ui.Site.SSHConfig(engine.HostSpec{}, nil).AskPassphrase}
	if file != "" {
		// As with ssh-keygen, the public key stands for the private one beside it.
		c.IdentityFiles = []string{strings.TrimSuffix(strings.TrimSuffix(file, ".pub"), "-cert")}
	}
	keys, done, err := c.SigningKeys(ctx)
	if err != nil {
		if file == "" {
			err = fmt.Errorf("%w; use --key FILE to choose another key", err)
		}
		return nil, nil, engine.Tag(err, runs.ErrInput)
	}
	var problems []string
	for _, k := range keys {
		if p.signers == nil {
			if !strings.Contains(k.PublicKey().Type(), "-cert-") {
				return k, done, nil
			}
			continue
		}
		_, err := p.signers.Who(k.PublicKey(), time.Now())
		if err == nil {
			return k, done, nil
		}
		problems = append(problems, gossh.FingerprintSHA256(k.PublicKey())+": "+err.Error())
	}
	done()
	if p.signers == nil {
		return nil, nil, engine.Tag(errors.New("no private key to sign with, but only certificates; pass a private key with --key FILE"), runs.ErrInput)
	}
	return nil, nil, &exit.RefusedError{Text: "none of your keys may approve this plan. " + strings.Join(problems, "; ")}
}

// has reports whether the key has approved the plan.
func (p *approving) has(key gossh.PublicKey) bool {
	return slices.ContainsFunc(p.plan.Approvals, func(s planfile.Signature) bool {
		signed, err := approval.Verify(p.plan.Hash, s)
		return err == nil && string(signed.Marshal()) == string(key.Marshal())
	})
}

// hasPerson reports whether the owner of the key has approved the plan, perhaps with another one.
func (p *approving) hasPerson(key gossh.PublicKey) bool {
	if p.signers == nil {
		return false
	}
	by, err := p.signers.Who(key, time.Now())
	valid, _ := operation.ValidApprovals(p.signers, p.plan)
	return err == nil && slices.ContainsFunc(valid, func(v runs.Approval) bool { return v.By == by })
}

// add adds approvals to the file, unless it has them, and says who has approved the plan by now.
func (p *approving) add(approvals []planfile.Signature) error {
	// Somebody else may have approved meanwhile.
	now, _, err := readAnyPlan(p.path)
	if err != nil {
		return err
	}
	if now == nil || now.Hash != p.plan.Hash {
		return &exit.RefusedError{Text: p.path + " has been replaced by another plan meanwhile, so nothing was approved"}
	}
	p.plan = now
	changed := false
	for _, s := range approvals {
		key, err := approval.Verify(now.Hash, s)
		if err != nil {
			return engine.Tag(err, runs.ErrInput)
		}
		if !p.has(key) {
			now.Approvals, changed = append(now.Approvals, s), true
		}
	}
	if changed {
		data, err := p.write()
		if err != nil {
			return err
		}
		if err := site.ReplaceFile(p.path, data); err != nil {
			return engine.Tag(err, runs.ErrInput)
		}
	}
	p.print()
	return nil
}

// approvalRecord is the result of etcdplay approve with --json.
type approvalRecord struct {
	File      string          `json:"file"`
	Hash      string          `json:"hash"`
	Approvals []runs.Approval `json:"approvals"`          // those that count
	Problems  []string        `json:"problems,omitempty"` // why others do not count
	Required  int             `json:"required"`           // zero if the inventory demands none, or is not here
}

// print says who has approved the plan, and what to do next.
func (p *approving) print() {
	valid, problems := operation.ValidApprovals(p.signers, p.plan)
	text := operation.DescribeApprovals(valid, problems, p.rule.Required, p.path)
	if p.rule.Required <= len(valid) && p.fleet != nil {
		text += "\nTo run it: " + advice.Command("fleet", "run", p.path)
	} else if p.rule.Required <= len(valid) {
		text += "\nTo run it: " + advice.Command("run", p.path)
	}
	p.ui.Result(text+"\n", render.Record{
		Message: text, Type: "approval", Run: p.plan.Plan.Run.ID,
		Data: approvalRecord{p.path, p.plan.Hash, append([]runs.Approval{}, valid...), problems, p.rule.Required},
	})
}
