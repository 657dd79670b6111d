package script

import (
	"fmt"
	"hash/crc32"
	"strings"
	"sync"

	"mvdan.cc/sh/v3/expand"
)

// sourceVariables stand in for BASH_SOURCE, which the interpreter lacks. Its value is the path of the file that contains
// the code, so each file gets a variable of its own.
type sourceVariables struct {
	paths sync.Map // by the variable's name
}

// rename returns the text of a file with that file's variable. The names have the same length, so all positions stay.
func (s *sourceVariables) rename(path, text string) string {
	name := fmt.Sprintf("SRC%08X", crc32.ChecksumIEEE([]byte(path)))
	s.paths.Store(name, path)
	return strings.ReplaceAll(text, "BASH_SOURCE", name)
}

// environment adds the sourceVariables to a script's variables. They are not exported.
type environment struct {
	given   expand.Environ
	sources *sourceVariables
}

func (e environment) Get(name string) expand.Variable {
	if path, ok := e.sources.paths.Load(name); ok {
		return expand.Variable{Set: true, Kind: expand.String, Str: path.(string)}
	}
	return e.given.Get(name)
}

func (e environment) Each(yield func(string, expand.Variable) bool) {
	for name := range e.sources.paths.Range {
		if !yield(name.(string), e.Get(name.(string))) {
			return
		}
	}
	e.given.Each(yield)
}
