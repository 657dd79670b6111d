package rawformat

import (
	"fmt"
	"path"
	"slices"
)

// ParseWALName reads the name of a WAL file: its number, and the index with which it begins.
func ParseWALName(file string) (sequence, first uint64, ok bool) {
	_, err := fmt.Sscanf(path.Base(file), "%016x-%016x.wal", &sequence, &first)
	return sequence, first, err == nil && path.Ext(file) == ".wal"
}

// SelectWALFrom returns those files of a WAL that have its entries from an index on, in order.
func SelectWALFrom(files []string, index uint64) (selected []string) {
	for _, file := range slices.Sorted(slices.Values(files)) {
		_, first, ok := ParseWALName(file)
		switch {
		case !ok:
			continue
		case first <= index:
			selected = nil // all before it are older
		}
		selected = append(selected, file)
	}
	return selected
}
