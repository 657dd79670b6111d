package memberdata

import (
	"testing"
)

func TestRemovedMark(t *testing.T) {
	for _, c := range []struct {
		version, listed string
		want            bool
	}{
		{"3.4.0", "a", false}, // restored by etcdctl 3.4
		{"3.4.0", "b", true},
		{"3.6.0", "a", true},
	} {
		h := Observation{Member: "a", Gone: []string{"a"}, Outline: &Outline{Version: c.version, Members: []OutlineMember{{ID: c.listed}}}}
		if got := h.isRemoved(); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
