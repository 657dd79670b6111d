// Package renewal edits older data that is about to replace newer data, so that no client of the newer cluster is
// misled: it raises the revision and the raft index, gives the leases new IDs, and corrects the users. The same Edits
// give the same content on every host. It must not know hosts or clusters, nor choose the edits. Begin reading at Edits.
package renewal

import "github.com/etcdplay/etcdplay/engine/world"

// Edits are the changes of one database. The zero value changes nothing.
type Edits struct {
	// Skip raises the revision, and marks all earlier revisions as compacted. Watchers then get an error.
	Skip world.Skip `json:"skip,omitzero"`
	// LeaseSeed gives each lease a new ID that is derived from this text. Holders then learn that their leases have ended.
	LeaseSeed string `json:"lease_seed,omitempty"`
	// Index is the raft index at which the cluster begins. etcd answers a request with a simple token only when it has
	// applied the index in that token, so old tokens would hang below it.
	Index uint64 `json:"index,omitempty"`
	// Accounts replaces the users, the roles and the authentication switch.
	Accounts *Accounts `json:"accounts,omitempty"`
	// Login is applied after Accounts.
	Login *Login `json:"login,omitempty"`
}

// IsZero reports whether the edits change nothing.
func (e Edits) IsZero() bool { return e == Edits{} }

// Login is a user who has to be admitted. Authentication is turned on for that.
type Login struct {
	User string `json:"user"`
	Hash []byte `json:"hash"` // of HashPassword
}

// authRevisionEntry is in dbrows.AuthBucket.
const authRevisionEntry = "authRevision"

// Root is the name of the user and of the role without which etcd cannot be administered.
const Root = "root"
