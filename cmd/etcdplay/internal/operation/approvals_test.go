package operation

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	gossh "golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/approval"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// office is a folder whose inventory demands two approvals, of alice, bob or carol. Tasks run on
// localhost, and the member has no login, so that no run takes the lease of this machine.
type office struct {
	*testing.T
	dir  string
	site site.Site
}

func newOffice(t *testing.T) office {
	o := office{t, t.TempDir(), site.New(nil, silent{})}
	t.Chdir(o.dir)
	member := httptest.NewUnstartedServer(http.NotFoundHandler())
	member.Config.Protocols = &http.Protocols{}
	member.Config.Protocols.SetHTTP1(true)
	member.Config.Protocols.SetUnencryptedHTTP2(true) // else each plan waits for gRPC until its time is up
	member.Start()
	t.Cleanup(member.Close)
	o.site.State, o.site.Enter = filepath.Join(o.dir, "state"), os.Chdir
	o.write("inventory.hcl", fmt.Sprintf(`inventory {
  language = 1
}
cluster "demo" {
  members = ["h"]
}
host "h" {
  address = "127.0.0.1"
  connection "none" {}
  member {
    client_urls = [%q]
  }
}
approval {
  required        = 2
  allowed_signers = "approvers"
}
`, member.URL))
	o.allow("alice", "alice/laptop", "bob", "carol")
	o.writePlaybook("changed")
	return o
}

func (o office) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o office) write(name, text string) { o.must(os.WriteFile(name, []byte(text), 0o600)) }

// writePlaybook writes job.hcl, which makes a file.
func (o office) writePlaybook(file string) {
	o.writeTask(fmt.Sprintf(`argv = ["/usr/bin/touch", %q]`, filepath.Join(o.dir, file)))
}

func (o office) writeTask(arguments string) {
	o.write("job.hcl", fmt.Sprintf("playbook \"job\" {\n  language = 1\n}\ntask \"exec\" \"it\" {\n  on = localhost\n  %s\n}\n", arguments))
}

// key returns the same key for the same name, which is PERSON or PERSON/DEVICE.
func (o office) key(name string) gossh.Signer {
	seed := sha256.Sum256([]byte(name))
	key, err := gossh.NewSignerFromKey(ed25519.NewKeyFromSeed(seed[:]))
	o.must(err)
	return key
}

func (o office) allow(keys ...string) {
	var text []byte
	for _, name := range keys {
		person, _, _ := strings.Cut(name, "/")
		text = fmt.Appendf(text, "%s %s", person, gossh.MarshalAuthorizedKey(o.key(name).PublicKey()))
	}
	o.write("approvers", string(text))
}

// approve saves a new plan of job.hcl with the approvals of these keys.
func (o office) approve(keys ...string) *planfile.File {
	o.Helper()
	op, err := Open(o.site, Request{Playbook: "job.hcl", Dry: true, SavesPlan: true})
	o.must(err)
	defer op.Close()
	plan, err := op.Plan(o.Context(), nil)
	o.must(err)
	for _, name := range keys {
		signature, err := approval.Sign(plan.File.Hash, o.key(name))
		o.must(err)
		plan.File.Approvals = append(plan.File.Approvals, signature)
	}
	o.save(plan.File)
	return plan.File
}

var savedPlan = Request{Playbook: "plan.json"}

func (o office) save(f *planfile.File) {
	text, err := f.Compact()
	o.must(err)
	o.write(savedPlan.Playbook, string(text))
}

// run has --yes, and leaves out Check: neither may get around approvals.
func (o office) run(req Request) error {
	req.Yes = true
	op, err := Open(o.site, req)
	if err != nil {
		return err
	}
	defer op.Close()
	plan, err := op.Plan(o.Context(), nil)
	if err == nil {
		_, err = op.Run(o.Context(), plan, func(runs.Event) {})
	}
	return err
}

func (o office) wantRefusal(req Request, why string) {
	o.Helper()
	got := exit.Diagnose(o.run(req))
	if got.Code != runs.ExitRefused || len(got.Findings) == 0 || !strings.Contains(got.Findings[0].Detail, why) {
		o.Errorf("got exit code %d and %+v, want a refusal with %q", got.Code, got.Findings, why)
	}
	if _, err := os.Stat("changed"); err == nil {
		o.Error("the host was changed")
	}
}

func (o office) openRun(f *planfile.File) *runs.Record {
	r, err := o.site.OpenRun(f.Plan.Run.ID)
	o.must(err)
	return r
}

func TestApprovalsAreCounted(t *testing.T) {
	o := newOffice(t)
	for keys, why := range map[string]string{
		"":                   "Missing: 2.",
		"alice":              "Missing: 1.",
		"alice alice":        "has already approved",
		"alice alice/laptop": "has already approved",
		"alice dave":         "does not have this key",
	} {
		o.approve(strings.Fields(keys)...)
		o.wantRefusal(savedPlan, why)
	}
	plan := o.approve("alice", "dave", "bob")
	o.must(o.run(savedPlan))
	o.must(os.Remove("changed"))
	if got, want := approverNames(o.openRun(plan).Approvals), "alice, bob"; got != want {
		t.Errorf("the journal has the approvals of %q, want %q", got, want)
	}
}

func TestApprovalsAreNeeded(t *testing.T) {
	o := newOffice(t)
	const why = "requires that 2 people approve"
	o.wantRefusal(Request{Playbook: "job.hcl"}, why)
	o.wantRefusal(Request{Playbook: "job.hcl", NeedsNoApproval: true}, why) // it is not a shipped one
	o.wantRefusal(Request{Playbook: "job.hcl", Rehearsal: true}, "not the sandbox of a rehearsal")
	o.writeTask("argv = [\"/usr/bin/true\"]\nread_only = true")
	o.must(o.run(Request{Playbook: "job.hcl"}))
}

func TestApprovalsByKindOfChange(t *testing.T) {
	for counts, needed := range map[runs.Counts]bool{{}: false, {Changes: 1}: true, {Destructive: 1}: true, {Open: 1}: true} {
		op := &Operation{Binding: &Binding{Program: &engine.Program{Approval: engine.ApprovalRule{Required: 1}}}, signers: &approval.Signers{}}
		plan := &runs.Plan{Counts: counts}
		if err := op.checkApprovals(plan); (err != nil) != needed {
			t.Errorf("%+v: got %v", counts, err)
		}
		if !needed && op.approved != plan {
			t.Error("the run of a plan without changes is free to make some")
		}
	}
}

func TestApprovalsOfSnapshots(t *testing.T) {
	o := newOffice(t)
	op, err := Open(o.site, Request{Playbook: "job.hcl"})
	o.must(err)
	defer op.Close()
	for _, c := range []struct {
		file   string
		etcd   cty.Value
		exempt bool
	}{
		{site.ShippedDir + "snapshot-v3.hcl", cty.NullVal(cty.String), true},
		{site.ShippedDir + "snapshot-v3.hcl", cty.StringVal("/opt/other"), false},
		{"own/snapshot-v3.hcl", cty.NullVal(cty.String), false},
	} {
		op.Program.File, op.Program.Inputs = c.file, []engine.Input{{Name: "etcd", Value: c.etcd}}
		if got := LeavesCluster(op.Program); got != c.exempt {
			t.Errorf("%s with etcd = %#v: got %t, want %t", c.file, c.etcd, got, c.exempt)
		}
	}
}

func TestApprovalsAreForOnePlan(t *testing.T) {
	t.Run("another plan", func(t *testing.T) {
		o := newOffice(t)
		first, second := o.approve("alice", "bob"), o.approve()
		second.Approvals = first.Approvals
		o.save(second)
		o.wantRefusal(savedPlan, "not for this plan")
	})
	t.Run("another playbook", func(t *testing.T) {
		o := newOffice(t)
		o.writePlaybook("harmless")
		o.approve("alice", "bob")
		o.writePlaybook("changed")
		o.wantRefusal(savedPlan, "is no longer valid")
	})
	t.Run("another state of the host", func(t *testing.T) {
		o := newOffice(t)
		o.writeTask(fmt.Sprintf("argv = [\"/usr/bin/touch\", %q]\ncreates = %[1]q", filepath.Join(o.dir, "changed")))
		o.write("changed", "")
		o.approve("alice", "bob")
		o.must(os.Remove("changed"))
		o.wantRefusal(savedPlan, "is no longer valid")
	})
	t.Run("a person has left", func(t *testing.T) {
		o := newOffice(t)
		o.approve("alice", "bob")
		o.allow("alice", "carol")
		o.wantRefusal(savedPlan, "Missing: 1.")
	})
	t.Run("a second run", func(t *testing.T) {
		o := newOffice(t)
		plan := o.approve("alice", "bob")
		o.must(o.run(savedPlan))
		o.must(os.Remove("changed"))
		o.wantRefusal(savedPlan, "has already been run")
		o.must(os.RemoveAll(o.openRun(plan).Dir))
		o.write("state/purged", "")
		o.must(os.Chtimes("state/purged", time.Time{}, time.Now().Add(time.Hour)))
		o.wantRefusal(savedPlan, "were purged")
	})
}

func TestApprovalsHoldAResume(t *testing.T) {
	o := newOffice(t)
	o.writePlaybook("later/file")
	plan := o.approve("alice", "bob")
	if err := o.run(savedPlan); exit.Diagnose(err).Code != runs.ExitFailed {
		t.Fatalf("got %v, want a failed task", err)
	}
	o.writePlaybook("changed")
	o.wantRefusal(Request{Past: o.openRun(plan), AcceptChanges: true}, "The change needs approval")
	o.writePlaybook("later/file")
	o.must(os.Mkdir("later", 0o700))
	o.must(o.run(Request{Past: o.openRun(plan)}))
	o.must(os.Remove("later/file"))
}
