package conn_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

type withoutCommands struct{ conn.Reader }

func (withoutCommands) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{}, errors.New("a command was run")
}

func TestLocalhostNeedsNoCommands(t *testing.T) {
	dir := t.TempDir()
	want := bytes.Repeat([]byte("1234567"), conn.MaxOutput/3)
	host, err := local.Dial("localhost")
	if err := errors.Join(err, os.WriteFile(dir+"/file", want, 0o600), os.Symlink("file", dir+"/link")); err != nil {
		t.Fatal(err)
	}
	r := withoutCommands{host}
	if got, err := conn.Resolve(t.Context(), r, dir+"/link"); err != nil || got != dir+"/file" {
		t.Errorf("got %q, %v, want the file", got, err)
	}
	file := conn.Stream(t.Context(), r, dir+"/file")
	defer file.Close()
	if got, err := io.ReadAll(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes, %v, want the %d bytes of the file", len(got), err, len(want))
	}
	missing := conn.Stream(t.Context(), r, dir+"/missing")
	defer missing.Close()
	if _, err := io.ReadAll(missing); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want %v", err, fs.ErrNotExist)
	}
}
