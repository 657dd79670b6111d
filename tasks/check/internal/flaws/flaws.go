// Package flaws lists the known bugs of etcd's versions, with their sources. It must not know any cluster.
package flaws

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
)

// Flaw is a known bug of some versions of etcd.
type Flaw struct {
	Code     string // of the finding
	Severity Severity
	What     string // completes "etcd 3.5.1 …"
	Only     Scope
	Source   string
	// IsTolerated says that minor versions which are still maintained get no fix. Such a bug is only worth a note, and
	// does not make their newest releases unfit as the target of an upgrade.
	IsTolerated bool
	// since is the first version that has the bug, and fixed the first one of each minor
	// version without it. Later minor versions do not have the bug at all.
	since string
	fixed []string
}

// Severity is how urgent an upgrade is.
type Severity int

const (
	Low Severity = iota
	Medium
	High
)

// Scope says which clusters a bug concerns.
type Scope int

const (
	AnyCluster Scope = iota
	SingleMember
	WithTLS
	WithAuth
)

// All returns the bugs of all versions.
func All() []Flaw { return slices.Concat(upgradeFlaws(), flaws) }

// Of returns the bugs of a version, the worst first.
func Of(text string) []Flaw {
	n := releases.Numbers(text)
	if n == nil {
		return nil
	}
	n = append(n, 0)                               // 3.5 counts as 3.5.0
	v := fmt.Sprintf("%d.%d.%d", n[0], n[1], n[2]) // a pre-release counts as its release
	found := lists.Filter(All(), func(f Flaw) bool { return f.affects(v) })
	slices.SortStableFunc(found, func(a, b Flaw) int { return cmp.Compare(b.Severity, a.Severity) })
	return found
}

const (
	changes    = "https://github.com/etcd-io/etcd/blob/main/CHANGELOG/"
	advisories = "https://github.com/etcd-io/etcd/security/advisories/"
	pulls      = "https://github.com/etcd-io/etcd/pull/"
)

// flaws lists further faults that are worth an update, the worst of each level first. Every row
// was read in its source.
var flaws = []Flaw{
	{
		Code: "version-loses-data", Severity: Medium, since: "3.4.0", fixed: []string{"3.4.21", "3.5.5"}, Only: SingleMember,
		What: "can lose acknowledged writes if a single-member cluster crashes", Source: pulls + "14424",
	},
	{
		Code: "version-loses-data", Severity: Medium, since: "3.5.0", fixed: []string{"3.5.6"},
		What: "can end up with a different revision than the other members if it crashes during a defragmentation", Source: pulls + "14733",
	},
	{
		Code: "version-loses-data", Severity: Medium, since: "3.4.0", fixed: []string{"3.4.38", "3.5.23", "3.6.5"},
		What: "can corrupt its data if it receives a snapshot from the leader during a defragmentation", Source: pulls + "20653",
	},
	{
		Code: "version-loses-data", Severity: Medium, since: "3.5.0", fixed: []string{"3.5.17"},
		What: "can apply only a part of a transaction that fails", Source: pulls + "18799",
	},
	{
		Code: "version-loses-data", Severity: Low, since: "3.4.0", fixed: []string{"3.4.42", "3.5.28", "3.6.9"},
		What: "can answer a linearizable read with outdated data after its process was paused", Source: pulls + "21417",
	},
	{
		Code: "version-loses-data", Severity: Low, since: "3.4.0", fixed: []string{"3.7.0"}, IsTolerated: true,
		What: "can apply a transaction on some members only, if it writes and also reads a compacted revision; only 3.7 has the fix", Source: pulls + "21432",
	},
	{
		Code: "version-ended", Severity: Medium, since: "0.0.0", fixed: []string{"3.4.0"},
		What: "gets no more fixes", Source: "https://etcd.io/docs/v3.3/op-guide/versioning/",
	},
	{
		Code: "version-ended", Severity: Medium, since: "3.4.0", fixed: []string{"3.5.0"},
		What: "gets no more fixes since June 2026", Source: changes + "CHANGELOG-3.4.md",
	},
	{
		Code: "version-insecure", Severity: Medium, since: "3.0.0", fixed: []string{"3.5.33", "3.6.14", "3.7.1"}, Only: WithTLS,
		What: "can be stopped by anybody who opens many connections (CVE-2026-73500)", Source: advisories + "GHSA-6vch-q96h-7gc3",
	},
	{
		Code: "version-insecure", Severity: Medium, since: "3.0.0", fixed: []string{"3.5.33", "3.6.14", "3.7.1"}, Only: WithAuth,
		What: "lets a user who may read one key watch all keys after it (CVE-2026-73499)", Source: advisories + "GHSA-xg4h-6gfc-h4m8",
	},
	{
		Code: "version-insecure", Severity: Medium, since: "3.0.0", fixed: []string{"3.4.44", "3.5.30", "3.6.11"}, Only: WithAuth,
		What: "lets users read keys in transactions that they may not read (CVE-2026-44283)", Source: pulls + "21682",
	},
	{
		Code: "version-insecure", Severity: Medium, since: "3.0.0", fixed: []string{"3.4.42", "3.5.28", "3.6.9"}, Only: WithAuth,
		What: "does not check user permissions for several API calls (CVE-2026-33413)", Source: advisories + "GHSA-q8m4-xhhv-38mg",
	},
	{
		Code: "version-insecure", Severity: Low, since: "3.4.25", fixed: []string{"3.5.32", "3.6.13"}, Only: WithTLS,
		What: "accepts revoked client certificates if listen-client-http-urls is set", Source: advisories + "GHSA-3wh4-j44w-pg92",
	},
	{
		Code: "version-insecure", Severity: Medium, since: "3.5.0", fixed: []string{"3.5.36"}, Only: WithAuth,
		What: "does not check the permissions for writes during an alarm", Source: "https://github.com/etcd-io/etcd/blob/v3.5.36/server/etcdserver/apply.go",
	},
	{
		Code: "version-loses-data", Severity: Low, since: "3.5.0", fixed: []string{"3.5.37", "3.6.18", "3.7.5"},
		What:   "can return to its previous database file if the power fails directly after a defragmentation",
		Source: "https://github.com/etcd-io/etcd/blob/v3.7.5/server/storage/backend/backend.go",
	},
}

// upgradeFlaws returns the traps of engine/releases that concern a cluster before its next
// update, as flaws.
func upgradeFlaws() []Flaw {
	var found []Flaw
	for _, t := range releases.Traps() {
		what := strings.TrimSuffix(t.What, ".")
		f := Flaw{Code: "version-blocks-upgrade", Severity: Low, What: "cannot be upgraded to " + t.Step + " safely: " + what, Source: t.Source}
		first := t.LeaveFrom
		if t.Code == "data-diverges" {
			f.Code, f.Severity, f.What, first = "version-loses-data", High, "has a bug: "+what, t.ArriveAt
		}
		if first != "" {
			f.since, f.fixed = releases.Minor(first)+".0", []string{first}
			found = append(found, f)
		}
	}
	return found
}

// affects reports whether a release has the fault.
func (f Flaw) affects(v string) bool {
	if releases.IsBefore(v, f.since) {
		return false
	}
	for _, fixed := range f.fixed {
		if releases.IsBefore(v, fixed) {
			return true
		}
		if releases.Minor(v) == releases.Minor(fixed) {
			return false
		}
	}
	return false
}
