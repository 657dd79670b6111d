package configure

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

// checkOneSetting refuses a value that goes on with another setting after a space.
func checkOneSetting(value string) error {
	for i, word := range strings.Fields(value) {
		if name, _, valued := strings.Cut(word, "="); i > 0 && (valued || strings.HasPrefix(name, "-")) && etcdflags.IsKnown(etcdflags.Name(name)) {
			return fmt.Errorf("%s is another setting; put a comma before it, not a space", name)
		}
	}
	return nil
}

// filesIn returns the files that etcd has to read for a setting.
func filesIn(flag, value string) (files []string) {
	if strings.HasSuffix(flag, "-file") {
		return []string{value}
	}
	for option := range strings.SplitSeq(value, ",") {
		if name, file, _ := strings.Cut(option, "="); flag == "auth-token" && (name == "pub-key" || name == "priv-key") {
			files = append(files, file)
		}
	}
	return files
}
