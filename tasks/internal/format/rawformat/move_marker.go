package rawformat

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// move-data leaves a file in the place of the directory member. Hosts keep such files for good, so ParseMoveMarker must
// understand the text of every release.

// MoveMarker is for the person who finds out why etcd does not start in a directory. dir has the data.
func MoveMarker(dir, run string) string {
	return fmt.Sprintf("The data of this etcd member is in %s. Set data-dir to that directory.\n"+
		"Run %s of etcdplay wrote this file, so that etcd cannot start here without its data.\n", dir, run)
}

var firstSentence = lazyregexp.New(`^The data of this etcd member is in (/[^\pC]*)\. Set data-dir`)

// ParseMoveMarker returns the directory that a marker names; "" if it names none. A marker on a full disk is empty.
func ParseMoveMarker(text string) string {
	if match := firstSentence.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}
