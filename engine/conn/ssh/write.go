package ssh

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
)

// changeFile makes a change to the file p. op names the operation in errors.
func (h *Host) changeFile(ctx context.Context, op, p string, c change) error {
	o, err := h.runChange(ctx, c)
	switch {
	case err != nil && !errors.Is(err, errNotStarted):
		return h.wrapError(op, p, err)
	case err != nil || o.status != 0:
		return h.hostError(op, p, o.status, o.stderr)
	}
	return nil
}

// scriptChange returns a change that one function of files.sh makes, called with these
// words.
func scriptChange(words ...string) change {
	return change{script: func(_, op string) string { return "op " + op + " " + quote(words...) }, maxOutput: 256}
}

func octalMode(a conn.Attr) string { return strconv.FormatUint(uint64(a.Mode.Perm()), 8) }

// checkAttr refuses names that chown would not read as a user or a group.
func checkAttr(a conn.Attr) error {
	for _, name := range []string{a.Owner, a.Group} {
		if strings.ContainsAny(name, ":\x00\n") || strings.HasPrefix(name, "-") || strings.HasPrefix(name, "+") {
			return fmt.Errorf("%q is not a valid user or group name", name)
		}
	}
	return nil
}

func checkPathAttr(p string, a conn.Attr) error {
	return cmp.Or(files.CheckPath(p), checkAttr(a))
}

// WriteFile replaces a file, whole or not at all.
func (h *Host) WriteFile(ctx context.Context, p string, f conn.File) error {
	if err := checkPathAttr(p, f.Attr); err != nil {
		return h.wrapError("write", p, err)
	}
	if p == "/" {
		return h.wrapError("write", p, syscall.EISDIR)
	}
	if len(f.SHA256) != 64 || f.Size < 0 {
		return h.wrapError("write", p, errors.New("size or SHA-256 of the content is missing"))
	}
	c := newPut(p, f)
	if err := h.supplyContent(ctx, &c, f); err != nil {
		return h.wrapError("write", p, err)
	}
	err := h.changeFile(ctx, "write", p, c)
	if err == nil && c.payload == nil && f.Progress != nil {
		f.Progress(f.Size)
	}
	return err
}

// newPut returns the change that replaces a file, still without its content.
func newPut(p string, f conn.File) change {
	dir, name := splitPath(p)
	return change{
		script: func(_, op string) string {
			return "put " + op + " " + quote(dir, name, strconv.FormatInt(f.Size, 10), f.SHA256, octalMode(f.Attr), f.Owner, f.Group, umaskFor(f.Mode))
		},
		cleanUp: func(id string) string {
			return "cd -P -- " + quote(dir) + " && rm -f -- " + quote("./.etcdplay-"+id) + "-*.tmp"
		},
		maxOutput: 256,
	}
}

// supplyContent says where put gets the content: from a file of the host, from the script, or as a payload.
func (h *Host) supplyContent(ctx context.Context, c *change, f conn.File) error {
	put := c.script
	beginWith := func(line string) {
		c.script = func(id, op string) string { return line + put(id, op) }
	}
	if f.Original != "" {
		beginWith("original=" + quote(f.Original) + "\n")
		return files.CheckPath(f.Original)
	}
	if f.Size <= maxInScript && h.printfBuiltin.Load() {
		text, err := readContent(f)
		if err != nil {
			return err
		}
		if bytes.IndexByte(text, 0) < 0 {
			beginWith("text=" + quote(string(text)) + "\n")
			return nil
		}
		f.Content = bytes.NewReader(text)
	}
	compress, line, err := h.chooseCompressor(ctx, &f)
	beginWith(line)
	c.readOnce = true
	c.payload = func() *payload {
		return &payload{content: f.Content, size: f.Size, progress: f.Progress, compress: compress}
	}
	return err
}

// maxInScript is the size up to which a file is sent within a script, not as a payload.
const maxInScript = 32 << 10

// readContent reads the content of f and checks its size and its SHA-256: the host
// compares a short text itself, not its sum.
func readContent(f conn.File) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(f.Content, f.Size+1))
	switch n := int64(len(text)); {
	case err != nil:
		return nil, err
	case n > f.Size:
		return nil, fmt.Errorf("content has more than the expected %d bytes", f.Size)
	case n < f.Size:
		return nil, fmt.Errorf("content has %d bytes, expected %d", n, f.Size)
	}
	if sum := sha256.Sum256(text); hex.EncodeToString(sum[:]) != f.SHA256 {
		return nil, fmt.Errorf("SHA-256 of the content is %x, expected %s", sum, f.SHA256)
	}
	return text, nil
}

// umaskFor returns the umask that gives a new file this mode at once. It returns "" if
// there is none: a new file is never executable, and its owner must be able to read and
// write it.
func umaskFor(m fs.FileMode) string {
	if m&^0o666 != 0 || m&0o600 != 0o600 {
		return ""
	}
	return strconv.FormatUint(uint64(0o666&^m), 8)
}

// Mkdir makes a directory and the parents it lacks.
func (h *Host) Mkdir(ctx context.Context, p string, a conn.Attr) error {
	if err := checkPathAttr(p, a); err != nil {
		return h.wrapError("mkdir", p, err)
	}
	return h.changeFile(ctx, "mkdir", p, scriptChange("makedir", p, octalMode(a), a.Owner, a.Group))
}

// SetAttr sets mode and owner.
func (h *Host) SetAttr(ctx context.Context, p string, a conn.Attr, recursive bool) error {
	if err := checkPathAttr(p, a); err != nil {
		return h.wrapError("chown", p, err)
	}
	dir, name := splitPath(p)
	return h.changeFile(ctx, "chown", p, scriptChange("setattr", dir, name, octalMode(a), a.Owner, a.Group, boolWord(recursive)))
}

// Rename moves a file without overwriting another.
func (h *Host) Rename(ctx context.Context, from, to string) error {
	for _, p := range []string{from, to} {
		if err := files.CheckPath(p); err != nil {
			return h.wrapError("rename", p, err)
		}
		if p == "/" {
			return h.wrapError("rename", p, syscall.EBUSY)
		}
	}
	if strings.HasPrefix(to, from+"/") {
		return h.wrapError("rename", from, fmt.Errorf("a directory cannot be moved into itself, to %s: %w", to, syscall.EINVAL))
	}
	return h.changeFile(ctx, "rename", from, scriptChange("move", path.Dir(from), path.Base(from), path.Dir(to), path.Base(to)))
}

// Remove removes a file or directory.
func (h *Host) Remove(ctx context.Context, p string, recursive bool) error {
	if err := files.CheckPath(p); err != nil {
		return h.wrapError("remove", p, err)
	}
	if p == "/" {
		return h.wrapError("remove", p, syscall.EBUSY)
	}
	dir, name := splitPath(p)
	return h.changeFile(ctx, "remove", p, scriptChange("remove", dir, name, boolWord(recursive)))
}

func boolWord(b bool) string {
	if b {
		return "1"
	}
	return "0"
}
