package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// TestFetchedIsReadOnce changes a file in a way that only a new reading can notice.
func TestFetchedIsReadOnce(t *testing.T) {
	file, content := filepath.Join(t.TempDir(), "x.db"), make([]byte, memo.Large)
	want := Sum{Size: memo.Large, SHA256: conn.HashText(string(content))}
	backuptest.WriteFile(t, file, content)
	command := &engine.Kept{}
	if !useIfIntact(t.Context(), command, file, want) {
		t.Fatal("an intact file is refused")
	}
	stamp := memo.Stamp(t.Context(), nil, file)
	info, err := os.Stat(file)
	content[0]++
	if err := errors.Join(err, os.WriteFile(file, content, 0o600), os.Chtimes(file, info.ModTime(), info.ModTime())); err != nil {
		t.Fatal(err)
	}
	if !useIfIntact(t.Context(), command, file, want) || memo.Stamp(t.Context(), nil, file) != stamp {
		t.Error("the same command has read the file again, or has changed its time")
	}
	if useIfIntact(t.Context(), &engine.Kept{}, file, want) {
		t.Error("a later command has not noticed the change")
	}
	if err := os.Chtimes(file, time.Time{}, info.ModTime().Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	if useIfIntact(t.Context(), command, file, want) {
		t.Error("the same command has not noticed a new modification time")
	}
}
