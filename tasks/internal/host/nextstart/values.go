package nextstart

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/size"
)

// MeaningOf returns a value in the one form that all values of the same meaning share.
func MeaningOf(flag, value string, inFile bool) (string, error) {
	n, err := strconv.ParseInt(value, 10, 64)
	isNumber := err == nil
	switch kind := etcdflags.KindOf(flag); {
	case kind == etcdflags.Text || kind == etcdflags.List:
		return value, checkText(flag, value)
	case kind == etcdflags.Bool:
		on, err := strconv.ParseBool(value)
		if err != nil {
			return "", errors.New("write true or false")
		}
		return strconv.FormatBool(on), nil
	case isNumber && (kind != etcdflags.Duration || inFile || n == 0):
		return strconv.FormatInt(n, 10), nil
	case kind == etcdflags.Number:
		return "", errors.New("write a whole number")
	case kind == etcdflags.Bytes || kind == etcdflags.Megabytes:
		bytes, err := size.Parse(value)
		switch {
		case err != nil:
			return "", errors.New("write a size such as 8GiB or 100MiB")
		case kind == etcdflags.Bytes:
			return strconv.FormatInt(bytes, 10), nil
		case bytes%(1<<20) != 0:
			return "", errors.New("etcd takes only whole MiB; write it like 100MiB")
		}
		return strconv.FormatInt(bytes>>20, 10), nil
	}
	return parseTime(etcdflags.KindOf(flag), value)
}

// parseTime returns a duration as a number of what the flag counts.
func parseTime(kind etcdflags.Kind, value string) (string, error) {
	d, err := time.ParseDuration(value)
	if err != nil {
		return "", errors.New("write a duration with its unit, such as 500ms, 30s, 5m or 12h")
	}
	unit := map[etcdflags.Kind]time.Duration{etcdflags.Duration: 1, etcdflags.Milliseconds: time.Millisecond, etcdflags.Seconds: time.Second}[kind]
	if d%unit != 0 {
		return "", fmt.Errorf("etcd counts this in units of %s", unit)
	}
	return strconv.FormatInt(int64(d/unit), 10), nil
}

// IsEqual reports whether two values mean the same to etcd.
func IsEqual(flag, a, b string, inFile bool) bool {
	if IsSame(flag, a, b) {
		return true
	}
	x, err := MeaningOf(flag, a, inFile)
	y, err2 := MeaningOf(flag, b, inFile)
	return err == nil && err2 == nil && x == y
}
