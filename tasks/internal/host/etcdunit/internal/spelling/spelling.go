// Package spelling knows how etcd spells one setting as a flag, a variable and a key of its configuration file, and which
// spellings of a value are equal. It must not know where a setting is written.
package spelling

import (
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// Normalize returns a value as etcd understands it, so that nothing else has to know the spellings that etcd
// accepts: TRUE and 1 are true, 0x10 is 16, and URLs have no blanks around them. What etcd refuses stays as it is.
func Normalize(flag, value string) string {
	if strings.HasSuffix(flag, "-urls") && !strings.Contains(value, cmdline.Unknown) {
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

// VariableOf returns the variable that sets a flag.
func VariableOf(flag string) string {
	return "ETCD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// catchUpKey is the only key of a configuration file that differs from its flag, catchUpFlag.
const (
	catchUpKey  = "experimental-snapshot-catch-up-entries"
	catchUpFlag = "experimental-snapshot-catchup-entries"
)

// FlagOf returns the flag for a key in a section of a configuration file; "" is the file itself.
func FlagOf(section, key string) string {
	ofPeers := strings.HasPrefix(section, "peer-")
	switch {
	case key == catchUpKey:
		return catchUpFlag
	case section == "":
		return key
	case strings.HasPrefix(key, "allowed-") && ofPeers:
		return "peer-cert-" + key
	case strings.HasPrefix(key, "allowed-"):
		return "client-cert-" + key
	case ofPeers:
		return "peer-" + key
	}
	return key
}

// KeyOf returns the key of a flag in a configuration file, and the section that it is in;
// "" for a key of the file itself. It is the inverse of FlagOf.
func KeyOf(flag string) (section, key string) {
	if flag == catchUpFlag {
		return "", catchUpKey
	}
	section, key = "client-transport-security", flag
	if rest, ok := strings.CutPrefix(flag, "peer-"); ok {
		section, key = "peer-transport-security", rest
	}
	if allowed := strings.TrimPrefix(strings.TrimPrefix(key, "client-"), "cert-"); strings.HasPrefix(allowed, "allowed-") {
		key = allowed
	}
	known := []string{"cert-file", "key-file", "client-cert-file", "client-key-file", "client-cert-auth", "trusted-ca-file", "auto-tls", "skip-client-san-verification"}
	if slices.Contains(known, key) || strings.HasPrefix(key, "allowed-") {
		return section, key
	}
	return "", flag
}
