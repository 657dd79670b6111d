package onhost

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// unpackVerb is the one verb without a request and an answer: it does what conn.File.Unpacker requires.
const unpackVerb = "unpack"

// Unpacker returns the command for conn.File.Unpacker, if the host has this program already; else nil.
func Unpacker(ctx context.Context, r conn.Reader) []string {
	t, err := Find(ctx, r)
	switch {
	case err != nil || t.cannotRun != nil:
		return nil // the file is sent without it
	case t.installed:
		return []string{t.path, Command, unpackVerb}
	}
	p, ok := t.held()
	if !ok {
		return nil
	}
	if res, err := r.Query(ctx, conn.Command{Argv: p.command(":")}); err != nil || res.ExitCode != 0 {
		return nil
	}
	return p.command(execHeld, Command, unpackVerb)
}

// serveUnpack decompresses stdin to stdout, and returns the exit code. It prints the SHA-256 of what it
// has written, or an error, to stderr.
func serveUnpack(stdin io.Reader, stdout, stderr io.Writer) int {
	sum := sha256.New()
	z, err := zstd.NewReader(stdin, zstd.WithDecoderMaxWindow(8<<20))
	if err == nil {
		defer z.Close()
		_, err = z.WriteTo(io.MultiWriter(stdout, sum))
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	fmt.Fprintf(stderr, "%x\n", sum.Sum(nil))
	return 0
}
