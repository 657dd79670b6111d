package snapshot

import (
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/datadir"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/dbfile"
)

// What other packages use of the internal ones, which have the details.
type (
	// Contents describes a snapshot.
	Contents = dbfile.Contents
	// MemberURLs is what a member advertises.
	MemberURLs = dbfile.MemberURLs
	// Holdings is what was read of a member's data directory.
	Holdings = datadir.Observation
	// Outline is what can be read of a database even while etcd has it locked.
	Outline = datadir.Outline
	// OutlineMember is an entry of the member list in a database, with the names that it has there.
	OutlineMember = datadir.OutlineMember
)
