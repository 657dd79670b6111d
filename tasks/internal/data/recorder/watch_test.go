package recorder

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

func encode(t *testing.T, m proto.Message) []byte {
	encoded, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func TestWatchWaitsForTheLastFragment(t *testing.T) {
	answer := func(isFragment bool, revisions ...int64) []byte {
		a := &pb.WatchResponse{Header: &pb.ResponseHeader{ClusterId: 0xc}, Fragment: isFragment}
		for _, n := range revisions {
			a.Events = append(a.Events, &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte("k"), ModRevision: n, Lease: 1}})
		}
		return encode(t, a)
	}
	var got []string
	w := watch{member: member{session: &examine.Session{Cluster: world.Cluster{ID: "c"}}}}
	w.take = func(r *revision) error {
		got = append(got, fmt.Sprint(r.number, "x", len(r.leases)))
		return nil
	}
	cut := answer(false, 5, 6, 6)
	for _, a := range [][]byte{answer(true, 2, 3), answer(true, 3), answer(false), answer(false, 3, 4), cut[:len(cut)-1]} {
		if err := w.readAnswer(bytes.NewReader(a)); err != nil {
			got = append(got, "error")
		}
		got = append(got, "|")
	}
	if got, want := strings.Join(got, " "), "2x1 | | | 3x3 4x1 | 5x1 error |"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRevisionThatIsTooLarge(t *testing.T) {
	r, name := newRevision(5), make([]byte, 1<<20)
	for range mostRevisionBytes/len(name) + 16 {
		rand.Read(name)
		r.add(encode(t, &mvccpb.Event{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: name}}))
	}
	if kept := r.packed.Size() + len(r.records); kept > mostRevisionBytes+8<<20 {
		t.Errorf("got %d bytes in memory, want about %d", kept, mostRevisionBytes)
	}
	f := following{isProven: true, next: position{Last: 4}}
	if got, _ := errors.AsType[breach](f.takeRevision(r)); got.cause != segment.Unrecordable {
		t.Errorf("got %+v, want a gap for that revision", got)
	}
}

func TestObstacle(t *testing.T) {
	var o obstacle
	givesUp := func(revision int64, err error, isServing bool) bool {
		return errors.As(o.note(revision, err, isServing), new(breach))
	}
	var pauses []time.Duration
	for range 5 {
		if givesUp(7, io.EOF, false) || givesUp(7, rpctypes.ErrNoLeader, true) {
			t.Fatal("an outage has opened a gap")
		}
		pauses = append(pauses, o.pause(time.Second))
	}
	if got, want := fmt.Sprint(pauses), "[1s 7s 31s 1m3s 1m3s]"; got != want {
		t.Errorf("got the pauses %s, want %s", got, want)
	}
	for i, revision := range []int64{7, 7, 8, 8, 8} {
		if got, want := givesUp(revision, io.EOF, true), i == 4; got != want {
			t.Errorf("failure %d: gives up: %t, want %t", i, got, want)
		}
	}
}

func TestVote(t *testing.T) {
	good, bad, later := segment.Hash{Sum: 1}, segment.Hash{Sum: 2}, segment.Hash{Compacted: 9, Sum: 3}
	for name, c := range map[string]struct {
		needed  int
		hashes  []segment.Hash // of the members a, b and c
		want    segment.Hash
		dissent string
	}{
		"a single member":      {1, []segment.Hash{good}, good, ""},
		"one of several":       {2, []segment.Hash{good}, segment.Hash{}, ""},
		"the first is corrupt": {2, []segment.Hash{bad, good, good}, good, "a"},
		"two differ":           {2, []segment.Hash{bad, good}, segment.Hash{}, "ab"},
		"a compaction between": {2, []segment.Hash{good, later, later}, later, ""},
	} {
		v := vote{needed: c.needed}
		for i, hash := range c.hashes {
			v.ballots = append(v.ballots, ballot{member{Name: "abc"[i : i+1]}, hash})
		}
		got, _ := v.findAgreed()
		if dissent := strings.Join(v.listDissenting(), ""); got != c.want || dissent != c.dissent {
			t.Errorf("%s: got %+v against %q, want %+v against %q", name, got, dissent, c.want, c.dissent)
		}
	}
}
