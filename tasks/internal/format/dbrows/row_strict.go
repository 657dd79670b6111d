package dbrows

import (
	"google.golang.org/protobuf/encoding/protowire"
)

// ParseStrictRow reads a row from a page that may be damaged. It accepts only the exact encoding that etcd writes.
// at is the offset of the entry in the file.
func ParseStrictRow(name, entry []byte, at int64) (r Row, ok bool) {
	r, err := parseRow(name, entry, at)
	if err != nil || r.oddity != "" {
		return r, false
	}
	if len(entry) == 0 { // a restore has raised the revision
		return r, true
	}
	size := 1 + protowire.SizeBytes(len(r.Key))
	if r.Deleted {
		return r, size == len(entry)
	}
	if len(r.Value) > 0 {
		size += 1 + protowire.SizeBytes(len(r.Value))
	}
	for _, number := range []int64{r.Created, r.Revision, r.Version, r.Lease} {
		if number != 0 {
			size += 1 + protowire.SizeVarint(uint64(number))
		}
	}
	return r, size == len(entry) && r.Created <= r.Revision
}
