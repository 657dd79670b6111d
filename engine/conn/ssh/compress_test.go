package ssh_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// TestCompressed sends a file of several pieces, and then contents that are not as announced.
func TestCompressed(t *testing.T) {
	t.Parallel()
	h := open(t, startServer(t).config())
	traffic := ssh.Watch(h)
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	data, random := make([]byte, 6<<20), rand.NewChaCha8([32]byte{})
	for at := 0; at < len(data); at += 4096 {
		random.Read(data[at : at+1500])
	}
	if err := h.WriteFile(t.Context(), path, newFile(data, nil)); err != nil {
		t.Fatal(err)
	}
	if sent := traffic.Bytes.Load(); sent > int64(len(data)/2) {
		t.Errorf("%d bytes were sent for %d", sent, len(data))
	}
	for name, change := range map[string]func(*conn.File){
		"too short":   func(f *conn.File) { f.Size++ },
		"too long":    func(f *conn.File) { f.Content = io.MultiReader(f.Content, strings.NewReader("more")) },
		"another sum": func(f *conn.File) { f.SHA256 = strings.Repeat("0", 64) },
		"read error": func(f *conn.File) {
			f.Content = io.MultiReader(io.LimitReader(f.Content, 4<<20), iotest.ErrReader(errors.New("broken")))
		},
		"unpacker fails":       func(f *conn.File) { f.Unpacker = []string{"false"} },
		"unpacker is missing":  func(f *conn.File) { f.Unpacker = []string{"/no such/program"} },
		"unpacker says no sum": func(f *conn.File) { f.Unpacker = []string{"cat"} },
	} {
		f := newFile(data[1:], nil)
		change(&f)
		if err := h.WriteFile(t.Context(), path, f); err == nil || errors.Is(err, conn.ErrOutcomeUnknown) {
			t.Errorf("%s: got %v, want a definite error", name, err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, data) {
		t.Errorf("got %d bytes, %v, want the first content", len(got), err)
	}
	if left := temporaryFiles(t, dir); len(left) > 0 {
		t.Errorf("left %q", left)
	}
}

// TestRefusedContentIsNotRun sends a file that looks like a request to a folder that does not exist.
func TestRefusedContentIsNotRun(t *testing.T) {
	t.Parallel()
	h := open(t, startServer(t).config())
	dir := t.TempDir()
	content := "9 1 mark\n: >" + ssh.Quote(dir+"/run") + "\n\x00"
	for range 5 {
		if err := h.WriteFile(t.Context(), dir+"/missing/file", newFile([]byte(content), nil)); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("got %v, want %v", err, fs.ErrNotExist)
		}
	}
	large := make([]byte, 8<<20) // more than the connection buffers
	rand.NewChaCha8([32]byte{}).Read(large)
	if err := h.WriteFile(t.Context(), dir+"/missing/file", newFile(large, nil)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a large file: got %v, want %v", err, fs.ErrNotExist)
	}
	if exists(dir + "/run") {
		t.Error("the content was run as a script")
	}
}

// TestCopyOfOriginal writes a file whose content the host has already.
func TestCopyOfOriginal(t *testing.T) {
	t.Parallel()
	h := open(t, startServer(t).config())
	dir := t.TempDir()
	original, copied := filepath.Join(dir, "it's the original"), filepath.Join(dir, "copy")
	data := strings.Repeat("data", 1<<20)
	write := func() error {
		f := newFile([]byte(data), nil)
		f.Content, f.Original = iotest.ErrReader(errors.New("the content was read")), original
		return h.WriteFile(t.Context(), copied, f)
	}
	if err := write(); err == nil || exists(copied) {
		t.Errorf("a missing original: got %v", err)
	}
	writeFile(t, original, data)
	if err := write(); err != nil {
		t.Fatal(err)
	}
	for _, changed := range []string{data + "more", data[1:], "x" + data[1:]} {
		writeFile(t, original, changed)
		if err := write(); err == nil || errors.Is(err, conn.ErrOutcomeUnknown) {
			t.Errorf("a changed original of %d bytes: got %v, want a definite error", len(changed), err)
		}
	}
	if left := temporaryFiles(t, dir); len(left) > 0 || readFile(t, copied) != data {
		t.Errorf("the copy has changed with its original, or %q are left", left)
	}
}
