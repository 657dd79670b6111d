package redact

import (
	"encoding/json"
	"errors"
	"io"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
)

var jsonString = lazyregexp.New(`"(?:[^"\\]|\\.)*"`)

// JSON applies scrub to one or more JSON documents, and keeps them valid. A secret such as true or 2379 also
// occurs outside of strings, where it stays.
func JSON(documents string, scrub func(string) string) string {
	scrubbed := scrub(documents)
	isBroken := scrubbed != documents && !isJSON(scrubbed) && isJSON(documents)
	if !isBroken {
		return scrubbed
	}
	scrubbed = jsonString.ReplaceAllStringFunc(documents, func(quoted string) string {
		var text string
		_ = json.Unmarshal([]byte(quoted), &text) // the documents are valid
		again, _ := prose.JSON(scrub(text))       // a string can always be encoded
		return string(again)
	})
	return secret.Mask(scrubbed) // for those that only the name of their field reveals
}

func isJSON(documents string) bool {
	decoder := json.NewDecoder(strings.NewReader(documents))
	for {
		if err := decoder.Decode(new(json.RawMessage)); err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}
