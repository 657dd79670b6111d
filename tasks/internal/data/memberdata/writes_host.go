//go:build !companion

package memberdata

import (
	"bytes"
	"hash/crc32"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
)

// Fields of InternalRaftRequest.
const putField, txnField = 4, 6

// mayRaiseRevision reports whether an entry of the log may raise the revision.
func mayRaiseRevision(data []byte) bool {
	if len(data) == 0 {
		return false // the first entry of a new leader
	}
	// A put or a transaction can be large, and need not be decoded.
	if number, kind, _ := protowire.ConsumeTag(data); kind == protowire.BytesType && (number == putField || number == txnField) {
		return true
	}
	// Up to 3.5, etcd uses API 2 for its own state, below /0, and for its checks of health.
	const methodField, pathField = 2, 3
	if method := string(dbcheck.FieldOf(data, methodField)); method == "QGET" || method == "SYNC" || bytes.HasPrefix(dbcheck.FieldOf(data, pathField), []byte("/0/")) {
		return false
	}
	var r etcdserverpb.InternalRaftRequest
	if proto.Unmarshal(data, &r) != nil {
		return true // a write of API 2 or of a later etcd
	}
	return r.Put != nil || r.DeleteRange != nil || r.Txn != nil || r.LeaseRevoke != nil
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
		case !e.mayWrite || e.index > db.Applied:
		case e.putKey == 0:
			return missed
		default:
			missed++
		}
	}
	return missed
}

// changesAuth reports whether an entry of the WAL changes users, roles or whether clients have to log in. That raises
// no revision.
func changesAuth(data []byte) bool {
	var r etcdserverpb.InternalRaftRequest
	if proto.Unmarshal(data, &r) != nil {
		return false
	}
	switches := r.AuthEnable != nil || r.AuthDisable != nil
	changesUser := r.AuthUserAdd != nil || r.AuthUserDelete != nil || r.AuthUserChangePassword != nil ||
		r.AuthUserGrantRole != nil || r.AuthUserRevokeRole != nil
	changesRole := r.AuthRoleAdd != nil || r.AuthRoleDelete != nil || r.AuthRoleGrantPermission != nil || r.AuthRoleRevokePermission != nil
	return switches || changesUser || changesRole
}
