// Package defrag has the task types that defragment the database file of a stopped member, on its host. It knows
// the file, and what the host needs for that. It must not know how a member is stopped or started, nor what the
// database's keys mean. Begin reading at Check, then read replace_host.go.
//
// The database is copied beside itself, compared with the copy, and replaced by a rename. So etcd can start after
// a crash at any point, and has the same data.
package defrag

import (
	"path"

	"github.com/etcdplay/etcdplay/engine"
)

// Types lists the task types of this package, in the order in which a playbook uses them.
func Types() []*engine.Type { return []*engine.Type{Check(), File(), Done()} }

const (
	checkVerb   = "defragment-check"
	replaceVerb = "defragment"
	awaitVerb   = "defragment-await"
)

// request is that of each verb.
type request struct {
	Database string `json:"database"`
}

// copyOf returns the path of the copy. Up to 3.6, etcd deletes the files db.tmp* when it starts.
func copyOf(database string) string { return path.Join(path.Dir(database), "db.tmp.etcdplay") }
