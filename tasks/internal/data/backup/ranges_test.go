package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

func putSegmentName(t *testing.T, c engine.Cluster, part int64, span segment.Span) string {
	t.Helper()
	n := segment.Name{ClusterID: "c1", ID: "0123abcd", Cause: segment.Started, FirstPart: part, LastPart: part, Span: span}
	path := filepath.Join(c.Backups[0].Directory, "demo", SegmentFile(n))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
