package files_test

import (
	"context"
	"errors"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
	"github.com/etcdplay/etcdplay/engine/internal/disktest"
)

// tree is what Root and Plain can change.
type tree interface {
	Mkdir(ctx context.Context, p string, a conn.Attr) error
	WriteFile(ctx context.Context, p string, f conn.File) error
	Rename(ctx context.Context, from, to string) error
	Symlink(ctx context.Context, target, p string) error
	Remove(ctx context.Context, p string, recursive bool) error
}

func TestSyncOrder(t *testing.T) {
	root, err := files.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	for name, r := range map[string]tree{"root": root, "plain": &files.Plain{}} {
		t.Run(name, func(t *testing.T) {
			disktest.Check(t, func(dir string) {
				ctx := t.Context()
				if err := errors.Join(
					r.Mkdir(ctx, dir+"/a/b/c", conn.Attr{}),
					r.WriteFile(ctx, dir+"/a/file", text("content")),
					r.Rename(ctx, dir+"/a/file", dir+"/a/b/c/file"),
					r.Symlink(ctx, "b", dir+"/a/link"),
					r.Remove(ctx, dir+"/a/link", false),
					r.Remove(ctx, dir+"/a/b/c", true),
				); err != nil {
					t.Fatal(err)
				}
			}, `
				mkdir a
				sync .
				mkdir a/b
				sync a
				mkdir a/b/c
				sync a/b

				create a/TEMP
				write a/TEMP
				sync a/TEMP
				rename a/TEMP a/file
				sync a

				rename a/file a/b/c/file
				sync a/b/c
				sync a

				symlink a/link
				sync a

				unlink a/link
				sync a

				unlink a/b/c/file
				unlink a/b/c
				sync a/b
			`)
		})
	}
}
