package configure

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// spell returns a value as etcd takes it for a flag: "8GiB" as a number of bytes, "1s" as one
// of milliseconds. inFile is for etcd's configuration file, where durations are numbers of
// nanoseconds.
func spell(flag, value string, inFile bool) (string, error) {
	meaning, err := nextstart.MeaningOf(flag, value, inFile)
	switch err = cmp.Or(checkOneSetting(value), err, checkSign(flag, meaning), checkLimit(flag, meaning)); {
	case err != nil:
		return "", fmt.Errorf("%s = %q: %w", flag, value, err)
	case etcdflags.KindOf(flag) == etcdflags.Duration && !inFile:
		return value, nil
	}
	return meaning, nil
}

// checkSign refuses a negative number or duration. Only a quota may be one: then there is none.
func checkSign(flag, meaning string) error {
	if kind := etcdflags.KindOf(flag); kind == etcdflags.Text || kind == etcdflags.List || flag == "quota-backend-bytes" || !strings.HasPrefix(meaning, "-") {
		return nil
	}
	return errors.New("it must not be negative")
}

// checkLimit refuses a limit that etcd accepts, and that the requests of every client exceed.
func checkLimit(flag, meaning string) error {
	least, limited := map[string]int{"max-request-bytes": 1024, "max-txn-ops": 1}[flag]
	if n, err := strconv.Atoi(meaning); limited && err == nil && n < least {
		return fmt.Errorf("etcd would refuse the requests of its clients; it must be at least %d", least)
	}
	return nil
}
