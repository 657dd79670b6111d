package check

import (
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/etcdplay/etcdplay/engine/releases"
)

// flaw is a known fault of some releases of etcd.
type flaw struct {
	code  string
	level Level
	// since is the first release that has the fault, and fixed the first one of each minor
	// release without it. Later minor releases do not have the fault at all.
	since string
	fixed []string
	what  string // completes "etcd 3.5.1 …"
	// only limits the fault to some clusters.
	only   condition
	source string
}

// condition says which clusters a fault concerns.
type condition int

const (
	all    condition = iota
	single           // those with one member
	tls              // those that use TLS
	login            // those that use authentication
)

const (
	changes    = "https://github.com/etcd-io/etcd/blob/main/CHANGELOG/"
	advisories = "https://github.com/etcd-io/etcd/security/advisories/"
	pulls      = "https://github.com/etcd-io/etcd/pull/"
)

// flaws lists further faults that are worth an update, the worst of each level first. Every row
// was read in its source.
var flaws = []flaw{
	{
		code: "version-loses-data", level: Warning, since: "3.4.0", fixed: []string{"3.4.21", "3.5.5"}, only: single,
		what: "can lose acknowledged writes if a single-member cluster crashes", source: pulls + "14424",
	},
	{
		code: "version-loses-data", level: Warning, since: "3.5.0", fixed: []string{"3.5.6"},
		what: "can end up with a different revision than the other members if it crashes during a defragmentation", source: pulls + "14733",
	},
	{
		code: "version-loses-data", level: Warning, since: "3.4.0", fixed: []string{"3.4.38", "3.5.23", "3.6.5"},
		what: "can corrupt its data if it receives a snapshot from the leader during a defragmentation", source: pulls + "20653",
	},
	{
		code: "version-ended", level: Warning, since: "0.0.0", fixed: []string{"3.4.0"},
		what: "gets no more fixes", source: "https://etcd.io/docs/v3.3/op-guide/versioning/",
	},
	{
		code: "version-ended", level: Warning, since: "3.4.0", fixed: []string{"3.5.0"},
		what: "gets no more fixes since June 2026", source: changes + "CHANGELOG-3.4.md",
	},
	{
		code: "version-insecure", level: Warning, since: "3.0.0", fixed: []string{"3.5.33", "3.6.14", "3.7.1"}, only: tls,
		what: "can be stopped by anybody who opens many connections (CVE-2026-73500)", source: advisories + "GHSA-6vch-q96h-7gc3",
	},
	{
		code: "version-insecure", level: Warning, since: "3.0.0", fixed: []string{"3.5.33", "3.6.14", "3.7.1"}, only: login,
		what: "lets a user who may read one key watch all keys after it (CVE-2026-73499)", source: advisories + "GHSA-xg4h-6gfc-h4m8",
	},
	{
		code: "version-insecure", level: Warning, since: "3.0.0", fixed: []string{"3.4.44", "3.5.30", "3.6.11"}, only: login,
		what: "lets users read keys in transactions that they may not read (CVE-2026-44283)", source: pulls + "21682",
	},
	{
		code: "version-insecure", level: Warning, since: "3.0.0", fixed: []string{"3.4.42", "3.5.28", "3.6.9"}, only: login,
		what: "does not check user permissions for several API calls (CVE-2026-33413)", source: advisories + "GHSA-q8m4-xhhv-38mg",
	},
}

// upgradeFlaws returns the traps of engine/releases that concern a cluster before its next
// update, as flaws.
func upgradeFlaws() []flaw {
	var found []flaw
	for _, t := range releases.Traps() {
		what := strings.TrimSuffix(t.What, ".")
		f := flaw{code: "version-blocks-upgrade", level: Note, what: "cannot be upgraded to " + t.Step + " safely: " + what, source: t.Source}
		first := t.LeaveFrom
		if t.Code == "data-diverges" {
			f.code, f.level, f.what, first = "version-loses-data", Critical, "has a bug: "+what, t.ArriveAt
		}
		if first != "" {
			f.since, f.fixed = first[:strings.LastIndex(first, ".")]+".0", []string{first}
			found = append(found, f)
		}
	}
	return found
}

// affects reports whether a release has the fault.
func (f flaw) affects(v *version.Version) bool {
	v = v.Core()
	if v.LessThan(version.Must(version.NewVersion(f.since))) {
		return false
	}
	at := v.Segments()
	for _, text := range f.fixed {
		fixed := version.Must(version.NewVersion(text))
		of := fixed.Segments()
		if at[0] == of[0] && at[1] == of[1] || v.LessThan(fixed) {
			return v.LessThan(fixed)
		}
	}
	return false
}
