package conn

import (
	"cmp"
	"context"
	"io"
	"os"
	"syscall"
)

// IsLocalhost reports whether r is the host localhost, which is always the machine that runs etcdplay. That machine
// may lack the GNU tools that other hosts have, so its files have to be handled in Go instead of with commands.
func IsLocalhost(r Reader) bool { return r.Name() == "localhost" }

// localFile is a Stream of this machine.
type localFile struct {
	ctx  context.Context
	file *os.File
	err  error // of opening it
}

func openLocalFile(ctx context.Context, path string, offset int64) localFile {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a FIFO would wait for a writer
	if err == nil {
		_, err = f.Seek(offset, io.SeekStart) // which a FIFO refuses
	}
	return localFile{ctx, f, err}
}

func (f localFile) Read(b []byte) (int, error) {
	if err := cmp.Or(f.ctx.Err(), f.err); err != nil {
		return 0, err
	}
	return f.file.Read(b)
}

func (f localFile) Close() error {
	_ = f.file.Close() // nothing was written, and it may be nil
	return nil
}
