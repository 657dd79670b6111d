// Package input reads the files that people supply: playbooks, keys, passwords and the like. It knows
// how editors and other systems save text, and how large each kind of file may be. It must not know what
// a file means.
//
// Other code opens only files that etcdplay or etcd has written; TestOneReader in cmd/etcdplay holds that.
package input

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/etcdplay/etcdplay/engine/size"
)

// Kind says how a file is read.
type Kind struct {
	name    string // in messages, with its article
	limit   int64  // in bytes, as stored; whole MiB
	clean   func([]byte) []byte
	regular bool // it is read several times, by several processes, so a pipe is refused
}

// MaxSource is the size in bytes that a Source may have.
const MaxSource = 1 << 20

// The kinds of files. docs/reference/inputs.md states their limits.
var (
	// Source keeps its line ends and a byte order mark of UTF-8, because it may be edited and written back.
	Source = Kind{name: "a playbook, an inventory or another source file", limit: MaxSource, clean: fromUTF16, regular: true}
	// Plan is a saved plan, or a signature of one.
	Plan = Kind{name: "a plan or a signature", limit: 64 << 20, clean: Text}
	// Scenario is a script of etcdplay test.
	Scenario = Kind{name: "a scenario", limit: 16 << 20, clean: Text, regular: true}
	// Key has no spaces around its lines.
	Key = Kind{name: "a key, a certificate or a URL", limit: 4 << 20, clean: TrimLines}
	// Password keeps its spaces and line ends, which may belong to it.
	Password = Kind{name: "a password", limit: 1 << 20, clean: Decode}
	// Settings is any other short text, such as credentials for S3, or the template of a notice.
	Settings = Kind{name: "a settings file", limit: 1 << 20, clean: Text}
	// List has a line for each of many things, such as host keys, signers, checksums or metrics.
	List = Kind{name: "a list of keys, checksums or metrics", limit: 64 << 20, clean: Text}
	// SSHConfig is returned as it is, because ssh reads the same file.
	SSHConfig = Kind{name: "an SSH configuration", limit: 16 << 20, clean: func(raw []byte) []byte { return raw }}
)

// The causes for which a file is refused.
var (
	ErrTooLarge   = errors.New("it is too large")
	ErrFolder     = errors.New("this is a directory, not a file")
	ErrNotRegular = errors.New("this is not a regular file")
)

// Read returns the content of a file, in UTF-8 if it was in UTF-16. A regular file above the limit of
// its kind is not read at all, and a pipe only up to the limit. The error is an *fs.PathError.
func Read(k Kind, path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, &fs.PathError{Op: "open", Path: path, Err: errors.Unwrap(err)}
	case info.IsDir():
		return nil, refuse(path, ErrFolder)
	case k.regular && !info.Mode().IsRegular(): // opening a pipe waits for its writer
		return nil, refuse(path, ErrNotRegular)
	case info.Size() > k.limit:
		return nil, refuse(path, k.tooLarge(size.Format(info.Size())))
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read
	return ReadFrom(k, path, f)
}

// ReadFrom is Read for what is open already, such as stdin. name is the path in errors.
func ReadFrom(k Kind, name string, r io.Reader) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, k.limit+1))
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		err = pe.Err
	}
	if err == nil && int64(len(raw)) > k.limit {
		err = k.tooLarge("")
	}
	if err != nil {
		return nil, refuse(name, err)
	}
	return k.clean(raw), nil
}

func refuse(path string, cause error) error { return &fs.PathError{Op: "read", Path: path, Err: cause} }

// tooLarge returns the cause for a file of this size; "" if the size is not known.
func (k Kind) tooLarge(has string) error {
	if has != "" {
		has = " (" + has + ")"
	}
	return fmt.Errorf("%w%s: the limit for %s is %d MiB; name the right file, or make it smaller", ErrTooLarge, has, k.name, k.limit>>20)
}
