package rawformat

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// FirstWALFile is the name of the file with which the WAL of a new member begins.
const FirstWALFile = "0000000000000000-0000000000000000.wal"

// HasClientWrites reports whether a file of a WAL has a change that a client has requested, committed or not. Requests
// of an unknown kind count as such changes, and so does a snapshot, which stands for entries that cannot be read.
func HasClientWrites(r io.Reader) (bool, error) {
	hasOwner := false
	for {
		record, err := ReadRecord(r, nil)
		if err == io.EOF && hasOwner {
			return false, nil
		}
		if err != nil {
			return false, fmt.Errorf("the WAL cannot be read to its end: %w", err)
		}
		fields := ParseMessage(record)
		inner := ParseMessage(fields[3].Bytes)
		if fields == nil || inner == nil {
			return false, ErrDamaged
		}
		switch fields[1].Number {
		case metadataRecord:
			hasOwner = true
		case snapshotRecord:
			if inner[1].Number > 0 {
				return true, nil
			}
		case entryRecord:
			changesMembers := inner[1].Number != 0
			if !changesMembers && isClientWrite(inner[4].Bytes) {
				return true, nil
			}
		}
	}
}

// harmlessFields are the fields of etcdserverpb.InternalRaftRequest that store nothing for a client.
var harmlessFields = []protowire.Number{
	1, 100, // the ID and the header
	3, 7, 10, // range, compaction and alarm
	1012, 1013, 1101, 1107, 1108, 1201, // logins, and questions about users and roles
	1300, 1301, 1302, // the cluster's version, a member's attributes, and a downgrade
}

// isClientWrite judges the data of a raft entry. That is an InternalRaftRequest, or a request of the v2 API.
func isClientWrite(data []byte) bool {
	request := ParseMessage(data)
	if request == nil {
		return true
	}
	switch string(request[2].Bytes) { // the method of a v2 request
	case "QGET", "SYNC":
		return false
	case "PUT":
		return !bytes.HasPrefix(request[3].Bytes, []byte("/0/")) // etcd has its own keys there
	}
	for number := range request {
		if !slices.Contains(harmlessFields, number) {
			return true
		}
	}
	return false
}
