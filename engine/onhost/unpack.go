package onhost

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// unpackVerb is a verb without a request and an answer: it does what conn.File.Unpacker requires.
const unpackVerb = "unpack"

// Unpacker returns the command for conn.File.Unpacker, if the host has this program already; else nil.
func Unpacker(ctx context.Context, r conn.Reader) []string {
	t, err := Find(ctx, r)
	switch {
	case err != nil || t.cannotRun != nil:
		return nil // the file is sent without it
	case t.installed:
		return []string{t.path, Command, unpackVerb}
	case t.holder == "":
		return nil
	}
	return t.holder.command(execHeld, Command, unpackVerb)
}

// serveUnpack decompresses stdin to stdout, and returns the exit code. It prints the SHA-256 of what it
// has written, or an error, to stderr.
func serveUnpack(stdin io.Reader, stdout, stderr io.Writer) int {
	sum := sha256.New()
	z, err := zstd.NewReader(stdin, zstd.WithDecoderMaxWindow(8<<20))
	if err == nil {
		defer z.Close()
		stop := KeepSyncing(func() error { return syncIfFile(stdout) })
		_, err = z.WriteTo(io.MultiWriter(stdout, sum))
		err = cmp.Or(err, stop())
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	fmt.Fprintf(stderr, "%x\n", sum.Sum(nil))
	return 0
}

// syncInterval is the pause between two syncs of a file that is being written.
const syncInterval = 100 * time.Millisecond

// syncIfFile syncs w if it is a regular file.
func syncIfFile(w io.Writer) error {
	f, _ := w.(*os.File)
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return f.Sync()
}

// KeepSyncing calls sync again and again, until stop is called. The disk then works while the rest of a
// file is written, and the last sync finds little to do. stop returns the first error, which the kernel
// would not report again.
func KeepSyncing(sync func() error) (stop func() error) {
	end, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		for {
			select {
			case <-end:
				ended <- nil
				return
			case <-time.After(syncInterval):
			}
			if err := sync(); err != nil {
				ended <- err
				return
			}
		}
	}()
	return func() error {
		close(end)
		return <-ended
	}
}
