package etcdclient

import (
	"maps"
	"testing"
)

func TestFindLosses(t *testing.T) {
	type reading = map[string]progress
	for name, c := range map[string]struct {
		read  func(n int64) reading // the n-th reading
		want  map[string]int64
		reads int64 // after the first
	}{
		"equal":  {func(int64) reading { return reading{"a": {50, 40}, "b": {50, 40}} }, nil, 0},
		"behind": {func(int64) reading { return reading{"a": {50, 40}, "b": {30, 20}} }, nil, 0},
		"behind, and entries without a write between": {func(int64) reading { return reading{"a": {50, 40}, "b": {30, 25}} }, nil, 1},
		"a majority has lost writes": {
			func(int64) reading { return reading{"a": {50, 20}, "b": {50, 20}, "c": {50, 40}} }, map[string]int64{"a": 20, "b": 20}, readingsOfLoss,
		},
		"lost while clients write faster than members answer": {
			func(n int64) reading {
				return reading{"a": {uint64(150 + 500*n), 137 + 500*n}, "b": {uint64(50 + 500*n), 40 + 500*n}}
			}, map[string]int64{"a": 3}, readingsOfLoss,
		},
		"a status whose two numbers are of different moments": {
			func(n int64) reading { return reading{"a": {50, min(38+2*n, 40)}, "b": {50, 40}} }, nil, 2,
		},
		"the other member stops answering": {
			func(n int64) reading {
				if n > 0 {
					return reading{"a": {50, 38}}
				}
				return reading{"a": {50, 38}, "b": {50, 40}}
			}, nil, 1,
		},
	} {
		n := int64(0)
		got := findLosses(c.read(0), func() reading { n++; return c.read(n) })
		if !maps.Equal(got, c.want) || n != c.reads {
			t.Errorf("%s: got %v after %d readings, want %v after %d", name, got, n, c.want, c.reads)
		}
	}
}
