package facts

import (
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// Setup is what etcd starts with on a host, by names such as "TimeoutStartSec", "--name" and "$HTTP_PROXY".
type Setup map[string]Item

// Item is one part of a Setup.
type Item struct {
	Value   string // only to be compared; in Facts, a number stands for each value
	Literal string `json:",omitempty"` // the same before the names of the host were taken out
	Text    string // with its place, and without secrets
	Shown   string // the value of a flag, without secrets
	File    string // "" if it is not known
}

// matches reports whether another host has the same. A value may contain the name of its host by chance, as /opt/etcd3 does.
func (i Item) matches(other Item) bool {
	return i.Value == other.Value || (i.Literal != "" && i.Literal == other.Value)
}

// MountItem is the name of the Item for the file system of the WAL.
const MountItem = "mount"

// Compare returns what a host has and none of the others, and what all of these have and it lacks. So what works
// on one host is no suspect on another.
func (s Setup) Compare(others []Setup) (has, lacks []string) {
	if len(others) == 0 || s == nil {
		return nil, nil
	}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !slices.ContainsFunc(others, func(o Setup) bool { return s[name].matches(o[name]) }) {
			has = append(has, s[name].Text)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(others[0])) {
		if s[name].Text == "" && !slices.ContainsFunc(others, func(o Setup) bool { return o[name].Text == "" }) {
			lacks = append(lacks, name)
		}
	}
	return has, lacks
}

// HasOtherPlace reports whether there are others, and something that says where the data is differs from each of them.
func (s Setup) HasOtherPlace(others []Setup) bool {
	return s != nil && len(others) > 0 && slices.ContainsFunc([]string{MountItem, "--data-dir", "--wal-dir", "--name", "WorkingDirectory"}, func(name string) bool {
		return !slices.ContainsFunc(others, func(o Setup) bool { return s[name].matches(o[name]) })
	})
}

// ListFrom returns what a file of the unit sets.
func (s Setup) ListFrom(file string) []string {
	return lists.Filter(slices.Sorted(maps.Keys(s)), func(name string) bool { return s[name].File == file })
}
