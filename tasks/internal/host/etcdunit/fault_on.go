//go:build faultinject

package etcdunit

import (
	"cmp"
	"os"
)

// misread lets a test make the reader lie about the data directory, to show that jobs do not rely on it.
func misread(dir string) string { return cmp.Or(os.Getenv("ETCDPLAY_MISREAD_DATA_DIR"), dir) }
