// Package assemble makes a snapshot from what is left of a member's data: old rows from a base, and the WAL replayed
// by a private etcd. It must not know hosts, inventories or backup destinations. Begin reading at Run.
//
// A row never changes, and new rows are only appended. So any version of a page has true rows, and a base can be wrong
// in three ways: it lacks rows, it has a put whose deletion a compaction has removed, or a value is garbled. A result
// is called complete only if all of this holds:
//
//   - The tree begins with the oldest row, has no hole up to the join, and no gap after the compaction (bases_host.go).
//   - The entry of the WAL that follows the base is known by content, and not only by an index (join_host.go).
//   - Neither a free page nor an earlier entry contradicts the base (audit_host.go).
//   - No large value without a checksum was written or moved just before the end of the WAL, or later (unsettled_host.go).
//   - The users and leases of that moment are known (buckets_host.go).
//   - The WAL is unbroken from the join to the result, and the replay agrees with each surviving row (result_host.go).
//   - A database that is ahead of the WAL is confirmed by a replay of that WAL (ahead_host.go).
//   - Any later rows come from entries that were not replayed (proven_host.go). They count as lost.
//
// A result that cannot be checked is partial, even if its keys happen to be right. Some damage leaves no trace, so a
// complete result can still have it: a changed byte in an old value, a lost end of the WAL, or old keys whose pages etcd
// has reused. An etcd that starts on a damaged database may also apply its last entries twice. If the WAL then loses that
// start, such writes pass as those of clients, and the result has the keys that the member served.
package assemble

// Verb is the name under which package onhost runs Run.
const Verb = "salvage"

// CodeNothing is the code of the error for files from which no key can be recovered.
const CodeNothing = "E_SALVAGE_NOTHING"

// ProgressFile has a Progress as JSON. It is in Request.Scratch.
const ProgressFile = "progress.json"

// Progress says what Run is doing.
type Progress struct{ Doing string }

// Request names files of this machine that nobody writes. All paths are absolute.
type Request struct {
	Database string   // "" if it is lost
	WAL      []string // in the order of their names
	Bases    []Base   // in the order of preference
	Etcd     string   // the binary that replays; "" lets Run choose
	Scratch  string   // an existing directory with mode 0700, which the caller removes
	To       string   // the snapshot; it is replaced
	// KeepLater adds the rows that have survived after the last proven state. The result is then partial.
	KeepLater bool
	// IsIntact says that Bases has the member's own databases, which its etcd would start with, and that Database is "".
	// The WAL is then applied as etcd would apply it, without the search for damage, and the alarms stay.
	IsIntact bool
}

// Base is an intact database that the WAL may continue.
type Base struct {
	Path  string
	Title string // such as "backup 20261224T021500Z-48c6"
	// IsReceived says that the leader has sent the database, and that the member has not put it in place yet.
	IsReceived bool
}
