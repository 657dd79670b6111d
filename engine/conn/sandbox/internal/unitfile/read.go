package unitfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
)

// maxFile is the maximum size of a unit file in bytes. systemd's own limit is 1 MiB for
// each line.
const maxFile = 1 << 20

// readSettings splits a unit file into its settings. A line that systemd would ignore is an
// error.
func readSettings(f File) ([]unittext.Setting, error) {
	if len(f.Content) > maxFile {
		return nil, &Error{Path: f.Path, Err: fmt.Errorf("larger than %d bytes", maxFile)}
	}
	if strings.ContainsRune(f.Content, 0) {
		return nil, &Error{Path: f.Path, Err: errors.New("contains a NUL byte")}
	}
	settings, err := unittext.Parse(f.Content)
	if err != nil {
		return nil, &Error{Path: f.Path, Err: err}
	}
	return settings, nil
}
