package dbrows

import (
	"bytes"
	"encoding/binary"
)

// The buckets of etcd's database.
const (
	KeyBucket     = "key"
	MetaBucket    = "meta"
	LeaseBucket   = "lease"
	AlarmBucket   = "alarm"
	ClusterBucket = "cluster"
	MemberBucket  = "members"
	RemovedBucket = "members_removed"
	AuthBucket    = "auth"
	UserBucket    = "authUsers"
	RoleBucket    = "authRoles"
)

// Entries of these buckets.
const (
	IndexEntry   = "consistent_index" // in MetaBucket
	EnabledEntry = "authEnabled"      // in AuthBucket
)

// IsEnabled reports whether a value of EnabledEntry, which may be missing, turns authentication on.
func IsEnabled(value []byte) bool { return bytes.Equal(value, []byte{1}) }

// EncodeNumber returns an index, a term or a lease ID as etcd stores it.
func EncodeNumber(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
