package syntax

import (
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// The parser, and whatever later walks an expression, recurses once per level, and Go
// cannot recover from a stack overflow. So the levels are counted on the tokens, without
// recursion, before anything is parsed.
const (
	MaxSize  = input.MaxSource // bytes of one file
	maxDepth = 100             // brackets, blocks, templates, unary operators and conditionals inside each other
	maxChain = 1000            // operators and indexes in a row within one expression
)

// normalizeText checks the size and encoding of a text, and returns it without a byte
// order mark and with \n as line ends. Every reader of a file starts with it.
func normalizeText(filename string, src []byte) ([]byte, engine.Diagnostics) {
	if len(src) > MaxSize {
		d := diag.Bare(diag.FileTooBig, "File too large", "%s is larger than the limit of 1 MiB (%d bytes). Move long strings to template files.", filename, MaxSize)
		return nil, engine.Diagnostics{d}
	}
	if problem := diag.EncodingProblem(src); problem != "" {
		return nil, engine.Diagnostics{diag.Bare(diag.FileEncoding, "Not UTF-8 text", "%s %s", filename, problem)}
	}
	return input.Text(src), nil
}

// level is one open bracket, block, template sequence or string.
type level struct {
	closer hclsyntax.TokenType // the token that ends it
	lines  bool                // a line break begins a new item
	depth  int                 // signs, conditionals and open directives since the last separator
	chain  int                 // operators and indexes since the last separator
}

// nesting measures how deep a recursive parser would have to go. It may count too
// much, never too little: a closing bracket without an opening one is ignored.
type nesting struct {
	stack        []level
	depth, chain int // sums over the stack
}

func (n *nesting) top() *level { return &n.stack[len(n.stack)-1] }

func (n *nesting) open(closer hclsyntax.TokenType, lines bool) {
	n.stack = append(n.stack, level{closer: closer, lines: lines})
}

func (n *nesting) close(with hclsyntax.TokenType) {
	if len(n.stack) == 1 || n.top().closer != with {
		return
	}
	n.separate()
	n.stack = n.stack[:len(n.stack)-1]
}

// separate starts a new expression on the same level.
func (n *nesting) separate() {
	t := n.top()
	n.depth -= t.depth
	n.chain -= t.chain
	t.depth, t.chain = 0, 0
}

func (n *nesting) deepen(by int) {
	n.top().depth += by
	n.depth += by
}

func (n *nesting) lengthen() {
	n.top().chain++
	n.chain++
}

// countToken counts the i-th token.
func (n *nesting) countToken(tokens hclsyntax.Tokens, i int) {
	switch t := tokens[i]; t.Type {
	case hclsyntax.TokenOParen:
		n.open(hclsyntax.TokenCParen, false)
	case hclsyntax.TokenOBrace:
		n.open(hclsyntax.TokenCBrace, nextWord(tokens, i) != "for")
	case hclsyntax.TokenOBrack:
		n.lengthen() // it may be an index, and a row of those nests to the left
		n.open(hclsyntax.TokenCBrack, false)
	case hclsyntax.TokenOQuote:
		n.open(hclsyntax.TokenCQuote, false)
	case hclsyntax.TokenOHeredoc:
		n.open(hclsyntax.TokenCHeredoc, false)
	case hclsyntax.TokenTemplateInterp:
		n.open(hclsyntax.TokenTemplateSeqEnd, false)
	case hclsyntax.TokenTemplateControl:
		switch nextWord(tokens, i) {
		case "if", "for":
			n.deepen(1)
		case "endif", "endfor":
			if n.top().depth > 0 {
				n.deepen(-1)
			}
		}
		n.open(hclsyntax.TokenTemplateSeqEnd, false)
	case hclsyntax.TokenCParen, hclsyntax.TokenCBrace, hclsyntax.TokenCBrack,
		hclsyntax.TokenTemplateSeqEnd, hclsyntax.TokenCQuote, hclsyntax.TokenCHeredoc:
		n.close(t.Type)
	case hclsyntax.TokenComma:
		n.separate()
	case hclsyntax.TokenNewline:
		if n.top().lines {
			n.separate()
		}
	case hclsyntax.TokenBang, hclsyntax.TokenQuestion:
		n.deepen(1)
	case hclsyntax.TokenMinus:
		if isSign(tokens, i) {
			n.deepen(1)
		} else {
			n.lengthen()
		}
	case hclsyntax.TokenPlus, hclsyntax.TokenStar, hclsyntax.TokenSlash, hclsyntax.TokenPercent,
		hclsyntax.TokenAnd, hclsyntax.TokenOr, hclsyntax.TokenEqualOp, hclsyntax.TokenNotEqual,
		hclsyntax.TokenLessThan, hclsyntax.TokenLessThanEq, hclsyntax.TokenGreaterThan, hclsyntax.TokenGreaterThanEq,
		hclsyntax.TokenDot:
		n.lengthen()
	}
}

// nextWord returns the identifier after the i-th token; "" if another token follows.
func nextWord(tokens hclsyntax.Tokens, i int) string {
	for i++; i < len(tokens); i++ {
		switch tokens[i].Type {
		case hclsyntax.TokenNewline, hclsyntax.TokenComment:
		case hclsyntax.TokenIdent:
			return string(tokens[i].Bytes)
		default:
			return ""
		}
	}
	return ""
}

// isSign reports whether the minus at i is a sign.
func isSign(tokens hclsyntax.Tokens, i int) bool {
	if i == 0 {
		return true
	}
	switch tokens[i-1].Type {
	case hclsyntax.TokenIdent, hclsyntax.TokenNumberLit, hclsyntax.TokenCParen, hclsyntax.TokenCBrack,
		hclsyntax.TokenCBrace, hclsyntax.TokenCQuote, hclsyntax.TokenCHeredoc, hclsyntax.TokenStar:
		return false
	}
	return true
}

// checkNesting reports tokens that would make a recursive parser exceed the limits.
func checkNesting(tokens hclsyntax.Tokens) engine.Diagnostics {
	n := nesting{stack: []level{{lines: true}}}
	for i, t := range tokens {
		n.countToken(tokens, i)
		switch {
		case len(n.stack)-1+n.depth > maxDepth:
			return engine.Diagnostics{diag.New(diag.FileNesting, "Nested too deeply", t.Range, diag.Place{},
				"Brackets, blocks, templates, signs and conditionals can be nested up to %d levels deep. Move the inner parts to locals.", maxDepth)}
		case n.chain > maxChain:
			return engine.Diagnostics{diag.New(diag.FileNesting, "Expression too long", t.Range, diag.Place{},
				"One expression can have up to %d operators. Move parts of it to locals.", maxChain)}
		}
	}
	return nil
}
