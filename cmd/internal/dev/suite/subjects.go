package main

import (
	"path"
	"regexp"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// group is a part of a subject: cases that need the same tools, and are listed alike.
type group struct {
	subject string
	pkg     string  // the last element of the package's path, or the beginning of that path with "/"; "" for all
	tests   string  // a regular expression for the beginning of the name; "" for all
	target  string  // instead of cases: one target of the Makefile
	list    listing // which cases are in the fixed list; nil for all
	search  int     // cases in each round of make explore, if another seed makes them new ones
	tools   []string
	weight  int           // how many jobs a case counts for; zero means one; see also beside
	limit   time.Duration // for a case; zero means usualLimit
}

const (
	all        = 1 << 20 // as weight: the whole machine
	beside     = -1      // as weight: it only computes, and takes the processor time that the clusters leave
	usualLimit = 15 * time.Minute
	units      = "units"
)

// usual are the cases of make test. They need no root, and no tools but usualTools.
var usual = []string{
	"scripttest/TestScripts/scale",
	"scripttest/TestScripts/replace",
	"scripttest/TestScripts/restore-test-cases",
	"scripttest/TestScripts/force-new-cluster-v2",
	"scripttest/TestScripts/plan",
	"scripttest/TestScripts/interrupt-replace",
	"runbooktest/TestRunbooks",
	"scripttest/TestScripts/site",
	"ssh/TestConnection",
	"scripttest/TestScripts/snapshot",
	"scripttest/TestScripts/rolling-restart",
	"scripttest/TestScripts/demo",
}

// long are the subjects that are exhaustive loops, or take longer than a part should. They run only if ONLY names them.
var long = []string{"large", "release", "mutants", "fuzz", "editor", "races-tasks", "power-cuts"}

// explored are the subjects of make explore.
var explored = []string{"drills", "lives", "installations", "reversible", "kills", "failures", "matrix", "plans", "keys", "recording", "faults", "lab"}

var (
	usualTools   = []string{"etcd-3.4"}
	sandboxTools = []string{"etcd", "versitygw"}
	engineTools  = []string{"etcd", "lab/podman", "lab/docker"}
	labTools     = []string{"etcd", "versitygw", "lab/rootfs"}
)

// groups are in the order in which their cases begin, long ones first. A case belongs to the first that fits.
var groups = []group{
	{subject: units, pkg: "suite"}, // they need the list of all cases
	{subject: "lint", target: "lint", weight: all},
	{subject: "races", target: "races-engine", weight: all},
	{subject: "races-tasks", target: "races-tasks", weight: all, tools: sandboxTools},
	{subject: "promises", pkg: "apitest", weight: all},
	{subject: "promises", pkg: "sitetest", weight: all},
	{subject: "promises", pkg: "killtest", tests: "TestResumeReleased", search: 1, tools: sandboxTools},
	{subject: "promises", pkg: "killtest", tests: "TestReleasedSegments", tools: sandboxTools},
	{subject: "promises", pkg: "scripttest", tests: "TestCopies", tools: sandboxTools},
	{subject: "promises", pkg: "scripttest", tests: "TestStored", tools: sandboxTools},
	{subject: "large", pkg: "scripttest", tests: "TestScripts/restore-large$", weight: all, limit: time.Hour, tools: sandboxTools},
	{subject: "large", pkg: "labtest", tests: "TestLargeJoin", weight: all, limit: time.Hour, tools: labTools},
	{subject: "overload", pkg: "drilltest", tests: "TestOverload", search: 1, weight: all, limit: time.Hour, tools: sandboxTools},

	{subject: "mutants", pkg: "mutanttest", weight: beside, limit: 2 * time.Hour, tools: sandboxTools},
	{subject: "fuzz", target: "fuzz", weight: beside},
	{subject: "editor", pkg: "lsp", tests: "TestAllPrefixes/", list: variants(6), weight: beside, limit: time.Hour},
	{subject: "editor", pkg: "hcl", tests: "TestEveryLineOfACopy", weight: beside},
	{subject: "release", target: "build-macos", weight: beside},
	{subject: "release", pkg: "dist", weight: beside, limit: 2 * time.Hour, tools: []string{"nfpm"}},

	{subject: "kubeadm", pkg: "labtest", tests: "TestKube/short/", weight: all, tools: []string{"kube"}},
	{subject: "kubeadm", pkg: "labtest", tests: "TestKube/", list: variants(1), weight: all, limit: time.Hour, tools: []string{"kube"}},
	{subject: "patroni", pkg: "labtest", tests: "TestPatroni", limit: time.Hour, tools: []string{"etcd", "lab/patroni"}},
	{subject: "story", pkg: "labtest", tests: "TestStory", weight: 2, limit: time.Hour, tools: labTools},
	{subject: "lives", pkg: "labtest", tests: "TestLabLife", limit: time.Hour, tools: labTools},
	{subject: "lives", pkg: "drilltest", tests: "TestDrawnLife", list: scenarios(0), search: 4, limit: time.Hour, tools: sandboxTools},
	{subject: "lives", pkg: "drilltest", tests: "TestLives|TestLifeJudge", limit: time.Hour, tools: sandboxTools},
	{subject: "installations", pkg: "labtest", tests: "TestInstallations", search: 1, tools: labTools},
	{subject: "proofs", pkg: "labtest", tests: "TestMisread", list: variants(1), tools: []string{"etcd", "lab/podman"}},
	{subject: "proofs", pkg: "labtest", tests: "TestProof", tools: []string{"etcd", "lab/podman"}},
	{subject: "containers", pkg: "etcdunit", tests: "TestComposeEdits", tools: engineTools},
	{subject: "containers", pkg: "labtest", tests: "TestEngines|TestContainers|TestCompose", limit: time.Hour, tools: engineTools},
	{subject: "speed", pkg: "labtest", tests: "TestSlow|TestNotSlow", weight: all, tools: labTools},
	{subject: "bare-hosts", pkg: "labtest", tests: "TestLab(Bare|Apply)", limit: time.Hour, tools: labTools},
	{subject: "progress", pkg: "labtest", tests: "TestProgress", tools: labTools},
	{subject: "late-inventory", pkg: "labtest", tests: "TestLabDrawnLateInventory", search: 1, tools: labTools},
	{subject: "late-inventory", pkg: "labtest", tests: "TestLabLateInventory", tools: labTools},
	{subject: "lab", pkg: "labtest", tests: "TestLab(Cable|Reboot)/", list: variants(3), tools: labTools},
	{subject: "lab", pkg: "labtest", tests: "TestLab(KnownInstallations|UnknownCause|PeerFaults|LostAddress)", tools: labTools},
	{subject: "lab", pkg: "labtest", tests: "TestLabMixedHosts", tools: []string{"etcd", "lab/trixie"}},
	{subject: "lab", pkg: "labtest", tests: "TestLabSecured", list: variants(2), search: 1, tools: labTools},
	{subject: "lab", pkg: "labtest", list: variants(2), tools: labTools},
	{subject: "reversible", pkg: "drilltest", tests: "TestReversible", search: 1, limit: time.Hour, tools: labTools},
	{subject: "reversible", pkg: "drilltest", tests: "TestOneReversible", tools: labTools},
	{subject: "fleets", pkg: "fleettest", tests: "TestLimits|TestSecuredServer", list: variants(1), weight: 2, tools: []string{"temporal-server"}},
	{subject: "fleets", pkg: "fleettest", tests: ".*/store=postgres", list: scenarios(3), weight: 2, tools: []string{"temporal-server"}},
	{subject: "fleets", pkg: "fleettest", tools: []string{"temporal"}},

	{subject: "kills", target: "kills-engine", weight: 2},
	{subject: "kills", pkg: "resumetest", search: 1},
	{subject: "kills", pkg: "runbooktest", search: 1, weight: 2},
	{subject: "kills", pkg: "killtest", list: variants(2), search: 3, tools: sandboxTools},
	{subject: "failures", pkg: "scripttest", tests: "TestFailures/", search: 1, limit: time.Hour, tools: sandboxTools},
	{subject: "matrix", pkg: "scripttest", tests: "TestLayoutUpgrades", list: variants(4), tools: sandboxTools},
	{subject: "matrix", pkg: "scripttest", tests: "TestLayoutYear", search: 1, tools: sandboxTools},
	{subject: "matrix", pkg: "scripttest", tests: "TestLayouts", tools: sandboxTools},
	{subject: "matrix", pkg: "scripttest", tests: "TestMatrix", list: variants(4), tools: sandboxTools},
	{subject: "plans", pkg: "truthtest", tests: "TestPairs", tools: sandboxTools},
	{subject: "plans", pkg: "truthtest", list: scenarios(10), tools: sandboxTools},
	{subject: "keys", pkg: "keystest", search: 1, tools: sandboxTools},
	{subject: "recording", pkg: "recordtest", list: variants(2), search: 1, tools: sandboxTools},
	{subject: "drills", pkg: "drilltest", tests: "TestPairs", list: scenarios(0), search: 8, tools: sandboxTools},
	// Members that refuse each other's certificates repeat the TLS handshake without end.
	{subject: "drills", pkg: "drilltest", tests: "TestSingleFaults/[a-z]+-certificates?-expired/", list: variants(1), weight: 2, tools: sandboxTools},
	// What etcd does with a damaged database or WAL depends on its version.
	{subject: "drills", pkg: "drilltest", tests: "TestSingleFaults/(database|log)-", list: variants(2), tools: sandboxTools},
	{subject: "drills", pkg: "drilltest", tests: "TestSingleFaults", list: variants(1), tools: sandboxTools},
	{subject: "drills", pkg: "drilltest", tools: sandboxTools},
	{subject: "scripts", pkg: "scripttest", tools: sandboxTools},
	{subject: "faults", pkg: "wrecktest", list: variants(1), tools: sandboxTools},
	{subject: "power-cuts", pkg: "assemble", tests: "TestPowerCuts", tools: sandboxTools},
	{subject: "tasks", pkg: "decoytest", tools: sandboxTools},
	{subject: "tasks", pkg: "tasks/", tools: sandboxTools},
	{subject: "library", pkg: "render", tests: "TestAlertRules", tools: []string{"promtool"}},
	{subject: "library", tools: sandboxTools},
}

// unitTests has what is left of each package without its cases.
var unitTests = &group{subject: units, weight: 2, tools: sandboxTools}

func (g *group) hasPackage(pkg string) bool {
	return g.target == "" && (g.pkg == "" || g.pkg == path.Base(pkg) || hasPrefix(pkg, g.pkg))
}

func findGroup(pkg, test string) *group {
	return &groups[slices.IndexFunc(groups, func(g group) bool {
		return g.hasPackage(pkg) && regexp.MustCompile("^(?:"+g.tests+")").MatchString(test)
	})]
}

func listSubjects() []string {
	return slices.Compact(lists.Map(groups, func(g group) string { return g.subject }))
}

// listFixedSubjects returns the subjects of the fixed list.
func listFixedSubjects() []string {
	return slices.DeleteFunc(listSubjects(), func(subject string) bool { return slices.Contains(long, subject) })
}
