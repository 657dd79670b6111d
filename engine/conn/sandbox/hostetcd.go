package sandbox

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// installEtcd puts etcd where the unit of a host starts it. Where that is in a container, the
// host gets a script that runs the version of ETCD_IMAGE_TAG, else the program itself.
func (s *Sandbox) installEtcd(root string, etcd etcdBinary) error {
	p := filepath.Join(root, s.layout().Program)
	if s.layout().Image {
		return writeHostFile(root, s.layout().Program, renderImage(etcd))
	}
	script, err := isScript(etcd.command[0])
	switch {
	case err != nil:
		return err
	case etcd.builtIn || script:
		return writeHostFile(root, s.layout().Program, "#!/bin/sh\nexec "+quoteCommand(etcd.command)+" \"$@\"\n")
	}
	if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
		return err
	}
	return copyFile(etcd.command[0], p, 0o755)
}

// isScript reports whether a file begins with #!.
func isScript(path string) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	begin := make([]byte, 2)
	if _, err := io.ReadFull(f, begin); err != nil {
		return false, err
	}
	return bytes.Equal(begin, []byte("#!")), nil
}

func quoteCommand(command []string) string {
	return strings.Join(lists.Map(command, shellword.Quote), " ")
}

// renderImage returns the program that runs the etcd of an image. It asks the program test
// whether there is one, not the shell: playbooks read this script to find etcd's settings, and
// the file is not on the host.
func renderImage(etcd etcdBinary) string {
	command, check := quoteCommand(etcd.command), ""
	switch {
	case etcd.others != "":
		command = strings.ReplaceAll(shellword.Quote(etcd.others), versionMark, `'"$version"'`)
		check = `env test -x ` + command + ` || {
  echo "There is no etcd $version for this sandbox: "` + command + `" is missing." >&2
  exit 1
}
`
	case etcd.version != "":
		check = `env test "$version" = ` + shellword.Quote(etcd.version) + ` || {
  echo "There is no etcd $version for this sandbox, only "` + command + `", which is etcd ` + etcd.version + `. See etcdplay sandbox up --help, --etcd." >&2
  exit 1
}
`
	}
	return strings.NewReplacer("@VERSION@", etcd.version, "@CHECK@", check, "@ETCD@", command).Replace(imageText)
}

const imageText = `#!/bin/sh
# Runs the etcd whose version is in ETCD_IMAGE_TAG, in the place of a container.
set -e
version=${ETCD_IMAGE_TAG:-@VERSION@}
version=${version#v}
version=${version%-a*64}
@CHECK@if [ "$1" != --version ]; then
  : "${ETCD_DATA_DIR:?}"
  [ -d "$ETCD_DATA_DIR" ] || mkdir -p -m 0700 "$ETCD_DATA_DIR"
fi
exec @ETCD@ "$@"
`
