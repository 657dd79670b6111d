package recorder

import (
	"crypto/sha256"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/segment"
)

// revision is all events of one revision, as records.
type revision struct {
	number  int64
	records []byte
	leases  []int64
	puts    [][2]int // where each put begins and ends in records
}

// fingerprint identifies the events of a revision.
type fingerprint struct {
	All  string `json:"all"`
	Puts string `json:"puts"` // "" if there is none. A compaction at the revision itself may remove its deletions
}

func (r revision) fingerprint() fingerprint {
	f := fingerprint{All: fmt.Sprintf("%.16x", sha256.Sum256(r.records))}
	if len(r.puts) > 0 {
		sum := sha256.New()
		for _, put := range r.puts {
			sum.Write(r.records[put[0]:put[1]])
		}
		f.Puts = fmt.Sprintf("%.16x", sum.Sum(nil))
	}
	return f
}

// assembler makes whole revisions of the answers of a watch, which may be cut anywhere.
type assembler struct{ open revision }

// add returns the revisions that an answer completes.
func (a *assembler) add(answer *pb.WatchResponse) (whole []revision, err error) {
	for _, e := range answer.Events {
		if e.Kv.ModRevision != a.open.number {
			whole = a.finish(whole)
			a.open.number = e.Kv.ModRevision
		}
		if err := a.open.add(e); err != nil {
			return nil, err
		}
	}
	if len(answer.Events) > 0 && !answer.Fragment {
		whole = a.finish(whole)
	}
	return whole, nil
}

func (a *assembler) finish(whole []revision) []revision {
	if a.open.number != 0 {
		whole = append(whole, a.open)
	}
	a.open = revision{}
	return whole
}

func (r *revision) add(e *mvccpb.Event) error {
	if e.Type == mvccpb.Event_DELETE {
		r.records = segment.AppendRecord(r.records, segment.DeletionKind, e.Kv.Key)
		return nil
	}
	row, err := proto.Marshal(e.Kv)
	if err != nil {
		return err
	}
	begin := len(r.records)
	r.records = segment.AppendRecord(r.records, segment.PutKind, row)
	r.puts = append(r.puts, [2]int{begin, len(r.records)})
	if e.Kv.Lease != 0 {
		r.leases = append(r.leases, e.Kv.Lease)
	}
	return nil
}
