// Package memo remembers what a task has read, such as the checksum of a large file, so that later tasks of the
// same command need not read it again. It knows when a file counts as unchanged. It must not know
// what the files contain. Nothing is stored: a resumed run reads everything anew. So a value that a task
// cannot do without, and cannot read again, is an engine.Decision.
package memo

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// Large is the size in bytes from which it saves time not to read a file again.
const Large = 1 << 20

// Stamp returns a text that identifies a file with its present content: it changes when the file is
// written or replaced. It must be taken before the file is read. r is nil for this machine. The stamp
// is "" for anything but a large regular file, and nothing is remembered under "".
func Stamp(ctx context.Context, r conn.Reader, path string) string {
	if r != nil {
		i, err := r.Stat(ctx, path)
		if err != nil {
			return "" // reading the file reports that
		}
		return StampOf(r.Name(), i)
	}
	i, err := os.Stat(path)
	if err != nil {
		return ""
	}
	st := i.Sys().(*syscall.Stat_t)
	return StampOf("", conn.Info{Path: path, Mode: i.Mode(), Size: i.Size(), Device: uint64(st.Dev), Inode: st.Ino, MTime: i.ModTime()})
}

// StampOf is Stamp for a file of this host that was just described.
func StampOf(host string, i conn.Info) string {
	if i.Mode&fs.ModeType != 0 || i.Size < Large || i.MTime.IsZero() {
		return ""
	}
	return fmt.Sprintf("%q %q %d %d %d %d", host, i.Path, i.Device, i.Inode, i.Size, i.MTime.UnixNano())
}

// SHA256 is the checksum of the file with a stamp, in lower-case hex.
type SHA256 string

// table has the values of one type.
type table struct{ sync.Map }

func (*table) Close() error { return nil }

func tableOf[T any](k *engine.Kept) *table {
	t, _ := k.Get(fmt.Sprintf("memo %T", *new(T)), func() io.Closer { return &table{} }) // there is nothing to close
	return t.(*table)
}

// Shared returns the one value of this type that the tasks of a command share. It is zero at first.
func Shared[T any](k *engine.Kept) *T {
	v, _ := tableOf[*T](k).LoadOrStore("", new(T))
	return v.(*T)
}

// Put remembers a value. Each type has keys of its own.
func Put[T any](k *engine.Kept, key string, value T) {
	if key != "" {
		tableOf[T](k).Store(key, value)
	}
}

// Get returns the value of this type that was remembered under the key.
func Get[T any](k *engine.Kept, key string) (value T, ok bool) {
	v, _ := tableOf[T](k).Load(key)
	value, ok = v.(T)
	return value, ok
}

// sumScript prefers openssl, which is several times as fast as sha256sum on processors with SHA instructions.
const sumScript = `openssl dgst -sha256 -r 2>/dev/null <".$1" || sha256sum <".$1"`

// SumOnHost returns the SHA-256 of a file with this stamp, which its host computes once. See conn.Command for unaffected.
func SumOnHost(ctx context.Context, k *engine.Kept, r conn.Reader, file, stamp string, unaffected bool) (string, error) {
	if known, ok := Get[SHA256](k, stamp); ok {
		return string(known), nil
	}
	sum, err := computeSum(ctx, r, file, unaffected)
	if err != nil {
		return "", err
	}
	Put(k, stamp, SHA256(sum))
	return sum, nil
}

func computeSum(ctx context.Context, r conn.Reader, file string, unaffected bool) (string, error) {
	if conn.IsLocalhost(r) {
		content := conn.Stream(ctx, r, file)
		defer content.Close()
		hash := sha256.New()
		_, err := io.Copy(hash, content)
		return fmt.Sprintf("%x", hash.Sum(nil)), err
	}
	res, err := r.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", sumScript, "sh", file}, Unaffected: unaffected})
	if err != nil {
		return "", err
	}
	if res.ExitCode != 0 || len(res.Stdout) < 64 {
		return "", fmt.Errorf("cannot compute the checksum of %s on %s: %.200s", file, r.Name(), res.Stderr)
	}
	return string(res.Stdout[:64]), nil
}
