//go:build !companion

package memberdata

import (
	"hash/crc32"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
)

// Fields of InternalRaftRequest.
const putField, txnField = 4, 6

// entryKind is what an entry of the log may change for clients.
type entryKind uint8

const (
	otherEntry entryKind = iota // it stores nothing for a client
	v3Write
	revocation // of a lease, which deletes its keys. etcd revokes an expired lease by itself
	v2Write
	authChange // of users, roles, or whether clients have to log in
	otherWrite // such as a new lease, or a request that a later etcd version adds
)

func (k entryKind) mayRaiseRevision() bool { return k == v3Write || k == revocation }

// harmlessFields are the fields of InternalRaftRequest that store nothing for a client.
var harmlessFields = []protoreflect.Name{
	"header", "ID", "range", "compaction", "lease_checkpoint", "alarm",
	"authenticate", "auth_status", "auth_user_get", "auth_user_list", "auth_role_get", "auth_role_list",
	"cluster_version_set", "cluster_member_attr_set", "downgrade_info_set",
}

func classifyEntry(data []byte) entryKind {
	if len(data) == 0 {
		return otherEntry // the first entry of a new leader
	}
	// A put or a transaction can be large, and need not be decoded.
	if number, kind, _ := protowire.ConsumeTag(data); kind == protowire.BytesType && (number == putField || number == txnField) {
		return v3Write
	}
	const methodField = 2
	switch method := string(dbcheck.FieldOf(data, methodField)); {
	case isInternalV2Request(data):
		return otherEntry
	case method == "PUT", method == "POST", method == "DELETE":
		return v2Write
	}
	var r etcdserverpb.InternalRaftRequest
	isUnknown := proto.Unmarshal(data, &r) != nil // a later etcd has written it
	switch {
	case isUnknown, r.Put != nil, r.DeleteRange != nil, r.Txn != nil:
		return v3Write
	case r.LeaseRevoke != nil:
		return revocation
	case changesAuth(&r):
		return authChange
	case len(r.ProtoReflect().GetUnknown()) > 0:
		return otherWrite
	}
	for field := range r.ProtoReflect().Range {
		if !slices.Contains(harmlessFields, field.Name()) {
			return otherWrite
		}
	}
	return otherEntry
}

// sumPutKey returns the checksum of the key if an entry of the log is a put; else 0.
func sumPutKey(data []byte) uint32 {
	const keyField = 1
	if number, _, _ := protowire.ConsumeTag(data); number != putField {
		return 0
	}
	return crc32.ChecksumIEEE(dbcheck.FieldOf(dbcheck.FieldOf(data, putField), keyField))
}

// countMissedPuts returns how many of the last puts that a database counts as applied come after its last write. It has
// lost them, or etcd has refused them. Of other requests, the log does not show whether they have written anything.
func countMissedPuts(entries []logEntry, db *Outline) (missed int64) {
	for _, e := range slices.Backward(entries) {
		switch {
		case db.LastPut != nil && e.putKey == crc32.ChecksumIEEE(db.LastPut.Key): // its index may be saved later than its keys
			return missed
		case !e.kind.mayRaiseRevision() || e.index > db.Applied:
		case e.putKey == 0:
			return missed
		default:
			missed++
		}
	}
	return missed
}

func changesAuth(r *etcdserverpb.InternalRaftRequest) bool {
	switches := r.AuthEnable != nil || r.AuthDisable != nil
	changesUser := r.AuthUserAdd != nil || r.AuthUserDelete != nil || r.AuthUserChangePassword != nil ||
		r.AuthUserGrantRole != nil || r.AuthUserRevokeRole != nil
	changesRole := r.AuthRoleAdd != nil || r.AuthRoleDelete != nil || r.AuthRoleGrantPermission != nil || r.AuthRoleRevokePermission != nil
	return switches || changesUser || changesRole
}
