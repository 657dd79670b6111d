package script

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"sync"
	"time"

	"mvdan.cc/sh/v3/interp"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// hostFiles gives a script read-only access to the files of a host.
type hostFiles struct {
	conn.Reader
	guess   Guess
	sources *sourceVariables
	mu      sync.Mutex
	err     error // of the host, not of a file
	unread  unreadPaths
	opened  []source.File
}

// readFile reads a file, and keeps its text.
func (h *hostFiles) readFile(ctx context.Context, name string) ([]byte, error) {
	content, err := h.ReadFile(ctx, name)
	if err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.opened = lists.AppendNew(h.opened, source.File{Path: name, Text: string(content)})
	}
	return content, err
}

// resolvePath returns the path on the host that a script means in its working directory. A computed path is
// returned as it is, because a .. would remove the computed part.
func resolvePath(ctx context.Context, name string) string {
	if isComputed(name) {
		return name
	}
	if !path.IsAbs(name) {
		name = path.Join(interp.HandlerCtx(ctx).Dir, name)
	}
	return path.Join("/", HostPaths(name))
}

// failures returns the paths that could not be read, and the last error of the host.
func (h *hostFiles) failures() (unreadPaths, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.unread, h.err
}

func (h *hostFiles) noteUnread(paths unreadPaths) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unread.add(paths)
}

// noteError keeps an error that the script would not get on the host, and returns the error.
func (h *hostFiles) noteError(name string, err error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	wasInterrupted := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	switch {
	case err == nil || wasInterrupted || errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, fs.ErrPermission):
		h.unread.add(unreadPaths{used: name})
	default:
		h.err = err
	}
	return err
}

func (h *hostFiles) open(ctx context.Context, name string, flag int, _ os.FileMode) (io.ReadWriteCloser, error) {
	asWritten := name
	isWritten := flag&(os.O_WRONLY|os.O_RDWR) != 0
	name = resolvePath(ctx, name)
	if isWritten || name == os.DevNull {
		return discardedWrites{strings.NewReader("")}, nil
	}
	if isComputed(name) {
		h.noteUnread(unreadPaths{used: name})
		return discardedWrites{strings.NewReader("")}, nil
	}
	content, err := h.readFile(ctx, name)
	if err != nil {
		// Any other type of error ends the script, but a shell goes on after a file that it cannot open.
		return nil, &fs.PathError{Op: "open", Path: name, Err: h.noteError(name, err)}
	}
	return discardedWrites{strings.NewReader(h.sources.rename(asWritten, string(content)))}, nil
}

// printFiles does what cat does. The output is unknown for an option, a computed path, or a file that etcdplay may not read.
func (h *hostFiles) printFiles(ctx context.Context, names []string) (exit error) {
	for _, name := range names {
		content, err := h.readOperand(ctx, name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			exit = interp.ExitStatus(1)
		case errors.Is(err, conn.ErrUnreachable):
			return h.noteError(name, err)
		case err != nil:
			content = []byte(h.guess.unknownText())
		}
		_, _ = interp.HandlerCtx(ctx).Stdout.Write(content) // it writes to memory and cannot fail
	}
	return exit
}

// readOperand reads the file that an argument of cat names.
func (h *hostFiles) readOperand(ctx context.Context, operand string) ([]byte, error) {
	name := resolvePath(ctx, operand)
	if strings.HasPrefix(operand, "-") {
		return nil, errors.ErrUnsupported
	}
	if isComputed(name) {
		h.noteUnread(unreadPaths{sought: name})
		return nil, errors.ErrUnsupported
	}
	if name == os.DevNull {
		return nil, nil
	}
	content, err := h.readFile(ctx, name)
	if errors.Is(err, fs.ErrPermission) {
		h.noteUnread(unreadPaths{printed: name})
	}
	return content, err
}

// discardedWrites is a file that discards what is written to it.
type discardedWrites struct{ io.Reader }

func (discardedWrites) Write(p []byte) (int, error) { return len(p), nil }
func (discardedWrites) Close() error                { return nil }

func (h *hostFiles) stat(ctx context.Context, name string, followsLinks bool) (fs.FileInfo, error) {
	if isComputed(name) {
		return h.guessInfo(name)
	}
	name = path.Join("/", HostPaths(name))
	i, err := h.Stat(ctx, name)
	if err == nil && followsLinks && i.IsLink() {
		i, err = h.statTarget(ctx, name)
		isUnseen := err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, conn.ErrUnreachable)
		if isUnseen {
			return h.guessInfo(name)
		}
	}
	return fileInfo{i}, h.noteError(name, err)
}

// statTarget describes what a link leads to. Unlike conn.Follow, a shell follows the links of any owner.
func (h *hostFiles) statTarget(ctx context.Context, link string) (conn.Info, error) {
	target, err := conn.Resolve(ctx, h.Reader, link)
	if err != nil {
		return conn.Info{}, err
	}
	return h.Stat(ctx, target)
}

// guessInfo answers a test of a file that etcdplay cannot look at.
func (h *hostFiles) guessInfo(name string) (fs.FileInfo, error) {
	h.noteUnread(unreadPaths{isGuessed: true})
	if h.guess.unseenMode == 0 {
		return nil, fs.ErrNotExist
	}
	return fileInfo{conn.Info{Path: name, Mode: h.guess.unseenMode, Size: 1}}, nil
}

func (h *hostFiles) access(ctx context.Context, name string, _ interp.AccessMode) error {
	_, err := h.stat(ctx, name, true)
	return err
}

func (h *hostFiles) readDir(ctx context.Context, name string) (entries []fs.DirEntry, err error) {
	name = path.Join("/", HostPaths(name))
	infos, err := h.ReadDir(ctx, name)
	for _, i := range infos {
		entries = append(entries, fs.FileInfoToDirEntry(fileInfo{i}))
	}
	return entries, h.noteError(name, err)
}

// fileInfo converts a conn.Info to an fs.FileInfo.
type fileInfo struct{ i conn.Info }

func (f fileInfo) Name() string       { return path.Base(f.i.Path) }
func (f fileInfo) Size() int64        { return f.i.Size }
func (f fileInfo) Mode() fs.FileMode  { return f.i.Mode }
func (f fileInfo) ModTime() time.Time { return f.i.MTime }
func (f fileInfo) IsDir() bool        { return f.i.Mode.IsDir() }
func (f fileInfo) Sys() any           { return nil }
