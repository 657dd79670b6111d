// Package advice writes the commands that messages advise, so that a shell reads them as they are
// meant. It does not know which commands, playbooks or variables exist: a test in cmd/etcdplay/cli
// parses every call.
//
// The engine, task types and playbooks do not know how the operator has chosen inventory and cluster.
// So a command in a sentence is in backquotes, see Inline, and the console adds those flags when it
// prints the sentence, see Selection.Complete.
package advice

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

// plainWord matches words that every shell reads as they are.
var plainWord = lazyregexp.New(`^[A-Za-z0-9_@%+=:,./-]+$`)

// Shell returns a command of any program, so that a shell reads exactly these words.
func Shell(words ...string) string {
	quoted := slices.Clone(words)
	for i, w := range words {
		if !plainWord.MatchString(w) {
			quoted[i] = shellword.Quote(w)
		}
	}
	return strings.Join(quoted, " ")
}

// Command returns a command of etcdplay to which nothing is added later: one that takes no inventory,
// or an example.
func Command(words ...string) string { return "etcdplay " + Shell(words...) }

// Inline returns a command of etcdplay for a sentence.
func Inline(words ...string) string { return "`" + Command(words...) + "`" }

// Run is Inline for a run of a shipped playbook. Each of vars is NAME=VALUE.
func Run(playbook string, vars ...string) string {
	words := []string{"run", playbook}
	for _, v := range vars {
		words = append(words, "--var", v)
	}
	return Inline(words...)
}

// Selection is the flags by which a further command concerns the same cluster.
type Selection []string

// Select returns the flags for an inventory and a cluster. Each is "" if a command finds it by itself.
func Select(inventory, cluster string) (s Selection) {
	if inventory != "" {
		s = append(s, "--inventory", inventory)
	}
	if cluster != "" {
		s = append(s, "--cluster", cluster)
	}
	return s
}

// Selects reports whether the command of this name takes the flags of a Selection.
func Selects(command string) bool {
	return slices.Contains([]string{"apply", "backups", "check", "keys", "plan", "record", "rehearse", "repair", "run", "salvage", "schedule", "test", "vars"}, command)
}

// Command returns a command of etcdplay for the selected cluster.
func (s Selection) Command(words ...string) string { return s.addFlags(Command(words...)) }

// endOfFlags splits a command before the word --, after which no word is a flag.
var endOfFlags = lazyregexp.New(`(?s)^((?:'[^']*'|\\.|[^'\\])*?)( -- .*)$`)

// addFlags adds the flags to a command that takes them, and does not choose otherwise.
func (s Selection) addFlags(command string) string {
	if parts := endOfFlags.FindStringSubmatch(command); parts != nil {
		return s.addFlags(parts[1]) + parts[2]
	}
	words := strings.Fields(command)
	if len(words) < 2 {
		return command
	}
	updatesInventory := words[1] == "init" && slices.Contains(words, "--update")
	purgesRun := words[1] == "purge" && len(words) > 2 && !strings.HasPrefix(words[2], "-") // which may be of another machine
	takesFlags := Selects(words[1]) || updatesInventory || purgesRun
	hasInventory := slices.Contains(words, "--inventory") || slices.Contains(words, "-i")
	if !takesFlags || hasInventory {
		return command
	}
	for flag := range slices.Chunk(s, 2) {
		if !slices.Contains(words, flag[0]) {
			command += " " + Shell(flag...)
		}
	}
	return command
}

// inSentence matches a command in backquotes, and what is not etcdplay's own text: a value in double
// quotes, and the words of a program after its exit code.
var inSentence = lazyregexp.New("`etcdplay (?:'[^']*'|\\\\.|[^`'\\\\\n])*`" + `|"(?:\\.|[^"\\\n])*"|(?:exit|exited with) code \d+: .*`)

// Complete returns a message with the flags in each command that is in backquotes. A second call adds
// nothing.
func (s Selection) Complete(message string) string {
	if len(s) == 0 || !strings.Contains(message, "`etcdplay ") {
		return message
	}
	return inSentence.ReplaceAllStringFunc(message, func(found string) string {
		if found[0] != '`' {
			return found
		}
		return "`" + s.addFlags(found[1:len(found)-1]) + "`"
	})
}
