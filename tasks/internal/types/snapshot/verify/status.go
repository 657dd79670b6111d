// Package verify finds out whether a snapshot can be restored: Status checks the file, and Trial runs etcd on a test
// restore. It also prepares the data of a rehearsal. It must not change a snapshot or a member's data. Begin reading at
// Status.
package verify

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Status checks a snapshot and describes its contents.
func Status() *engine.Type {
	return engine.Define(engine.Spec[statusArgs, statusState, statusResults]{
		Name: "etcd_snapshot_status",
		Doc: "Checks a snapshot and describes its contents. It verifies the checksum at the end, then every page of the " +
			"database, and never opens the file for writing. The task fails if the file is not a complete snapshot. " +
			"Like the other types, it also reads one that is packed with zip, tar, gzip or zstd. " +
			"For the data directory of a stopped member, it checks the database in it, which has no checksum.",
		Effect: engine.Read, Where: engine.Either, Retryable: true, Timeout: progress.DataTimeout,
		Usual: engine.Usual{Seconds: 0.35, PerGiB: 2},
		Check: checkStatus, Prepare: prepareStatus, Observe: observeStatus, Report: reportStatus, Plan: planStatus,
	})
}

type statusArgs struct {
	Path          string  `play:"path,required,abspath,nosecret" doc:"The path of the snapshot, or of a data directory."`
	ServerVersion *string `play:"server_version,nosecret" doc:"The version of etcd that will use the snapshot, such as 3.6. A snapshot from a later minor version is refused." default:"any"`
	SkipHashCheck bool    `play:"skip_hash_check" doc:"Accept a file without a checksum, such as the db of a data directory. Its pages are checked, but its content cannot be verified." default:"false"`
}

type statusResults struct {
	Path         string   `play:"path" doc:"The path of the snapshot; for a data directory, that of its database."`
	SHA256       string   `play:"sha256" doc:"The SHA-256 of the whole file."`
	Size         int64    `play:"size" doc:"The size of the whole file in bytes; of a packed one, after unpacking."`
	Hash         string   `play:"hash" doc:"The hash that etcdutl prints. A restored member has another one."`
	Revision     int64    `play:"revision" doc:"The last revision in the snapshot."`
	Applied      uint64   `play:"applied" doc:"The last raft index that the snapshot includes."`
	TotalKeys    int64    `play:"total_keys" doc:"The number of keys at that revision."`
	Version      string   `play:"version" doc:"The storage version, such as 3.6.0, or the cluster version if that is higher; empty before etcd 3.6."`
	Hashed       bool     `play:"hashed" doc:"Whether the file has a checksum."`
	Checksum     string   `play:"checksum" doc:"The checksum at the end of the file; empty if it has none."`
	Alarms       []string `play:"alarms" doc:"The alarms in the snapshot. The restored cluster raises them again; a NOSPACE alarm blocks all writes until it is disarmed."`
	AuthEnabled  bool     `play:"auth_enabled" doc:"Whether authentication is enabled, so that clients must authenticate as a user in the snapshot."`
	LoginProblem string   `play:"login_problem" doc:"Why a cluster restored from the snapshot would refuse the inventory's user and password; empty if it would not."`
	LoginUnused  bool     `play:"login_unused" doc:"Whether the inventory has a user, while authentication is off in the snapshot."`
	Users        int64    `play:"users" doc:"The number of etcd users in the snapshot."`
	Leases       int64    `play:"leases" doc:"The number of leases in the snapshot. After a restore they start again with their full TTL."`
	MemberIDs    []string `play:"member_ids" doc:"The IDs of the members of the snapshot's cluster, hex."`
	Kubernetes   bool     `play:"kubernetes" doc:"Whether the snapshot has Kubernetes keys, under any prefix. A restore has to raise the revision of such a snapshot, since Kubernetes components continue to watch from the last revision that they saw."`

	Accounts accounts.Summary     `play:"accounts" doc:"The users in the snapshot, and how they differ from the inventory. Pass it to etcd_restore_access."`
	Members  []dbcheck.MemberURLs `play:"members" doc:"The peer_urls and client_urls of each member of the snapshot's cluster."`
}

type statusState struct {
	dbcheck.Contents
	Database    string           `json:"database,omitempty"` // as in statusAnswer
	Accounts    accounts.Summary `json:"accounts,omitzero"`
	LoginUnused bool             `json:"login_unused,omitempty"`
}

func checkStatus(a statusArgs) error { return snapfile.CheckVersion(a.ServerVersion) }

func (a statusArgs) request() snapfile.StatusRequest {
	return snapfile.StatusRequest{Path: a.Path, Unhashed: a.SkipHashCheck}
}

// prepareStatus checks a large file while the hosts are read.
func prepareStatus(ctx context.Context, l engine.Look, a statusArgs) {
	if memo.Stamp(ctx, nil, a.Path) != "" {
		_, _ = readStatus(ctx, l, a.request()) // observeStatus will report the error
	}
}

// localCheck is held while a file of this machine is checked, so that observeStatus waits for prepareStatus.
type localCheck struct{ sync.Mutex }

func observeStatus(ctx context.Context, l engine.Look, a statusArgs) (c statusState, err error) {
	read, err := readStatus(ctx, l, a.request())
	if err != nil {
		return c, err
	}
	c = statusState{
		Contents: read.Contents, Database: read.Database,
		Accounts: accounts.Summarize(l.Cluster, read.Accounts), LoginUnused: !read.Auth && l.Cluster.Auth.Username != "",
	}
	return c, snapfile.CheckServerFits(c.Version, plans.ValueOr(a.ServerVersion, ""))
}

// readStatus checks a snapshot, unless it is unchanged since the same request, such as that of the plan.
func readStatus(ctx context.Context, l engine.Look, q snapfile.StatusRequest) (read snapfile.StatusAnswer, err error) {
	type status struct {
		request snapfile.StatusRequest
		answer  snapfile.StatusAnswer
	}
	var stamp string
	recall := func() (snapfile.StatusAnswer, bool) {
		stamp = memo.Stamp(ctx, l.Host, q.Path)
		last, isKept := memo.Get[status](l.Kept, stamp)
		return last.answer, isKept && last.request == q
	}
	if answer, isKnown := recall(); isKnown {
		return answer, nil
	}
	file, err := snapfile.Stat(ctx, l, q.Path)
	if err != nil {
		return read, err
	}
	progress.Allow(l, 3*file.Size) // one checksum, and two walks of the database
	defer snapfile.RepeatStatus(ctx, l, "checking %s, %d bytes", q.Path, file.Size)()
	if l.Host == nil { // only now, because the wait needs the time and the progress lines of the check itself
		checking := memo.Shared[localCheck](l.Kept)
		checking.Lock()
		defer checking.Unlock()
		if answer, isKnown := recall(); isKnown {
			return answer, nil
		}
	}
	if err := snapfile.Ask(ctx, l, q.Path, "snapshot-status", q.Recall(l, stamp), &read); err != nil {
		return read, err
	}
	memo.Put(l.Kept, stamp, status{q, read})
	snapfile.NoteChecked(l, stamp, read.Contents)
	return read, nil
}

func reportStatus(a statusArgs, c statusState) statusResults {
	return statusResults{
		Path: cmp.Or(c.Database, a.Path), SHA256: c.SHA256, Size: c.Size, Hash: c.Hash, Revision: c.Revision, Applied: c.Applied, TotalKeys: c.TotalKeys,
		Version: c.Version, Hashed: c.Sum != "", Alarms: c.Alarms, AuthEnabled: c.Auth, Users: c.Users, Leases: c.Leases, Kubernetes: c.Kubernetes,
		MemberIDs: c.Members, Members: c.URLs, Checksum: c.Sum, Accounts: c.Accounts, LoginProblem: c.Accounts.LoginProblem, LoginUnused: c.LoginUnused,
	}
}

// databaseOnlyNote must also hold for a site's playbook that has no etcd_wal_replay.
const databaseOnlyNote = "only the database of this data directory is used: it has no keys of the v2 API. Later writes in the WAL are left out " +
	"if the WAL is damaged, or if etcd_wal_replay has not run, as with snapshot_from_data_dir"

func planStatus(p engine.Planning, a statusArgs, c statusState) (engine.Planned, statusResults) {
	if !p.Observed {
		return engine.Planned{Summary: plans.ShowArg(p, "path", a.Path)}, statusResults{}
	}
	planned := engine.Planned{Summary: fmt.Sprintf("%q: %s", a.Path, describeContents(c.Contents)), Evidence: true}
	plans.AddDetails(&planned, "warning", c.Warnings)
	plans.AddDetails(&planned, "note", listWarnings(c.Contents))
	if c.Database != "" {
		plans.AddDetails(&planned, "note", []string{databaseOnlyNote})
	}
	return planned, reportStatus(a, c)
}

// describeContents returns the contents in one line.
func describeContents(c dbcheck.Contents) string {
	text := fmt.Sprintf("revision %d, %d keys, %d bytes", c.Revision, c.TotalKeys, c.Size)
	if c.Version != "" {
		text += ", etcd " + c.Version
	}
	return text
}

// listWarnings returns what to consider before restoring the snapshot.
func listWarnings(c dbcheck.Contents) []string {
	var ws []string
	if c.Sum == "" {
		ws = append(ws, "it has no checksum: its pages are valid, but its content cannot be verified")
	}
	if len(c.Alarms) > 0 {
		ws = append(ws, "it has alarms: "+strings.Join(c.Alarms, ", ")+"; a restore succeeds only with --var even_if_alarm=true, and "+advice.Inline("repair")+" then clears them")
	}
	if c.Auth {
		ws = append(ws, fmt.Sprintf("authentication is enabled: clients must authenticate as one of its %d users", c.Users))
	}
	return ws
}
