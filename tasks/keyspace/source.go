package keyspace

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/tasks/internal/keysource"
)

// Source names one state of the keys. The zero Source is the live cluster.
type Source struct{ name keysource.Name }

// ParseSource reads a name from the table in docs/how-to/keys.md#sources. A text that is no other source is a path,
// which may be relative to the working directory.
func ParseSource(text string) (Source, error) {
	isRelative := strings.HasPrefix(text, "./") || strings.HasPrefix(text, "../")
	name, err := keysource.Parse(text)
	if err == nil && !isRelative {
		return Source{name}, nil
	}
	if strings.HasPrefix(text, keysource.SpellMoment("")) && !exists(text) {
		return Source{}, err
	}
	path, err := filepath.Abs(text)
	if err != nil {
		return Source{}, err
	}
	name, err = keysource.Parse(path)
	if err == nil && (strings.Contains(text, "/") || exists(name.Text)) {
		return Source{name}, nil
	}
	return Source{}, fmt.Errorf("%q is neither a source nor a file. Use live, a revision above 0, deletion@REVISION, latest, a name from %s, "+
		"a time such as 2026-12-24 or 2026-12-24T02:00Z, the path of a snapshot or a data directory, or HOST:/PATH", text, advice.Inline("backups"))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// NeedsInventory reports whether the source is anything but a file or a directory on this machine.
func (s Source) NeedsInventory() bool { return s.name.Kind != keysource.File }

// NeedsCluster reports whether the source is read from the live cluster.
func (s Source) NeedsCluster() bool { return s.name.IsInCluster() }

// String returns the text that ParseSource reads.
func (s Source) String() string { return s.name.String() }
