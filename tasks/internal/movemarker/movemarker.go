// Package movemarker has the text of the file that move-data leaves in the place of the directory member. Hosts keep
// such files for good, so Parse must understand the text of every release. The package must not know hosts.
package movemarker

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// Text is for the person who finds out why etcd does not start in a directory. dir has the data.
func Text(dir, run string) string {
	return fmt.Sprintf("The data of this etcd member is in %s. Set data-dir to that directory.\n"+
		"Run %s of etcdplay wrote this file, so that etcd cannot start here without its data.\n", dir, run)
}

var firstSentence = lazyregexp.New(`^The data of this etcd member is in (/[^\pC]*)\. Set data-dir`)

// Parse returns the directory that a marker names; "" if it names none. A marker on a full disk is empty.
func Parse(text string) string {
	if match := firstSentence.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}
