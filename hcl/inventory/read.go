package inventory

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// reader reads the blocks of an inventory. It reports invalid parts, leaves
// them out, and goes on with the rest.
type reader struct {
	main, own    *syntax.File // see files.go; one of them may be nil
	needsCluster bool

	file      *syntax.File // that is being read
	dir       string       // directory of the file, where relative paths begin
	found     engine.Diagnostics
	locals    *locals
	functions map[string]function.Function // by name

	sharedConnection *connection // for all hosts; nil if there is none
	clusters         []*cluster
	hosts            []*host
	groups           []*group
	backups          []*backup
	notices          []engine.Notice
	approval         engine.ApprovalRule
	hooks            []*syntax.Hook
	playbooks        map[string]OwnPlaybook

	namedAt       map[string]engine.Range // of each block with a name, by type and name
	clusterNamed  map[string]*cluster
	hostNamed     map[string]*host
	declaredHosts map[string]bool // also those whose block is invalid
}

func (r *reader) add(code diag.Code, summary string, at hcl.Range, place diag.Place, format string, args ...any) {
	r.found = append(r.found, diag.New(code, summary, at, place, format, args...))
}

// addHidden is add for a finding about a line that may contain a secret.
func (r *reader) addHidden(code diag.Code, summary string, at hcl.Range, place diag.Place, format string, args ...any) {
	r.add(code, summary, at, place, format, args...)
	r.found[len(r.found)-1].Hidden = true
}

// blockTypes lists the top-level blocks of an inventory.
func blockTypes() []string {
	return []string{"inventory", "connection", "cluster", "host", "group", "backup", "notify", "approval", "hook", "playbooks", "locals"}
}

// read reads all blocks of the files, then checks what concerns several of them.
func (r *reader) read() *Inventory {
	r.locals = &locals{byName: map[string]*local{}, values: map[string]cty.Value{}}
	r.namedAt, r.playbooks = map[string]engine.Range{}, map[string]OwnPlaybook{}
	r.clusterNamed, r.hostNamed, r.declaredHosts = map[string]*cluster{}, map[string]*host{}, map[string]bool{}
	r.functions = eval.Table(nil, "")
	for _, file := range []*syntax.File{r.main, r.own} {
		if file == nil {
			continue
		}
		if r.file, r.dir = file, filepath.Dir(file.Name); !r.readHeader() {
			return nil
		}
		r.readBlocks()
	}
	return r.buildInventory()
}

// readBlocks reads the blocks of one file.
func (r *reader) readBlocks() {
	for _, a := range sortedAttributes(r.file.Body) {
		r.add(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, diag.Place{},
			"%q is outside of any block. An inventory consists of the blocks inventory, connection, cluster, host, group, backup, notify, approval, hook, playbooks and locals.", a.Name)
	}
	r.readLocals()
	for _, b := range r.file.Body.Blocks {
		if b.Type == "connection" { // needed for the hosts, wherever it is in the file
			r.readSharedConnection(b)
		}
	}
	for _, b := range r.file.Body.Blocks {
		switch b.Type {
		case "inventory", "locals", "connection":
		case "cluster":
			r.readCluster(b)
		case "host":
			for _, label := range b.Labels {
				r.declaredHosts[label] = true
			}
			r.readHost(b)
		case "group":
			r.readGroup(b)
		case "backup":
			r.readBackup(b)
		case "notify":
			r.readNotify(b)
		case "playbooks":
			r.readPlaybooks(b)
		case "hook":
			r.readHook(b)
		case "approval":
			r.readApproval(b)
		default:
			r.add(diag.UnsupportedBlock, "Unsupported block", b.TypeRange, placeOf(b), "%s", notInInventory(b.Type))
		}
	}
}

func notInInventory(word string) string {
	switch word {
	case "task":
		return "An inventory cannot have a task. Write it in a playbook, or in a hook block."
	case "variable", "phase", "output", "playbook":
		return fmt.Sprintf("An inventory cannot have a %s. Write it in a playbook.", word)
	case "member":
		return "Write the member block inside of a host block."
	case "tls", "auth", "server_tls", "install", "certificates":
		return fmt.Sprintf("Write the %s block inside of a cluster block.", word)
	}
	return fmt.Sprintf("An inventory has no block %q.%s", word, diag.DidYouMean(word, blockTypes()))
}

// readHeader reads the inventory block. It returns false if the rest of the
// file cannot be read.
func (r *reader) readHeader() bool {
	var head *hclsyntax.Block
	for _, b := range r.file.Body.Blocks {
		switch {
		case b.Type == "playbook":
			r.add(diag.NotAnInventory, "Not an inventory", headerRangeOf(b), placeOf(b), "This file is a playbook. Pass it as the argument of the command, and an inventory with --inventory.")
			return false
		case b.Type == "inventory" && head != nil:
			r.add(diag.DuplicateBlock, "Block given twice", headerRangeOf(b), placeOf(b), "There is already an inventory block at line %d.", head.TypeRange.Start.Line)
		case b.Type == "inventory":
			head = b
		}
	}
	if head == nil && r.file == r.own && r.main != nil {
		return true
	}
	if head == nil {
		start, place, hint := startOf(r.file), diag.Place{}, ""
		if len(r.file.Body.Blocks) > 0 {
			start, place = headerRangeOf(r.file.Body.Blocks[0]), placeOf(r.file.Body.Blocks[0])
		} else if len(r.file.Body.Attributes) == 0 {
			hint = " This file is empty. If the init command should have written it, init has failed: run init again."
		}
		r.add(diag.NotAnInventory, "Not an inventory", start, place, "An inventory must have the block inventory { language = %d }.%s", syntax.Language, hint)
		return false
	}
	place := placeOf(head)
	if len(head.Labels) > 0 {
		r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(head), place, "Write inventory { language = %d }, without a name.", syntax.Language)
	}
	o := r.readBlock(head, place, headerFields())
	if v, ok := o.values["language"]; ok && !v.RawEquals(cty.NumberIntVal(syntax.Language)) {
		r.add(diag.UnsupportedLanguage, "Unsupported language version", o.ranges["language"], place,
			"This version of etcdplay supports language %d. For a later language, install a later version of etcdplay.", syntax.Language)
		return false
	}
	return true
}

// buildInventory checks what concerns several blocks, and returns the
// inventory.
func (r *reader) buildInventory() *Inventory {
	if r.own != nil {
		r.checkOwnFile()
	}
	if r.needsCluster && len(r.clusters) == 0 && !r.found.HasErrors() {
		r.add(diag.NoCluster, "No cluster", startOf(r.file), diag.Place{}, `An inventory needs at least one cluster. Write cluster "NAME" { members = ["HOST", ...] }.`)
	}
	memberOf := map[string]string{}
	for _, c := range r.clusters {
		r.checkMembers(c, memberOf)
	}
	for _, g := range r.groups {
		r.checkHostNames(g.block, "hosts")
	}
	r.checkHosts(memberOf)
	r.checkBackups()
	inv := &Inventory{
		File: cmp.Or(r.own, r.main).Name, Digest: digestFiles(r.main, r.own), Notices: r.notices, Approval: r.approval, Hooks: r.hooks, Playbooks: r.playbooks,
		hosts: r.hosts, hostNamed: r.hostNamed, clusters: r.clusterNamed, memberOf: memberOf, main: r.main, own: r.own,
	}
	if r.main != nil && !r.found.HasErrors() {
		inv.indexBlocks(r.backups)
	}
	inv.Groups = lists.Map(r.groups, func(g *group) Group { return g.Group })
	inv.statesSetups = !r.found.HasErrors() && slices.ContainsFunc(r.hosts, func(h *host) bool {
		return h.member != nil && slices.ContainsFunc(setupArguments(), func(a setupArgument) bool { return h.stated(a.name) != "" })
	})
	for _, c := range r.clusters {
		inv.setClientCertRule(c)
		c.narrow = lists.Filter(c.spec.Members, inv.statesNarrowListeners)
		inv.setEndpoints(c)
		inv.setSetups(c)
		inv.Clusters = append(inv.Clusters, c.spec)
	}
	return inv
}
