// Package managed knows the files that say that Ansible, Puppet or a similar tool manages them, and which settings
// edits of such a file change. It must not know hosts, task types, or what a setting means.
//
// Begin with NewEdit, and then read ListValues.
package managed

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// MaxSize is the size, in bytes, of the largest file that is read only to look for a marker.
const MaxSize = 256 << 10

// topLines is how many lines of a file are searched. A licence may come before the marker.
const topLines = 30

const tools = `(ansible|kubespray|puppet|chef|salt)(?:stack)?`

var (
	comment = lazyregexp.New(`^\s*(?:#|;|//|/\*|\*|<!--)`)
	// marker has the tool in one of its two groups: "Ansible managed", "This file is managed by Puppet".
	marker = lazyregexp.New(`(?i)\b` + tools + `[ _-](?:managed|generated|controlled)\b|` +
		`\b(?:managed|maintained|(?:auto)?generated|controlled|deployed|dropped off)\b[^.,;]{0,60}?\b(?:by|with|via|through|using) +` + tools + `\b`)
	denial = lazyregexp.New(`(?i)(?:\bnot|n't|\bno longer|\bnever|\bformerly|\bpreviously) +(?:be +|being +)?$`)
)

// FindTool returns the name of the tool that manages a file, according to a comment near its top; "" if there is none.
func FindTool(text string) string {
	count := 0
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		if count++; count > topLines {
			break
		}
		if !comment.MatchString(line) {
			continue
		}
		for _, at := range marker.FindAllStringSubmatchIndex(line, -1) {
			if !denial.MatchString(line[:at[0]]) {
				return spellTool(line[max(at[2], at[4]):max(at[3], at[5])]) // the other group is at -1
			}
		}
	}
	return ""
}

func spellTool(name string) string {
	name = strings.ToLower(name)
	return strings.ToUpper(name[:1]) + name[1:]
}
