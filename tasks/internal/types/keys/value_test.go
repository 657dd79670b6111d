package keys

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func TestValueIsNeverAltered(t *testing.T) {
	for value, c := range map[string]struct {
		isText  bool
		encoded string
	}{
		"":         {true, ""},
		"\u00e9\n": {true, "w6kK"},
		"e\u0301":  {false, "ZcyB"},
		"\xff\x00": {false, "/wA="},
	} {
		key := keyset.Key{Name: []byte("/k"), Value: []byte(value)}
		r, err := valueArgs{}.resultsOf(key)
		isRefused := err != nil && strings.Contains(err.Error(), "base64 = true")
		isReturned := plans.ValueOr(r.Value, "null") == value
		if isReturned != c.isText || isRefused == c.isText {
			t.Errorf("%q: got %q, %v; want it returned: %t", value, plans.ValueOr(r.Value, "null"), err, c.isText)
		}
		r, err = valueArgs{Base64: true}.resultsOf(key)
		if got := plans.ValueOr(r.Value, "null"); err != nil || got != c.encoded {
			t.Errorf("%q in base64: got %q, %v, want %q", value, got, err, c.encoded)
		}
	}
}
