package site

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// IsFolder reports whether path is a folder, or a link to one.
func IsFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// ListFiles returns the files with this extension in a folder and below it, in the order of their
// paths. Names that begin with a dot are left out. It is an error if there is none.
func ListFiles(folder, extension string) (paths []string, err error) {
	// With the separator, a link to a folder is followed.
	root := folder + string(filepath.Separator)
	err = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || path == root:
			return err
		case strings.HasPrefix(e.Name(), ".") && e.IsDir():
			return filepath.SkipDir
		case !strings.HasPrefix(e.Name(), ".") && !e.IsDir() && filepath.Ext(path) == extension:
			paths = append(paths, path)
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, engine.Tag(err, runs.ErrInput)
	case len(paths) == 0:
		return nil, exit.Usagef("", "There is no file *%s in the directory %q or below it.", extension, folder)
	}
	return paths, nil
}
