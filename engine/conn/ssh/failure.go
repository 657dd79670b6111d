package ssh

import (
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// programErrors maps the ends of messages that programs print in the C locale to
// errors: their exit codes do not tell these apart.
var programErrors = []struct {
	message string
	err     error
}{
	{"No such file or directory", syscall.ENOENT},
	{"No such file", syscall.ENOENT},
	{"Directory nonexistent", syscall.ENOENT},
	{"nonexistent directory", syscall.ENOENT},
	{"Permission denied", syscall.EACCES},
	{"Operation not permitted", syscall.EPERM},
	{"File exists", syscall.EEXIST},
	{"Not a directory", syscall.ENOTDIR},
	{"Is a directory", syscall.EISDIR},
	{"Directory not empty", syscall.ENOTEMPTY},
	{"No space left on device", syscall.ENOSPC},
	{"Disk quota exceeded", syscall.EDQUOT},
	{"Read-only file system", syscall.EROFS},
	{"Device or resource busy", syscall.EBUSY},
	{"Invalid cross-device link", syscall.EXDEV},
	{"File name too long", syscall.ENAMETOOLONG},
	{"Too many levels of symbolic links", syscall.ELOOP},
	{"Input/output error", syscall.EIO},
}

// errorOfWord returns the error for a message "word: rest" that host.sh or files.sh
// printed, or nil if the word is none of theirs.
func errorOfWord(word, rest string) error {
	switch word {
	case "notdir":
		return syscall.ENOTDIR
	case "isdir":
		return syscall.EISDIR
	case "perm":
		return syscall.EACCES
	case "exist":
		return syscall.EEXIST
	case "xdev":
		return fmt.Errorf("%w: %s", syscall.EXDEV, rest)
	case "nospace":
		return fmt.Errorf("%w: %s", syscall.ENOSPC, rest)
	case "noprogram":
		return fmt.Errorf("program %s: %w", rest, fs.ErrNotExist)
	case "unsafe":
		return fmt.Errorf("%w: %s", conn.ErrUnsafe, rest)
	case "irregular", "short", "sum", "damaged":
		return fmt.Errorf("%s", rest)
	}
	return nil
}

// statusPartly is the exit status of a script that changed something and then failed.
const statusPartly = 122

// hostError returns the error of a script that failed, with the operation and the
// host.
func (h *Host) hostError(op, path string, status int, stderr []byte) error {
	return h.wrapError(op, path, scriptError(status, string(stderr)))
}

// scriptError returns the error of a script that failed, from its exit status and
// its stderr.
func scriptError(status int, stderr string) error {
	stderr = strings.TrimSpace(stderr)
	var err error
	for line := range strings.Lines(stderr) {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), ": ")
		if err = errorOfWord(word, rest); err != nil {
			break
		}
	}
	last := prose.LastLine(stderr)
	for _, r := range programErrors {
		if err == nil && strings.HasSuffix(last, r.message) {
			err = r.err
		}
	}
	switch {
	case err == nil && last == "":
		err = fmt.Errorf("the script on the host failed with exit status %d and no message", status)
	case err == nil:
		err = fmt.Errorf("%s", last)
	}
	if status == statusPartly {
		return fmt.Errorf("%w: %w", conn.ErrOutcomeUnknown, err)
	}
	return err
}

// wrapError adds the operation, its path if there is one, and the host to err. It
// returns nil for nil.
func (h *Host) wrapError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	if path != "" {
		err = &fs.PathError{Op: op, Path: path, Err: err}
	} else {
		err = fmt.Errorf("%s: %w", op, err)
	}
	return fmt.Errorf("%s: %w", h.config.Name, err)
}
