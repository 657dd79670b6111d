package nextstart

import (
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// IsSame reports whether two values mean the same to etcd, which ignores the order of URLs.
func IsSame(flag, a, b string) bool {
	if a == b || !strings.HasSuffix(flag, "-urls") && flag != "initial-cluster" {
		return a == b
	}
	if flag == "initial-cluster" { // in which a blank is a part of a name
		x, err := world.ParseInitialCluster(a)
		y, err2 := world.ParseInitialCluster(b)
		return err == nil && err2 == nil && maps.EqualFunc(x, y, func(p, q []string) bool { return IsSame("peer-urls", strings.Join(p, ","), strings.Join(q, ",")) })
	}
	sorted := func(text string) []string { return slices.Sorted(slices.Values(SplitList(text))) }
	return slices.Equal(sorted(a), sorted(b))
}

func SplitList(text string) []string {
	trim := func(part string) string { return strings.TrimSuffix(strings.TrimSpace(part), "/") }
	return lists.Without(lists.Map(strings.Split(text, ","), trim), "")
}
