package rawformat

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// genuineHead is the beginning of a WAL that etcd itself has made.
func genuineHead(t testing.TB, member, cluster uint64) []byte {
	t.Helper()
	metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: &member, ClusterID: &cluster})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := wal.Create(zap.NewNop(), dir, metadata)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	head, err := os.ReadFile(filepath.Join(dir, "0000000000000000-0000000000000000.wal"))
	if err != nil {
		t.Fatal(err)
	}
	return head[:4096]
}

func TestOwner(t *testing.T) {
	for _, ids := range []struct {
		member, cluster uint64
		m, c            string
	}{
		{0xa721e807fcc65085, 0xcfd77919b3d0896, "a721e807fcc65085", "cfd77919b3d0896"},
		{1, 2, "1", "2"},
	} {
		w, err := ParseWAL(bytes.NewReader(genuineHead(t, ids.member, ids.cluster)))
		if w.Member != ids.m || w.Cluster != ids.c || err != nil {
			t.Errorf("got %s, %s, %v; want %s, %s", w.Member, w.Cluster, err, ids.m, ids.c)
		}
	}
	head := genuineHead(t, 7, 9)
	for n := range 40 {
		if w, err := ParseWAL(bytes.NewReader(head[:n])); err == nil {
			t.Errorf("cut after %d bytes: got %s, %s", n, w.Member, w.Cluster)
		}
	}
}

// numbered is a protobuf message of these numbers, by field, and one of bytes.
func numbered(numbers map[protowire.Number]uint64, field protowire.Number, content []byte) (m []byte) {
	for n := protowire.Number(1); n < 6; n++ {
		if v, ok := numbers[n]; ok {
			m = protowire.AppendVarint(protowire.AppendTag(m, n, protowire.VarintType), v)
		}
		if n == field {
			m = protowire.AppendBytes(protowire.AppendTag(m, n, protowire.BytesType), content)
		}
	}
	return m
}

// segment is a log of these records, followed by the zeros of what is not
// written yet.
func segment(records ...[]byte) []byte {
	var log []byte
	for _, r := range records {
		padding := (8 - len(r)%8) % 8
		field := uint64(len(r))
		if padding > 0 {
			field |= uint64(0x80|padding) << 56
		}
		log = binary.LittleEndian.AppendUint64(log, field)
		log = append(append(log, r...), make([]byte, padding)...)
	}
	return append(log, make([]byte, 512)...)
}

func record(kind uint64, inner map[protowire.Number]uint64) []byte {
	return numbered(map[protowire.Number]uint64{1: kind, 2: 7}, 3, numbered(inner, 0, nil))
}

var (
	whose  = record(metadataRecord, map[protowire.Number]uint64{1: 0xa1, 2: 0xc1})
	first  = record(entryRecord, map[protowire.Number]uint64{1: 0, 2: 3, 3: 40})
	second = record(entryRecord, map[protowire.Number]uint64{1: 0, 2: 4, 3: 41})
	state  = record(stateRecord, map[protowire.Number]uint64{1: 4, 2: 1, 3: 40})
)

func TestParseWAL(t *testing.T) {
	over := record(entryRecord, map[protowire.Number]uint64{1: 0, 2: 5, 3: 40})
	snap := record(snapshotRecord, map[protowire.Number]uint64{1: 900, 2: 6})
	crc := numbered(map[protowire.Number]uint64{1: 4, 2: 0}, 0, nil)
	for _, c := range []struct {
		name    string
		log     []byte
		want    WAL
		damaged bool
	}{
		{"entries", segment(crc, whose, first, second, state), WAL{"a1", "c1", 4, 41, 40}, false},
		{"an entry in the place of an earlier one", segment(crc, whose, first, second, over), WAL{"a1", "c1", 5, 40, 0}, false},
		{"no entry since a snapshot", segment(crc, whose, snap), WAL{"a1", "c1", 6, 900, 900}, false},
		{"nothing but whose it is", segment(crc, whose), WAL{"a1", "c1", 0, 0, 0}, false},
		{"torn in the last record", segment(crc, whose, first)[:len(segment(crc, whose, first))-520], WAL{"a1", "c1", 0, 0, 0}, false},
		{"empty", nil, WAL{}, true},
		{"zeros", make([]byte, 4096), WAL{}, true},
		{"another file", []byte("SQLite format 3\x00 and so on"), WAL{}, true},
		{"noise in a record", segment(crc, whose, bytes.Repeat([]byte{0xff}, 40)), WAL{"a1", "c1", 0, 0, 0}, true},
	} {
		got, err := ParseWAL(bytes.NewReader(c.log))
		if got != c.want || errors.Is(err, ErrDamaged) != c.damaged || err != nil && !c.damaged {
			t.Errorf("%s: got %+v, %v; want %+v, damaged %v", c.name, got, err, c.want, c.damaged)
		}
	}
}

func FuzzParseWAL(f *testing.F) {
	f.Add(segment(whose, first, second, state))
	f.Add(genuineHead(f, 0xa721e807fcc65085, 0xcfd77919b3d0896))
	f.Add([]byte("no log"))
	f.Fuzz(func(t *testing.T, log []byte) {
		w, err := ParseWAL(bytes.NewReader(log))
		if err == nil && w.Member == "" {
			t.Errorf("a log of nobody is taken for one: %+v", w)
		}
		if err != nil && !errors.Is(err, ErrDamaged) {
			t.Errorf("got %v, want it told as damage", err)
		}
	})
}
