package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// The checksums cannot show that a journal has lost its end: records that were replaced by zeros look like one torn line.
// So a second file has as many bytes as the journal has had records. A size needs no space on a full disk, and changes
// in one step. It is set after the record is on disk, and is not synced, so it may be too low and never too high.
const countName = "count"

// noteCount ignores errors, after which the count is only too low.
func noteCount(dir string, records uint64) {
	f, err := os.OpenFile(filepath.Join(dir, countName), os.O_CREATE|os.O_WRONLY|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return
	}
	_ = f.Truncate(int64(records))
	_ = f.Close()
}

// readCount returns zero for a journal without a count. It has to be called before the journal is read.
func readCount(dir string) int {
	info, err := os.Lstat(filepath.Join(dir, countName))
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	return int(info.Size())
}

// loadCounted is loadSupported for a journal that has had at least so many records.
func loadCounted(data []byte, count int) (Loaded, error) {
	l, err := loadSupported(data)
	if err == nil && len(l.Payloads) < count {
		return Loaded{}, &CorruptError{Line: len(l.Payloads) + 1, Why: fmt.Sprintf("it had %d records, and the rest is lost", count)}
	}
	return l, err
}
