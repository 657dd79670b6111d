package clct

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// scalar is one value of a config before its type is known.
type scalar struct {
	text  string
	plain bool   // written without quotes: it may be a number, a bool or null
	tag   string // "!!str", "" if none is written
}

var (
	floats = map[Flavour]*lazyregexp.Regexp{
		CoreOS:  lazyregexp.New(`^[-+]?[0-9]*\.?[0-9]+([eE][-+][0-9]+)?$`),
		Flatcar: lazyregexp.New(`^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$`),
	}
	trueWords  = []string{"y", "Y", "yes", "Yes", "YES", "on", "On", "ON"}
	falseWords = []string{"n", "N", "no", "No", "NO", "off", "Off", "OFF"}
)

// isNull reports whether the value is null, which counts as missing, or zero:
// the transpiler of CoreOS takes some spellings of null for an empty value.
func (s scalar) isNull(f Flavour) (null, zero bool) {
	if !s.plain || s.tag == "!!str" {
		return false, false
	}
	switch s.text {
	case "", "null":
		return true, false
	case "~", "Null", "NULL":
		return f == Flatcar, f == CoreOS
	}
	return false, false
}

// resolve returns the value of the scalar by the rules of YAML, with its tag.
// It is a string, int64, uint64, float64 or bool.
func (s scalar) resolve(f Flavour) (any, string) {
	if !s.plain || s.tag == "!!str" || s.text == "" {
		return s.text, "!!str"
	}
	in := s.text
	switch {
	case slices.Contains([]string{"true", "True", "TRUE"}, in), f == CoreOS && slices.Contains(trueWords, in):
		return true, "!!bool"
	case slices.Contains([]string{"false", "False", "FALSE"}, in), f == CoreOS && slices.Contains(falseWords, in):
		return false, "!!bool"
	case slices.Contains([]string{".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"}, in):
		return math.Inf(1), "!!float"
	case slices.Contains([]string{"-.inf", "-.Inf", "-.INF"}, in):
		return math.Inf(-1), "!!float"
	case slices.Contains([]string{".nan", ".NaN", ".NAN"}, in):
		return math.NaN(), "!!float"
	case in[0] == '.':
		if v, err := strconv.ParseFloat(in, 64); err == nil {
			return v, "!!float"
		}
	case strings.IndexByte("+-0123456789", in[0]) >= 0:
		return s.resolveNumber(f)
	}
	return in, "!!str"
}

func (s scalar) resolveNumber(f Flavour) (any, string) {
	plain := strings.ReplaceAll(s.text, "_", "")
	if v, err := strconv.ParseInt(plain, 0, 64); err == nil {
		return v, "!!int"
	}
	if v, err := strconv.ParseUint(plain, 0, 64); err == nil {
		return v, "!!int"
	}
	if floats[f].MatchString(plain) {
		if v, err := strconv.ParseFloat(plain, 64); err == nil {
			return v, "!!float"
		}
	}
	return s.text, "!!str"
}

// convertTo returns the value as a string, int64 or bool, depending on the
// kind. The error has the words of the transpilers.
func (s scalar) convertTo(k kind, f Flavour) (any, error) {
	if _, zero := s.isNull(f); zero {
		return map[kind]any{stringKind: "", intKind: int64(0), boolKind: false}[k], nil
	}
	v, tag := s.resolve(f)
	switch k {
	case stringKind:
		return s.text, nil
	case intKind:
		switch n := v.(type) {
		case int64:
			return n, nil
		case float64:
			// The transpilers cut off the fraction too.
			if n <= math.MaxInt64 {
				return int64(n), nil
			}
		}
	case boolKind:
		switch b := v.(type) {
		case bool:
			return b, nil
		case string:
			if f == Flatcar && slices.Contains(trueWords, b) {
				return true, nil
			}
			if f == Flatcar && slices.Contains(falseWords, b) {
				return false, nil
			}
		}
	}
	shown := s.text
	if len(shown) > 10 {
		shown = shown[:7] + "..."
	}
	return nil, fmt.Errorf("cannot unmarshal %s `%s` into %s", cmp.Or(s.tag, tag), shown, k.goType())
}
