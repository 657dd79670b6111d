package rawformat

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

func TestHasClientWrites(t *testing.T) {
	number := func(n protowire.Number, v uint64) string {
		return string(protowire.AppendVarint(protowire.AppendTag(nil, n, protowire.VarintType), v))
	}
	text := func(n protowire.Number, v string) string {
		return string(protowire.AppendString(protowire.AppendTag(nil, n, protowire.BytesType), v))
	}
	frame := func(kind uint64, data string) []byte {
		record := number(1, kind) + text(3, data)
		return append(binary.LittleEndian.AppendUint64(nil, uint64(len(record))), record...)
	}
	entry := func(request string) []byte { return frame(entryRecord, text(4, request)) }
	head := slices.Concat(frame(metadataRecord, number(1, 1)), frame(snapshotRecord, ""), entry(""))
	for name, c := range map[string]struct {
		record      []byte
		want, fails bool
	}{
		"a member":      {record: frame(entryRecord, number(1, 1)+text(4, text(4, "{}")))},
		"attributes":    {record: entry(text(100, "") + text(1301, ""))},
		"v2 attributes": {record: entry(text(2, "PUT") + text(3, "/0/version") + text(4, "3.4.0"))},
		"alarms":        {record: entry(text(10, ""))},
		"a key":         {record: entry(text(100, "") + text(4, "")), want: true},
		"a lease":       {record: entry(text(8, "")), want: true},
		"a user":        {record: entry(text(1100, "")), want: true},
		"a v2 key":      {record: entry(text(2, "PUT") + text(3, "/1/a")), want: true},
		"a v2 queue":    {record: entry(text(2, "POST") + text(3, "/1/a")), want: true},
		"a snapshot":    {record: frame(snapshotRecord, number(1, 9)), want: true},
		"cut":           {record: entry(text(4, "key"))[:12], fails: true},
	} {
		got, err := HasClientWrites(bytes.NewReader(slices.Concat(head, c.record)))
		if got != c.want || (err != nil) != c.fails {
			t.Errorf("%s: got %t, %v; want %t, and an error: %t", name, got, err, c.want, c.fails)
		}
	}
	if _, err := HasClientWrites(bytes.NewReader(make([]byte, 64))); err == nil {
		t.Error("a file of zeros passes as a WAL without writes")
	}
}
