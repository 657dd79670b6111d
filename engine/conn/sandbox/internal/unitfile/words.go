package unitfile

import (
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// word is one word of a line.
type word struct {
	text    string
	written string // with its quotes and escapes
}

// writtenWord matches up to the next blank that is neither quoted nor escaped.
var writtenWord = lazyregexp.New(`(?s)(?:\\.|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^ \t\n\r])+`)

// splitWords is unittext.Words for ExecStart= and Environment=, where a ; by itself may end a command, and \; is
// the word ";". An unknown escape is an error; systemd would keep it and warn.
func splitWords(line string) (words []word, err error) {
	for _, written := range writtenWord.FindAllString(line, -1) {
		texts := []string{";"}
		if written != `\;` {
			if texts, err = unittext.Words(written); err != nil {
				return nil, err
			}
		}
		for _, text := range texts {
			words = append(words, word{text, written})
		}
	}
	return words, nil
}
