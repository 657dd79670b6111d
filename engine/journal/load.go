package journal

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Loaded is the content of a journal.
type Loaded struct {
	Payloads []json.RawMessage
	Good     int  // length in bytes of the valid lines; the rest is a torn line
	Unended  bool // the last line is valid but lacks its line feed

	crc uint32
}

// CorruptError is damage that an interrupted write cannot have caused.
type CorruptError struct {
	Line int // from 1
	Why  string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("run journal is damaged at line %d: %s", e.Line, e.Why)
}

// Load checks and splits the bytes of a journal. A torn last line, which an
// interrupted append leaves without its line feed, is left out; Good is then less than
// len(data). Any other damage is a *CorruptError.
func Load(data []byte) (Loaded, error) {
	l, err := loadBeginning(data)
	if err != nil {
		return Loaded{}, err
	}
	return l, nil
}

// loadBeginning is Load, but also returns the lines before any damage.
func loadBeginning(data []byte) (Loaded, error) {
	var l Loaded
	for n := uint64(1); l.Good < len(data); n++ {
		line, _, ended := bytes.Cut(data[l.Good:], []byte("\n"))
		payload, crc, why := l.parse(n, line)
		switch {
		case why == "":
		case ended:
			return l, &CorruptError{Line: int(n), Why: why}
		case l.changedEnd(n, line):
			return l, &CorruptError{Line: int(n), Why: "the end of the line was changed"}
		default:
			return l, nil
		}
		l.Payloads, l.crc = append(l.Payloads, payload), crc
		l.Good += len(line)
		if !ended {
			l.Unended = true
			return l, nil
		}
		l.Good++
	}
	return l, nil
}

// parse splits line n. why says what is wrong with it, "" if it is valid.
func (l *Loaded) parse(n uint64, line []byte) (payload []byte, crc uint32, why string) {
	seq := bytes.IndexByte(line, ' ')
	sum := bytes.IndexByte(line[seq+1:], ' ')
	if seq < 0 || sum < 0 {
		return nil, 0, "the line does not consist of a number, a checksum and a record"
	}
	payload = line[seq+1+sum+1:]
	crc = chain(l.crc, payload)
	switch {
	case !json.Valid(payload) || len(payload) == 0 || payload[0] != '{':
		return nil, 0, "the record is not a JSON object"
	case string(line[:len(line)-len(payload)]) != fmt.Sprintf("%d %08x ", n, crc):
		return nil, 0, "the number or the checksum is wrong"
	}
	return payload, crc, ""
}

// changedEnd reports whether the last line is valid but for another byte in place of
// its line feed. An interrupted append never leaves that.
func (l *Loaded) changedEnd(n uint64, line []byte) bool {
	if len(line) == 0 {
		return false
	}
	_, _, why := l.parse(n, line[:len(line)-1])
	return why == ""
}

// Save renders payloads as a journal: the inverse of Load.
func Save(payloads []json.RawMessage) []byte {
	var out []byte
	var crc uint32
	for i, p := range payloads {
		var line []byte
		line, crc = renderRecord(uint64(i)+1, crc, p)
		out = append(out, line...)
	}
	return out
}

func renderRecord(seq uint64, prev uint32, payload []byte) ([]byte, uint32) {
	crc := chain(prev, payload)
	return fmt.Appendf(nil, "%d %08x %s\n", seq, crc, payload), crc
}

// chain returns the checksum of a line after one with the checksum prev.
func chain(prev uint32, payload []byte) uint32 {
	var b [4]byte
	binary.BigEndian.PutUint32(b[:], prev)
	return crc32.Update(crc32.Checksum(b[:], castagnoli), castagnoli, payload)
}

func payloadOf(line []byte) []byte {
	parts := bytes.SplitN(line, []byte(" "), 3)
	return parts[2]
}

// loadSupported loads data and refuses the format of another Version.
func loadSupported(data []byte) (Loaded, error) {
	l, err := Load(data)
	if err != nil || len(l.Payloads) == 0 {
		return l, err
	}
	var head struct {
		V int `json:"v"`
	}
	if err := json.Unmarshal(l.Payloads[0], &head); err != nil {
		return Loaded{}, &CorruptError{Line: 1, Why: "the record does not name its format"}
	}
	if head.V != Version {
		return Loaded{}, fmt.Errorf("%w: format %d; this version of etcdplay reads format %d", ErrVersion, head.V, Version)
	}
	return l, nil
}
