package etcdunit

import (
	"strconv"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

func newSetting(flag, name, written string) Setting {
	set := Setting{Flag: flag, Name: name, Value: normalize(flag, written)}
	if set.Value != written {
		set.written = written
	}
	return set
}

// normalize returns a value as etcd understands it, so that nothing else has to know the spellings that etcd
// accepts: TRUE and 1 are true, 0x10 is 16, and URLs have no blanks around them. What etcd refuses stays as it is.
func normalize(flag, value string) string {
	if strings.HasSuffix(flag, "-urls") && !strings.Contains(value, unknown) {
		urls := strings.Split(value, ",")
		for i := range urls { // one at a time, since etcd sorts them
			parsed, err := types.NewURLs(urls[i : i+1])
			if err != nil {
				return value
			}
			urls[i] = parsed.String()
		}
		return strings.Join(urls, ",")
	}
	if on, err := strconv.ParseBool(value); err == nil && value != strconv.FormatBool(on) && etcdflags.KindOf(flag) == etcdflags.Bool {
		return strconv.FormatBool(on)
	}
	if n, err := strconv.ParseInt(value, 0, 64); err == nil && value != strconv.FormatInt(n, 10) {
		switch etcdflags.KindOf(flag) {
		case etcdflags.Number, etcdflags.Bytes, etcdflags.Megabytes, etcdflags.Milliseconds, etcdflags.Seconds:
			return strconv.FormatInt(n, 10)
		}
	}
	return value
}

// isFlag reports whether a word of the command line is a flag, and not the value of the one before it.
func isFlag(word string) bool {
	_, notNumber := strconv.ParseInt(word, 0, 64)
	return strings.HasPrefix(word, "-") && notNumber != nil
}
