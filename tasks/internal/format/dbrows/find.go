package dbrows

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// Find returns the database of a data directory, or of its directory member. The path of a file is returned as it is.
// readMode follows symbolic links. name is what errors call the given path.
func Find(given, name string, readMode func(path string) (fs.FileMode, error)) (file string, isInDataDir bool, err error) {
	for _, below := range []string{"", rawformat.DatabaseFile, "snap/db"} {
		file = path.Join(given, below)
		mode, err := readMode(file)
		switch {
		case errors.Is(err, fs.ErrNotExist) && below == "":
			return "", false, fmt.Errorf("%s does not exist", name)
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return "", false, err
		case mode.IsRegular():
			return file, below != "", nil
		case !mode.IsDir():
			return "", false, fmt.Errorf("%s is neither a file nor a data directory. Save the snapshot to a file, and pass its path", name)
		}
	}
	return "", false, fmt.Errorf("%s is not a data directory of etcd: it has no file member/snap/db", name)
}
