// Package shellword quotes words for a POSIX shell. It must not know what a command does.
package shellword

import "strings"

// Quote returns a word in single quotes, so that a POSIX shell reads it back unchanged. The word must not contain NUL.
// A single quote cannot be escaped there, so the quotes are closed before it and opened again after it.
//
// Saved plans hold scripts with this form, so it must not change. syntax.Quote of mvdan.cc/sh refuses line breaks.
func Quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
