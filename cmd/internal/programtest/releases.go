package programtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

var printedVersion = regexp.MustCompile(`etcd Version: (\S+)`)

// LinkReleases makes a folder that has the etcds of $ETCDPLAY_ETCDS by their whole versions, such
// as FOLDER/3.5.35/etcd, and returns these by the names that the etcds have there, such as 3.5.
func LinkReleases(folder string) (map[string]string, error) {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return nil, err
	}
	programs, err := filepath.Glob(filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), "*", "etcd"))
	if err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, program := range programs {
		out, err := exec.Command(program, "--version").Output()
		found := printedVersion.FindSubmatch(out)
		if err != nil || found == nil {
			return nil, fmt.Errorf("%s --version: %v\n%s", program, err, out)
		}
		from, version := filepath.Dir(program), string(found[1])
		if err := os.Symlink(from, filepath.Join(folder, version)); err != nil {
			return nil, err
		}
		versions[filepath.Base(from)] = version
	}
	return versions, nil
}
