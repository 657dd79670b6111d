package conn

import (
	"context"
	"errors"
	"io"
	"os"
	"syscall"
)

// IsLocalhost reports whether r is the host localhost, which is always the machine that runs etcdplay. That machine
// may lack the GNU tools that other hosts have, so its files have to be handled in Go instead of with commands.
func IsLocalhost(r Reader) bool { return r.Name() == "localhost" }

// readLocalPiece reads the piece n of a file of this machine.
func readLocalPiece(ctx context.Context, path string, n int) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a FIFO would wait for a writer
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data := make([]byte, MaxOutput)
	length, err := f.ReadAt(data, int64(n)*MaxOutput)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return data[:length], nil
}
