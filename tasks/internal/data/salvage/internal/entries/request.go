package entries

import (
	"bytes"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// Kind says what an entry may change. Kinds can be combined. It is zero for reads, and for requests of the v2 API.
type Kind uint8

// The kinds of entries.
const (
	Keys Kind = 1 << iota
	Grant
	Revocation
	Checkpoint
	Compaction
	Auth
	Alarm
	Membership

	Writes   = Keys | Revocation // they may raise the revision
	Replayed = ^Membership
)

// Entry is an entry of raft.
type Entry struct {
	Data []byte
	Term uint64
	Kind Kind
}

// Request is what an entry asks for.
type Request struct {
	*etcdserverpb.InternalRaftRequest
}

// Decode returns an empty request unless the entry is of the v3 API.
func (e Entry) Decode() Request {
	r := new(etcdserverpb.InternalRaftRequest)
	if proto.Unmarshal(e.Data, r) != nil || r.Header == nil {
		r.Reset()
	}
	return Request{r}
}

func (r Request) classify() Kind {
	puts, deletions := r.ListWrites()
	changesUser := r.AuthUserAdd != nil || r.AuthUserDelete != nil || r.AuthUserChangePassword != nil ||
		r.AuthUserGrantRole != nil || r.AuthUserRevokeRole != nil
	changesRole := r.AuthRoleAdd != nil || r.AuthRoleDelete != nil || r.AuthRoleGrantPermission != nil || r.AuthRoleRevokePermission != nil
	switch {
	case len(puts)+len(deletions) > 0:
		return Keys
	case r.LeaseGrant != nil:
		return Grant
	case r.LeaseRevoke != nil:
		return Revocation
	case r.LeaseCheckpoint != nil:
		return Checkpoint
	case r.Compaction != nil:
		return Compaction
	case r.GetAlarm().GetAction() != etcdserverpb.AlarmRequest_GET:
		return Alarm
	case r.AuthEnable != nil, r.AuthDisable != nil, changesUser, changesRole:
		return Auth
	}
	return 0
}

// ListWrites returns the puts and deletions of a request, from all branches of a transaction.
func (r Request) ListWrites() (puts []*etcdserverpb.PutRequest, deletions []*etcdserverpb.DeleteRangeRequest) {
	var add func(*etcdserverpb.PutRequest, *etcdserverpb.DeleteRangeRequest, *etcdserverpb.TxnRequest)
	add = func(p *etcdserverpb.PutRequest, d *etcdserverpb.DeleteRangeRequest, t *etcdserverpb.TxnRequest) {
		if p != nil {
			puts = append(puts, p)
		}
		if d != nil {
			deletions = append(deletions, d)
		}
		for _, op := range slices.Concat(t.GetSuccess(), t.GetFailure()) {
			add(op.GetRequestPut(), op.GetRequestDeleteRange(), op.GetRequestTxn())
		}
	}
	add(r.Put, r.DeleteRange, r.Txn)
	return puts, deletions
}

// MayWrite reports whether the request can have put this value, or have deleted this key.
func (r Request) MayWrite(key, value []byte, isDeletion bool) bool {
	puts, deletions := r.ListWrites()
	if isDeletion {
		return r.LeaseRevoke != nil || slices.ContainsFunc(deletions, func(d *etcdserverpb.DeleteRangeRequest) bool {
			isBeforeEnd := string(d.RangeEnd) == openEnd || bytes.Compare(key, d.RangeEnd) < 0
			return bytes.Equal(key, d.Key) || (bytes.Compare(key, d.Key) > 0 && isBeforeEnd)
		})
	}
	return slices.ContainsFunc(puts, func(p *etcdserverpb.PutRequest) bool {
		return bytes.Equal(key, p.Key) && (p.IgnoreValue || bytes.Equal(value, p.Value))
	})
}

// isUnconditional reports whether the request has only writes that depend neither on a key nor on a lease.
func (r Request) isUnconditional() bool {
	if r.Txn == nil {
		return r.DeleteRange != nil || isPlain(r.Put)
	}
	return len(r.Txn.Compare)+len(r.Txn.Failure) == 0 && !slices.ContainsFunc(r.Txn.Success, mayFail)
}

func isPlain(p *etcdserverpb.PutRequest) bool {
	return p != nil && p.Lease == 0 && !p.IgnoreValue && !p.IgnoreLease
}

func mayFail(op *etcdserverpb.RequestOp) bool {
	return op.GetRequestDeleteRange() == nil && !isPlain(op.GetRequestPut())
}

// findExpected returns the mod_revision in a transaction of the form that Kubernetes uses: it writes one key if that
// key has this revision.
func (r Request) findExpected(key []byte) (revision int64, ok bool) {
	if len(r.Txn.GetCompare()) != 1 || len(r.Txn.Success) != 1 || mayFail(r.Txn.Success[0]) {
		return 0, false
	}
	puts, deletions := r.ListWrites()
	c := r.Txn.Compare[0]
	isOfKey := bytes.Equal(c.Key, key) && len(c.RangeEnd) == 0 && len(puts)+len(deletions) == 1
	return c.GetModRevision(), isOfKey && c.Target == etcdserverpb.Compare_MOD && c.Result == etcdserverpb.Compare_EQUAL
}
