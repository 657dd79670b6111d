package lsp

import (
	"bytes"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// While somebody types, the text is rarely valid, and the parser returns no tree for it. So the statements that
// cannot be parsed are overwritten with spaces. All others stay at their bytes, and the checker can read them.
// The lexer cannot find the statements, because one missing quote changes all tokens after it. Lines and
// their indentation can.

// repaired is a text without its syntax errors.
type repaired struct {
	src  []byte // may have closing braces after the end of the original
	gaps []gap  // none if the text was valid
}

// gap is a part that was overwritten.
type gap struct {
	start, end int
	block      *openBlock // around it; nil at the top level
	argument   string     // that it set; "" if it was not an argument
}

type openBlock struct {
	start, end int
	indent     int
	name       string // its last label
	arguments  map[string]bool
}

var (
	argumentLine = lazyregexp.New(`^\s*([\w-]+)\s*=`)
	headerLine   = lazyregexp.New(`^\s*[\w-]+(?:\s+(?:"([^"\\$%]*)"|[\w-]+))*\s*\{`)
	heredocLine  = lazyregexp.New(`<<-?([\w-]+)\n$`)
	emptyLine    = lazyregexp.New(`^\s*(?:(?:#|//).*\s*)?$`)
)

// verdicts say which texts can be parsed. They are kept, since an edit changes few statements.
type verdicts map[string]bool

func (v verdicts) isValid(src []byte) bool {
	const most = 10_000
	valid, isKnown := v[string(src)]
	if isKnown {
		return valid
	}
	if len(v) >= most {
		clear(v)
	}
	_, found := syntax.Parse("", src)
	v[string(src)] = !found.HasErrors()
	return !found.HasErrors()
}

// repair returns src without the statements that cannot be parsed. In rare cases, the result is not valid either.
func repair(src []byte, known verdicts) repaired {
	if len(src) > syntax.MaxSize {
		return repaired{src: src}
	}
	r := newRepairer(src, known, false)
	r.readLines()
	if len(r.open) > 0 { // only the indentation says which block lacks its brace
		r = newRepairer(src, known, true)
		r.readLines()
	}
	for _, b := range r.open {
		b.end = len(src)
		r.src = append(r.src, "\n}"...)
		r.gaps = append(r.gaps, gap{start: len(src), end: len(src), block: b})
	}
	return r.repaired
}

type repairer struct {
	repaired
	verdicts
	lines        [][]byte // that are left, with their line ends
	at           int      // where they begin
	open         []*openBlock
	trustsIndent bool
}

func newRepairer(src []byte, known verdicts, trustsIndent bool) *repairer {
	return &repairer{src: bytes.Clone(src), verdicts: known, lines: slices.Collect(bytes.Lines(src)), trustsIndent: trustsIndent}
}

func (r *repairer) readLines() {
	for len(r.lines) > 0 {
		line := r.lines[0]
		content := line[indentOf(line):]
		switch {
		case emptyLine.Match(line):
			r.take(1)
		case bytes.HasPrefix(content, []byte("/*")):
			r.readComment()
		case content[0] == '}' && emptyLine.Match(content[1:]):
			r.dropUnclosed(indentOf(line) + 1)
			r.readClosingBrace()
		case argumentLine.Match(line):
			r.readArgument()
		case headerLine.Match(line):
			r.dropUnclosed(indentOf(line))
			r.readHeader()
		default:
			start, end := r.take(r.countContinued())
			r.blank(start, end, "")
		}
	}
}

// take passes n lines, and returns their bytes without the last line end.
func (r *repairer) take(n int) (start, end int) {
	start = r.at
	for _, line := range r.lines[:n] {
		r.at += len(line)
	}
	r.lines = r.lines[n:]
	return start, start + len(bytes.TrimSuffix(r.src[start:r.at], []byte("\n")))
}

func (r *repairer) innermost() *openBlock {
	if len(r.open) == 0 {
		return nil
	}
	return r.open[len(r.open)-1]
}

func (r *repairer) blank(start, end int, argument string) {
	for i := start; i < end; i++ {
		if r.src[i] != '\n' {
			r.src[i] = ' '
		}
	}
	r.gaps = append(r.gaps, gap{start, end, r.innermost(), argument})
}

func (r *repairer) readComment() {
	last := slices.IndexFunc(r.lines, func(line []byte) bool { return bytes.Contains(line, []byte("*/")) })
	start, end := r.take(max(last+1, 1))
	if !r.isValid(r.src[start:r.at]) {
		r.blank(start, end, "")
	}
}

func (r *repairer) readClosingBrace() {
	start, end := r.take(1)
	b := r.innermost()
	if b == nil {
		r.blank(start, end, "")
		return
	}
	b.end, r.open = end, r.open[:len(r.open)-1]
}

// dropUnclosed overwrites the open blocks with at least this indentation, which should have ended before this line.
func (r *repairer) dropUnclosed(indent int) {
	for r.trustsIndent && len(r.open) > 0 && r.innermost().indent >= indent {
		b := r.innermost()
		b.end, r.open = r.at-1, r.open[:len(r.open)-1]
		r.blank(b.start, b.end, "")
	}
}

func (r *repairer) readArgument() {
	name, n := string(argumentLine.FindSubmatch(r.lines[0])[1]), 1
	isGood := r.isValid(r.lines[0])
	if !isGood {
		n = r.countContinued()
		isGood = n > 1 && r.isValid(bytes.Join(r.lines[:n], nil))
	}
	start, end := r.take(n)
	b := r.innermost()
	if !isGood || b == nil || b.arguments[name] {
		r.blank(start, end, name)
		return
	}
	b.arguments[name] = true
}

func (r *repairer) readHeader() {
	line := r.lines[0]
	found := headerLine.FindSubmatch(line)
	header, rest := found[0], line[len(found[0]):]
	hasBody := r.countContinued() > 1
	start, end := r.take(1)
	if r.isValid(line) {
		return
	}
	b := &openBlock{start: start, end: end, indent: indentOf(line), name: string(found[1]), arguments: map[string]bool{}}
	r.open = append(r.open, b)
	if emptyLine.Match(rest) {
		return
	}
	argument := ""
	if found := argumentLine.FindSubmatch(rest); found != nil {
		argument = string(found[1])
	}
	r.blank(start+len(header), end, argument)
	if !hasBody { // it is a block of one line
		r.src[end-1], r.open = '}', r.open[:len(r.open)-1]
	}
}

// countContinued returns how many lines the next statement seems to have: its first, those that are indented
// more or are in a heredoc, and those that close a bracket below its beginning.
func (r *repairer) countContinued() int {
	indent, count := indentOf(r.lines[0]), 1
	hasBracket := bytes.ContainsAny(r.lines[0], "([{")
	for i := 0; i < len(r.lines); i++ {
		line := r.lines[i]
		if emptyLine.Match(line) {
			continue
		}
		closes := hasBracket && indentOf(line) == indent && bytes.ContainsAny(line[indent:indent+1], ")]}")
		if i > 0 && indentOf(line) <= indent && !closes {
			break
		}
		if marker := heredocLine.FindSubmatch(line); marker != nil {
			i += 1 + slices.IndexFunc(r.lines[i+1:], func(l []byte) bool { return bytes.Equal(bytes.TrimSpace(l), marker[1]) })
		}
		count = i + 1
	}
	return count
}

func indentOf(line []byte) int { return len(line) - len(bytes.TrimLeft(line, " \t")) }

// upTo returns the text before a byte, with the original of the statement that the byte is in.
func (r repaired) upTo(original []byte, at int) []byte {
	from := at
	for _, g := range r.gaps {
		if g.start <= at && at <= g.end {
			from = min(from, g.start)
		}
	}
	return slices.Concat(r.src[:from], original[from:at])
}
