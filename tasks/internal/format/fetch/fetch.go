// Package fetch stores files from the web and from archives on this machine, with their
// checksums. It knows HTTP, tar, gzip and zip. It must not know hosts, nor what the files
// are for. Begin reading at Get.
package fetch

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
)

// maxSize limits the size in bytes of a download, and of a file from an archive, so that a
// wrong URL cannot fill the disk.
const maxSize = 4 << 30

// File is a temporary file on this machine. Its user must remove it.
type File struct {
	Path   string
	Size   int64  // in bytes
	SHA256 string // lower-case hex
}

// Remove removes the file.
func (f File) Remove() {
	_ = os.Remove(f.Path) // a leftover in the temporary directory is harmless
}

// store copies r to a temporary file.
func store(r io.Reader, progress func(n int)) (f File, err error) {
	tmp, err := os.CreateTemp("", "etcdplay-download-")
	if err != nil {
		return f, err
	}
	f.Path = tmp.Name()
	defer func() {
		err = cmp.Or(err, tmp.Close())
		if err != nil {
			f.Remove()
		}
	}()
	sum := sha256.New()
	f.Size, err = io.Copy(io.MultiWriter(tmp, sum, counter(progress)), io.LimitReader(r, maxSize+1))
	if err == nil && f.Size > maxSize {
		err = fmt.Errorf("the file has more than %d bytes", int64(maxSize))
	}
	f.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return f, err
}

type counter func(n int)

func (c counter) Write(b []byte) (int, error) {
	c(len(b))
	return len(b), nil
}
