package eval

import (
	"fmt"
	"math/big"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// MaxDuration is the longest duration that a playbook can contain.
const MaxDuration = 30 * 24 * time.Hour

// CheckKind checks a string against its kind and, unless enum is empty, against
// the allowed values in enum. The text of the error is whole sentences that
// quote s and say what to write instead.
func CheckKind(kind engine.Kind, enum []string, s string) error {
	if len(enum) > 0 && !slices.Contains(enum, s) {
		return inputErrorf("%s is not one of %s.%s", quote(s), strings.Join(enum, ", "), diag.DidYouMean(s, enum))
	}
	switch kind {
	case engine.Duration:
		_, err := ParseDuration(s)
		return err
	case engine.Lifetime:
		return checkLifetime(s)
	case engine.Mode:
		return checkMode(s)
	case engine.AbsPath:
		return checkAbsPath(s)
	case engine.URL:
		return checkURL(s)
	case engine.SHA256:
		return checkSHA256(s)
	case engine.UnitName:
		return checkUnitName(s)
	case engine.FileName:
		return checkFileName(s)
	case engine.MemberID:
		return checkMemberID(s)
	}
	return nil
}

// CheckWhole returns an error unless the number v is a whole number that fits
// into an int64. v must be known.
func CheckWhole(v cty.Value) error {
	f := v.AsBigFloat()
	if !f.IsInt() {
		return inputError(diag.Value(v, "") + " is not a whole number.")
	}
	if _, exact := f.Int64(); exact != big.Exact {
		return inputError(diag.Value(v, "") + " is too large. The maximum is 9223372036854775807.")
	}
	return nil
}

// ParseDuration parses a duration in Go's syntax. It must be greater than zero
// and at most MaxDuration.
func ParseDuration(s string) (time.Duration, error) {
	d, err := time.ParseDuration(s)
	switch {
	case err != nil && durationForm().MatchString(s):
		return 0, inputErrorf("%s is longer than 720h, the maximum.", quote(s))
	case err != nil && InHours(s) != s:
		if _, err := ParseDuration(InHours(s)); err != nil {
			return 0, err
		}
		return 0, inputErrorf("%s counts days, but the largest unit here is the hour. Write %s.", quote(s), quote(InHours(s)))
	case err != nil:
		return 0, inputError(quote(s) + ` is not a duration. Write for example "30s", "5m" or "1h30m".`)
	case d <= 0:
		return 0, inputError(quote(s) + ` is not greater than zero. Write for example "30s", "5m" or "1h30m".`)
	case d > MaxDuration:
		return 0, inputError(quote(s) + ` is longer than 720h, the maximum.`)
	}
	return d, nil
}

// InHours converts a number of days, such as 365d, to Go's syntax. Any other text stays as it is.
func InHours(s string) string {
	digits, isDays := strings.CutSuffix(s, "d")
	days, err := strconv.ParseUint(digits, 10, 16)
	if !isDays || err != nil {
		return s
	}
	return fmt.Sprint(24*days, "h")
}

func checkLifetime(s string) error {
	if d, err := time.ParseDuration(InHours(s)); err != nil || d <= 0 {
		return inputError(quote(s) + ` is not a duration above zero. Write for example "365d" or "720h".`)
	}
	return nil
}

func durationForm() *regexp.Regexp {
	return regexp.MustCompile(`^\+?([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$`)
}

func checkMode(s string) error {
	if len(s) == 4 && strings.Trim(s, "01234567") == "" {
		return nil
	}
	return inputError(quote(s) + ` is not a file mode. Write four octal digits, for example "0644".`)
}

func checkAbsPath(s string) error {
	switch {
	case !path.IsAbs(s):
		return inputError(quote(s) + " is not an absolute path. Begin it with a slash.")
	case hasControl(s):
		return inputError(quote(s) + " contains a control character, which is not allowed in a path.")
	case strings.TrimRightFunc(s, unicode.IsSpace) != s:
		return inputError(quote(s) + " ends with a space. Remove it.")
	case path.Clean(s) == "/":
		return inputError(quote(s) + " is the root of the file system. Name a directory or a file below it.")
	case path.Clean(s) != s:
		return inputErrorf("%s is not a clean path. Write %s.", quote(s), quote(path.Clean(s)))
	case len(s) > 4095:
		return inputError("This path is longer than 4095 bytes, the maximum on Linux.")
	}
	return nil
}

func checkURL(s string) error {
	u, err := url.Parse(s)
	switch {
	case err != nil || hasControl(s) || strings.ContainsAny(s, " \t"):
		return inputError(quote(s) + ` is not a URL. Write for example "https://10.240.0.1:2379".`)
	case u.Scheme != "http" && u.Scheme != "https":
		return inputError(quote(s) + ` is not an http or https URL. Write for example "https://10.240.0.1:2379".`)
	case u.Hostname() == "":
		return inputError(quote(s) + ` has no host. Write for example "https://10.240.0.1:2379".`)
	}
	return checkPort(s, u.Port())
}

func checkPort(given, port string) error {
	if port == "" {
		return nil
	}
	if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
		return inputError(quote(given) + " has an invalid port. Use a port between 1 and 65535.")
	}
	return nil
}

func checkSHA256(s string) error {
	if len(s) == 64 && strings.Trim(strings.ToLower(s), "0123456789abcdef") == "" {
		if s != strings.ToLower(s) {
			return inputError(quote(s) + " is a SHA-256 sum in capitals. Write it in lower case.")
		}
		return nil
	}
	return inputError(quote(s) + " is not a SHA-256 sum. Write its 64 hex digits.")
}

// unitSuffixes lists the suffixes of systemd's unit types.
func unitSuffixes() []string {
	return []string{".service", ".socket", ".target", ".timer", ".mount", ".automount", ".path", ".slice", ".scope", ".swap", ".device"}
}

func checkUnitName(s string) error {
	suffix := path.Ext(s)
	switch {
	case engine.StandsForUnit(s):
	case strings.HasPrefix(s, "compose:"):
		return inputError(quote(s) + ` is not a Compose service. Write the absolute path of its file and its name, for example "compose:/opt/stack/compose.yaml#etcd".`)
	case strings.ContainsRune(s, '/'):
		return inputError(quote(s) + ` is not a unit name: it contains a slash. Write for example "etcd-member.service".`)
	case !slices.Contains(unitSuffixes(), suffix) && hasUnitNameChars(s):
		return inputErrorf("%s is not a unit name: the suffix for the unit type is missing. Write for example %s.", quote(s), quote(s+".service"))
	case !slices.Contains(unitSuffixes(), suffix), s == suffix, len(s) > 255, !hasUnitNameChars(s):
		return inputError(quote(s) + ` is not a unit name. Use letters, digits and : - _ . \ @ and end with the unit type, for example "etcd-member.service".`)
	}
	return nil
}

// hasUnitNameChars reports whether s has only characters that a unit name can
// have.
func hasUnitNameChars(s string) bool {
	for _, r := range s {
		if !(r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(`:-_.\@`, r))) {
			return false
		}
	}
	return s != ""
}

func checkFileName(s string) error {
	switch {
	case s == "" || s == "." || s == "..":
		return inputError(quote(s) + " is not a file name.")
	case strings.ContainsRune(s, '/'):
		return inputError(quote(s) + " is a path. Write only the file name, without a directory.")
	case hasControl(s) || len(s) > 255 || s[0] == '-' || strings.TrimSpace(s) != s:
		return inputError(quote(s) + " is not a usable file name. Use letters, digits, dots and dashes, and do not begin with a dash.")
	}
	return nil
}

func checkMemberID(s string) error {
	if s != "" && len(s) <= 16 && strings.Trim(s, "0123456789abcdef") == "" && s[0] != '0' {
		return nil
	}
	return inputError(quote(s) + ` is not a member ID. An ID is lower-case hex without leading zeros, for example "1609b5a3a078c227". etcd::member_id(...) converts other forms.`)
}

func hasControl(s string) bool {
	return strings.ContainsFunc(s, unicode.IsControl) || !utf8.ValidString(s)
}

// inputError is an error in the input of the author of a file. Its text becomes
// the detail of a diagnostic.
type inputError string

func (w inputError) Error() string { return string(w) }

func inputErrorf(format string, args ...any) error { return inputError(fmt.Sprintf(format, args...)) }
