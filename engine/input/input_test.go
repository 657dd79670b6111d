package input

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"unicode/utf16"
)

var kinds = []Kind{Source, Plan, Scenario, Key, Password, Settings, List, SSHConfig}

func wide(text string, order binary.AppendByteOrder) string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune("\uFEFF" + text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return string(raw)
}

func TestForms(t *testing.T) {
	for _, c := range []struct {
		kind      Kind
		raw, want string
	}{
		{Settings, "\uFEFF a \r\nb\r\n", " a \nb\n"},
		{Settings, "a\rb\r", "a\nb\n"},
		{Settings, "a\rb\n", "a\rb\n"},
		{Settings, wide("\uFEFFa", binary.LittleEndian), "a"}, // iconv keeps the mark of UTF-8
		{Settings, "\xff", "\xff"},
		{List, "a\rb\r", "a\nb\n"},
		{List, "#\rb\r\n", "#\rb\n"},
		{Plan, wide("ä😀\r\n", binary.LittleEndian), "ä😀\n"},
		{List, wide("ä😀\r\n", binary.BigEndian), "ä😀\n"},
		{Scenario, "", ""},
		{Source, "\uFEFFa\r\n", "\uFEFFa\r\n"},
		{Source, wide("a\r\n", binary.LittleEndian), "a\r\n"},
		{Key, "\uFEFF  a b\u00a0\r\n\r\n\uFEFF\tc \n", "a b\n\nc\n"},
		{Key, wide(" a \r\n", binary.BigEndian), "a\n"},
		{Key, "M\xfcller\n  -----BEGIN X-----\n", "M\xfcller\n-----BEGIN X-----\n"},
		{Password, "\uFEFF a\r\nb \r\n", " a\r\nb \r\n"},
		{Password, wide(" a ", binary.LittleEndian), " a "},
		{Password, wide("a", binary.LittleEndian) + "\n", "a"},
		{SSHConfig, "\uFEFFa\r\n", "\uFEFFa\r\n"},
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(c.raw), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := Read(c.kind, path); string(got) != c.want || err != nil {
			t.Errorf("%s, %q: got %q, %v, want %q", c.kind.name, c.raw, got, err, c.want)
		}
	}
}

func TestLimits(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, k := range kinds {
		if err := os.Truncate(path, k.limit+1); err != nil {
			t.Fatal(err)
		}
		_, err := Read(k, path)
		if want := fmt.Sprintf("%s is %d MiB", k.name, k.limit>>20); !errors.Is(err, ErrTooLarge) || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path) {
			t.Errorf("got %v, want the path and %q", err, want)
		}
	}
	if err := os.Truncate(path, MaxSource); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(Source, path); len(got) != MaxSource {
		t.Errorf("a file as large as the limit: got %d bytes, %v", len(got), err)
	}
	if _, err := Read(Password, "/dev/zero"); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a file without an end: got %v", err)
	}
}

func TestOtherFiles(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]error{dir: ErrFolder, pipe: ErrNotRegular, pipe + "2": fs.ErrNotExist, pipe + "/a": syscall.ENOTDIR} {
		if _, err := Read(Source, path); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
	}
	go func() { _ = os.WriteFile(pipe, []byte(" key\r\n"), 0) }() // the reader notices a failure
	if got, err := Read(Key, pipe); string(got) != "key\n" {
		t.Errorf("a pipe: got %q, %v", got, err)
	}
}
