// Package rawformat has the paths of etcd's files, and parses them without etcd's server: protobuf messages, the records of a
// WAL, and the pages of a database that is locked. It must not know hosts, nor what the contents mean for a cluster.
package rawformat

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// Message is the fields of a protobuf message.
type Message map[protowire.Number]Field

// Field is a number, or bytes that are not copied.
type Field struct {
	Number uint64
	Bytes  []byte
}

// ParseMessage returns nil unless all of raw is a message.
func ParseMessage(raw []byte) Message {
	m := Message{}
	for len(raw) > 0 {
		number, kind, size := protowire.ConsumeField(raw)
		if size < 0 {
			return nil
		}
		var f Field
		switch _, _, tag := protowire.ConsumeTag(raw); kind {
		case protowire.VarintType:
			f.Number, _ = protowire.ConsumeVarint(raw[tag:])
		case protowire.BytesType:
			f.Bytes, _ = protowire.ConsumeBytes(raw[tag:])
		}
		m[number], raw = f, raw[size:]
	}
	return m
}

// ErrDamaged is the error of a log that cannot be read to its end.
var ErrDamaged = errors.New("this is not an etcd WAL, or it is damaged")

// maxRecord is the largest accepted record. etcd accepts requests up to 1.5 MiB by default,
// and a setting of 64 MiB would be unreasonable.
const maxRecord = 64 << 20

// ReadRecord reads the next record of a log's file, into buf if that is large enough. Before each are 8 bytes: its
// length in 56 bits, and that of its padding in the rest. The part that is not written yet is zeros: the error
// is io.EOF there, and io.ErrUnexpectedEOF for a record that is cut off.
func ReadRecord(r io.Reader, buf []byte) ([]byte, error) {
	var frame uint64
	err := binary.Read(r, binary.LittleEndian, &frame)
	size, padding := frame<<8>>8, (frame>>56&7)*(frame>>63)
	switch {
	case err != nil:
		return nil, err
	case frame == 0:
		return nil, io.EOF
	case size > maxRecord:
		return nil, fmt.Errorf("a record of %d bytes: %w", size, ErrDamaged)
	}
	buf = slices.Grow(buf[:0], int(size+padding))
	if _, err = io.ReadFull(r, buf[:size+padding]); err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return buf[:size], err
}
