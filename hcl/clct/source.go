package clct

import (
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
	"github.com/rivo/uniseg"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// source is the text of a config. It converts offsets and nodes to ranges.
type source struct {
	file     string
	text     string // without a byte order mark
	raw      []byte
	markSize int   // length of the byte order mark, in bytes
	lines    []int // offset in text where each line begins
}

func newSource(file string, src []byte) *source {
	s := &source{file: file, raw: src, text: strings.TrimPrefix(string(src), "\ufeff")}
	s.markSize = len(src) - len(s.text)
	s.text = strings.NewReplacer("\r\n", "\r\n", "\r", "\n").Replace(s.text) // offsets stay the same
	s.lines = []int{0}
	for i := range len(s.text) {
		if s.text[i] == '\n' {
			s.lines = append(s.lines, i+1)
		}
	}
	return s
}

// Limits for the depth of brackets, and for the number of characters in a line
// that can begin lists, tags and anchors. The parser is recursive in both.
const (
	maxNesting    = 100
	maxIndicators = 1000
)

// checkLimits reports a text that is too large, not UTF-8 or too deeply nested
// for the parser.
func (s *source) checkLimits() *engine.Diagnostic {
	if len(s.raw) > MaxSize {
		return new(diag.Bare(diag.FileTooBig, "File too big", "The config has %d bytes. The maximum is %d, since no cloud accepts more. Store large files elsewhere.", len(s.raw), MaxSize))
	}
	if problem := diag.EncodingProblem(s.raw); problem != "" {
		return new(diag.Bare(diag.FileEncoding, "Not UTF-8 text", "%s %s", s.file, problem))
	}
	depth, run := 0, 0
	for i := range len(s.text) {
		switch c := s.text[i]; c {
		case '[', '{':
			depth++
		case ']', '}':
			depth = max(depth-1, 0)
		case '-', '?', '&', '!', '*':
			run++
		case '\n':
			run = 0
		}
		if depth > maxNesting || run > maxIndicators {
			d := diag.Bare(diag.FileNesting, "Nested too deeply", "The maximum depth of brackets and lists is %d.", maxNesting)
			d.Subject = new(s.span(i, i+1))
			return &d
		}
	}
	return nil
}

// span returns the range between two offsets in text.
func (s *source) span(from, to int) engine.Range {
	return engine.Range{File: s.file, Start: s.pos(from), End: s.pos(max(from, to))}
}

func (s *source) pos(offset int) engine.Pos {
	offset = min(max(offset, 0), len(s.text))
	line := strings.Count(s.text[:offset], "\n")
	column := uniseg.GraphemeClusterCount(s.text[s.lines[line]:offset]) + 1
	at := offset + s.markSize
	return engine.Pos{Line: line + 1, Column: column, Byte: at}
}

// tokenOffset returns the offset of the first byte of a token. Positions of the
// parser count characters.
func (s *source) tokenOffset(t *token.Token) int {
	if t.Position == nil {
		return 0
	}
	line := min(max(t.Position.Line-1, 0), len(s.lines)-1)
	rest := s.text[s.lines[line]:]
	for range max(t.Position.Column-1, 0) {
		_, n := utf8.DecodeRuneInString(rest)
		if n == 0 || rest[0] == '\n' {
			break
		}
		rest = rest[n:]
	}
	return len(s.text) - len(rest)
}

func (s *source) tokenRange(t *token.Token) engine.Range {
	from := s.tokenOffset(t)
	if strings.HasPrefix(s.text[from:], t.Value) && t.Value != "" && !strings.Contains(t.Value, "\n") {
		return s.span(from, from+len(t.Value))
	}
	rest, _, _ := strings.Cut(s.text[from:], "\n")
	if quote := strings.IndexAny(rest, `"'`); quote == 0 {
		if i := strings.IndexByte(rest[1:], rest[0]); i >= 0 {
			return s.span(from, from+i+2)
		}
	}
	return s.span(from, from+max(len(strings.TrimRight(rest, " \t\r")), 1))
}

// nodeRange returns the range from the beginning of a node to the end of its
// first word or line.
func (s *source) nodeRange(n ast.Node) engine.Range {
	switch x := n.(type) {
	case nil:
		return s.span(0, 0)
	case *ast.MappingNode:
		if !x.IsFlowStyle && len(x.Values) > 0 {
			return s.nodeRange(x.Values[0].Key)
		}
	case *ast.MappingValueNode:
		return s.nodeRange(x.Key)
	case *ast.SequenceNode:
		if !x.IsFlowStyle && len(x.Values) > 0 {
			return s.nodeRange(x.Values[0])
		}
	}
	t := n.GetToken()
	if t == nil {
		return s.span(0, 0)
	}
	return s.tokenRange(t)
}
