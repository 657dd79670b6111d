package store_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

func content(b []byte) store.Content {
	sum := sha256.Sum256(b)
	return store.Content{From: bytes.NewReader(b), Size: int64(len(b)), SHA256: hex.EncodeToString(sum[:])}
}

func read(ctx context.Context, t *testing.T, r store.Reader, name string) []byte {
	t.Helper()
	f, err := r.Read(ctx, name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// testPlace is the suite that every kind of place passes.
func testPlace(t *testing.T, w store.Writer) {
	ctx := t.Context()
	if got, err := w.List(ctx, ""); err != nil || len(got) != 0 {
		t.Fatalf("an empty place: got %v, %v", got, err)
	}
	for _, name := range []string{"demo/b.json", "demo/a.json", "other/a.json"} {
		if err := w.Write(ctx, name, content([]byte(name))); err != nil {
			t.Fatal(err)
		}
	}
	for prefix, want := range map[string][]string{
		"": {"demo/a.json", "demo/b.json", "other/a.json"}, "demo/": {"demo/a.json", "demo/b.json"},
		"demo/b": {"demo/b.json"}, "d": {"demo/a.json", "demo/b.json"}, "none/": nil,
	} {
		got, err := w.List(ctx, prefix)
		if err != nil || len(got) != len(want) {
			t.Errorf("list %q: got %v, %v, want %v", prefix, got, err, want)
			continue
		}
		for i, f := range got {
			if f.Name != want[i] || f.Size != int64(len(f.Name)) || f.Changed.IsZero() {
				t.Errorf("list %q: got %v, want %v", prefix, f, want[i])
			}
		}
	}
	if got := read(ctx, t, w, "demo/b.json"); string(got) != "demo/b.json" {
		t.Errorf("read %q", got)
	}
	if _, err := w.Read(ctx, "demo/none"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	for range 2 {
		if err := w.Remove(ctx, "demo/b.json"); err != nil {
			t.Error(err)
		}
	}
	if got, err := w.List(ctx, "demo/"); err != nil || len(got) != 1 {
		t.Errorf("after Remove: got %v, %v", got, err)
	}

	for _, size := range []int{0, 20 * mib} {
		want := noise(3, size)
		c := content(want)
		last := int64(-1)
		c.Progress = func(stored int64) {
			if stored < last {
				t.Errorf("progress went from %d to %d", last, stored)
			}
			last = stored
		}
		if err := w.Write(ctx, "demo/data", c); err != nil {
			t.Fatal(err)
		}
		if last != int64(size) && size > 0 {
			t.Errorf("progress ended at %d of %d", last, size)
		}
		if got := read(ctx, t, w, "demo/data"); !bytes.Equal(got, want) {
			t.Errorf("read %d other bytes", len(got))
		}
	}

	// Content that is not what it is said to be.
	for _, size := range []int{10, 20 * mib} {
		for name, change := range map[string]func(*store.Content){
			"other": func(c *store.Content) { c.SHA256 = content(nil).SHA256 },
			"short": func(c *store.Content) { c.Size++ },
		} {
			c := content(noise(4, size))
			change(&c)
			if err := w.Write(ctx, "demo/"+name, c); err == nil {
				t.Errorf("stored content that is %s", name)
			}
			if got, err := w.List(ctx, "demo/"+name); err != nil || len(got) != 0 {
				t.Errorf("after refused content: got %v, %v", got, err)
			}
			if err := w.Remove(ctx, "demo/"+name); err != nil {
				t.Error(err)
			}
		}
	}
	if left, err := w.Unfinished(ctx, ""); err != nil || len(left) != 0 {
		t.Errorf("unfinished: %v, %v", left, err)
	}
	for _, name := range []string{"", "x", "/x", "a/b/c", "../x", "a/..", "a/.b", ".a/b", "a/"} {
		if err := w.Write(ctx, name, content(nil)); err == nil {
			t.Errorf("wrote %q", name)
		}
		if err := w.Remove(ctx, name); err == nil {
			t.Errorf("removed %q", name)
		}
		if _, err := w.Read(ctx, name); err == nil {
			t.Errorf("read %q", name)
		}
	}
}
