package dbrows

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// ErrTransfer says that a stream does not match its checksum. That says nothing about the database that was sent.
var ErrTransfer = errors.New("the snapshot was damaged during the transfer")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// longestOther is the longest value outside the rows that a condensed database keeps. A check reads only short ones.
const longestOther = 2 << 10

// Condensed is a snapshot in which a checksum stands for each value, so that it needs only a little space. It has the
// same rows and the same damage as the snapshot.
type Condensed struct {
	pages *rawformat.Condensed
	size  int64
	cuts  map[string]bool // see noteCut
	rows  int             // including outdated copies in free pages
}

// Condense reads a snapshot once, as it arrives. scratch gets about 100 bytes for each row, with its key.
func Condense(snapshot io.Reader, scratch rawformat.Scratch) (*Condensed, error) {
	c, hasher := &Condensed{cuts: map[string]bool{}}, NewHasher()
	var err error
	if c.pages, err = rawformat.Condense(io.TeeReader(snapshot, hasher), scratch, largestPage, c.shorten); err != nil {
		return nil, err
	}
	c.size = hasher.size
	if sums := hasher.Finish(); sums.Stated == "" || sums.Pages != sums.Stated {
		return nil, ErrTransfer
	}
	return c, nil
}

func (c *Condensed) shorten(to, name, entry []byte) []byte {
	if !isRowName(name) {
		if len(entry) > longestOther {
			return to
		}
		return append(to, entry...)
	}
	c.rows++
	begin, size := len(to), len(entry)
	var key []byte
	for len(entry) > 0 {
		field, kind, length := protowire.ConsumeField(entry)
		if length < 0 || !field.IsValid() {
			return append(to[:begin], 0xff) // that cannot be parsed either
		}
		switch _, _, tagLength := protowire.ConsumeTag(entry); {
		case kind == protowire.BytesType && field != KeyField:
			to = append(append(to, entry[:tagLength]...), crc32.Size)
			to = binary.BigEndian.AppendUint32(to, crc32.Checksum(entry[:length], castagnoli))
		case kind == protowire.BytesType:
			key, _ = protowire.ConsumeBytes(entry[tagLength:])
			fallthrough
		default:
			to = append(to, entry[:length]...)
		}
		entry = entry[length:]
	}
	c.noteCut(key, size)
	return to
}
