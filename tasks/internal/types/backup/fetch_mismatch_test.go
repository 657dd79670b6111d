package backup

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
)

// hashTape returns the HashKV of a tape at a revision.
func hashTape(revision int64) int64 {
	rows := []byte("key")
	for r := int64(2); r <= revision; r++ {
		rows = append(binary.BigEndian.AppendUint64(rows, uint64(r)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...)
		rows = append(rows, encodeRow(r, "")...)
	}
	return int64(crc32.Checksum(rows, crc32.MakeTable(crc32.Castagnoli)))
}

func TestWrongHashNeedsConfirmation(t *testing.T) {
	p := newTape(t, "near")
	p.hashes = map[int64]int64{4: 1, 6: hashTape(6)}
	for revision := int64(8); revision <= 202; revision += 2 {
		p.hashes[revision] = 1
	}
	p.storeBackup("near", 2, "")
	p.storeParts("near", 1, 100)

	f := p.expect("latest", 202, 2, "at revision 8, backup", "The last verified moment is revision 6 of "+backup.ShowTime(minute(6))+": pass --var at=6")
	p.check(os.Remove(f.Path))
	p.expect("latest", 202, 2, "at=6") // as a resumed run builds it
	p.expect(5, 5, 2, "No moment after that backup is verified")
	if f := p.expect(6, 6, 2); len(f.Doubts) > 0 {
		t.Errorf("the offered moment has the warnings %q", f.Doubts)
	}
	if _, err := observeFetch(t.Context(), p.look, backup.FetchArgs{At: "9"}); err == nil || !strings.Contains(err.Error(), "at=6") {
		t.Errorf("without allow_doubts: got %v, want a refusal that offers revision 6", err)
	}
	if s, err := backup.FetchSource(t.Context(), p.look, "at:10", t.TempDir()); err != nil || s.Mismatch == "" {
		t.Errorf("got %+v, %v, want a mismatch", s, err)
	}
}
