package clct

import (
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// maxAliases limits the length of a chain of aliases.
const maxAliases = 16

// pair is a key of a mapping with its value.
type pair struct {
	key   string
	at    engine.Range
	value ast.Node
}

// unwrapNode returns the node without its anchors and tags, and follows
// aliases.
func (r *reader) unwrapNode(n ast.Node) (inner ast.Node, tag string) {
	for range maxAliases {
		switch x := n.(type) {
		case *ast.AnchorNode:
			r.anchors[x.Name.GetToken().Value] = x.Value
			n = x.Value
		case *ast.AliasNode:
			name := x.Value.GetToken().Value
			anchored, ok := r.anchors[name]
			if !ok {
				r.add(diag.Bare(diag.ConfigSyntax, "unknown anchor '"+name+"' referenced", "Write &%[1]s before the value that *%[1]s refers to, above this line.", name), r.src.nodeRange(x))
			}
			n = anchored
		case *ast.TagNode:
			tag, n = x.Start.Value, x.Value
		default:
			return n, tag
		}
	}
	return nil, tag
}

// mappingPairs returns the keys of a mapping with their values, in order. ok is
// false if n is not a mapping.
func (r *reader) mappingPairs(n ast.Node, depth int) (list []pair, ok bool) {
	n, _ = r.unwrapNode(n)
	var values []*ast.MappingValueNode
	switch x := n.(type) {
	case *ast.MappingNode:
		values = x.Values
	case *ast.MappingValueNode:
		values = []*ast.MappingValueNode{x}
	default:
		return nil, false
	}
	for _, v := range values {
		k, _ := r.unwrapNode(v.Key)
		if mk, explicit := k.(*ast.MappingKeyNode); explicit {
			k, _ = r.unwrapNode(mk.Value)
		}
		name := ""
		if s, ok := r.scalarOf(k); ok {
			name = s.text
		}
		if k == nil {
			k = v.Key
		}
		list = append(list, pair{name, r.src.nodeRange(k), v.Value})
		if depth < maxAliases {
			r.recordAnchors(v.Value, depth+1)
		}
	}
	return list, true
}

// recordAnchors stores the anchors in n for later aliases.
func (r *reader) recordAnchors(n ast.Node, depth int) {
	if depth > maxAliases {
		return
	}
	switch x := n.(type) {
	case *ast.AnchorNode:
		r.anchors[x.Name.GetToken().Value] = x.Value
		r.recordAnchors(x.Value, depth+1)
	case *ast.MappingNode:
		for _, v := range x.Values {
			r.recordAnchors(v.Value, depth+1)
		}
	case *ast.SequenceNode:
		for _, v := range x.Values {
			r.recordAnchors(v, depth+1)
		}
	}
}

// expandMergeKeys returns pairs with each key << replaced by the keys that it
// merges.
func (r *reader) expandMergeKeys(pairs []pair, depth int) (list []pair) {
	for _, p := range pairs {
		if p.key != "<<" || depth >= maxAliases {
			list = append(list, p)
			continue
		}
		n, _ := r.unwrapNode(p.value)
		from := []ast.Node{n}
		if s, ok := n.(*ast.SequenceNode); ok {
			from = slices.Clone(s.Values)
			slices.Reverse(from) // the first one takes precedence, so it comes last
		}
		for _, m := range from {
			if inner, ok := r.mappingPairs(m, depth+1); ok {
				list = append(list, r.expandMergeKeys(inner, depth+1)...)
			}
		}
	}
	return list
}

// scalarOf returns the text of a node. ok is false if the node is a list or a
// mapping.
func (r *reader) scalarOf(n ast.Node) (scalar, bool) {
	n, tag := r.unwrapNode(n)
	s := scalar{tag: tag}
	switch x := n.(type) {
	case *ast.StringNode:
		s.text, s.plain = x.Value, isPlain(x.Token)
	case *ast.LiteralNode:
		s.text = x.Value.Value
	case *ast.NullNode:
		s.plain = true
		if x.Token.Type != token.ImplicitNullType {
			s.text = x.Token.Value
		}
	case *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode, *ast.MergeKeyNode:
		s.text, s.plain = x.GetToken().Value, true
	case nil:
		return scalar{plain: true}, true
	default:
		return s, false
	}
	if tag != "" && tag != "!!str" {
		s.plain = true // the tag determines the type, even in quotes
	}
	return s, true
}

// checkTranspilerSyntax reports a value that this parser accepts and those of
// the transpilers do not.
func (r *reader) checkTranspilerSyntax(n ast.Node, s scalar) *engine.Diagnostic {
	at := r.src.nodeRange(n)
	line, _, _ := strings.Cut(r.src.text[at.Start.Byte-r.src.markSize:], "\n")
	var d engine.Diagnostic
	_, tag := s.resolve(r.flavour)
	if null, zero := s.isNull(r.flavour); null || zero {
		tag = "!!null"
	}
	_, isText := n.(*ast.StringNode)
	switch before, _, comment := strings.Cut(line, " #"); {
	case strings.HasPrefix(s.tag, "!!") && s.tag != "!!str" && s.tag != tag && !(r.flavour == Flatcar && s.tag == "!!float" && tag == "!!int"):
		d = diag.Bare(diag.ConfigValue, "cannot decode "+tag+" `"+s.text+"` as a "+s.tag, "Remove the tag, or write a value of that type.")
	case isText && s.plain && (strings.HasPrefix(line, "%") || strings.TrimRight(before, " ") == "?" && !comment):
		d = diag.Bare(diag.ConfigSyntax, "found character that cannot start any token", "Put a string that begins with %s in quotes.", line[:1])
	case isText && s.plain && strings.Contains(strings.TrimSpace(before), "\t"):
		d = diag.Bare(diag.ConfigSyntax, "Tab in a string", "Put the string in quotes, and write \\t for the tab.")
	default:
		return nil
	}
	d.Subject = &at
	return &d
}

// describeNode returns the name of a node in messages of the transpilers.
func (r *reader) describeNode(n ast.Node) string {
	inner, _ := r.unwrapNode(n)
	switch inner.(type) {
	case *ast.SequenceNode:
		return "!!seq"
	case *ast.MappingNode, *ast.MappingValueNode:
		return "!!map"
	}
	s, _ := r.scalarOf(n)
	_, tag := s.resolve(r.flavour)
	return tag + " `" + s.text + "`"
}

// unitVariable is an environment variable that the section systemd sets for the
// unit of etcd.
type unitVariable struct {
	name string
	at   engine.Range
}

// readUnitVariables collects the environment variables of etcd that the section
// systemd sets, for checkShadowedVariables.
func (r *reader) readUnitVariables(c *Config, top []pair) {
	each := func(n ast.Node) []ast.Node {
		n, _ = r.unwrapNode(n)
		if s, ok := n.(*ast.SequenceNode); ok {
			return s.Values
		}
		return nil
	}
	in := func(n ast.Node, key string) ast.Node {
		pairs, _ := r.mappingPairs(n, 0)
		for _, p := range pairs {
			if p.key == key {
				return p.value
			}
		}
		return nil
	}
	for _, p := range top {
		if p.key != "systemd" {
			continue
		}
		for _, u := range each(in(p.value, "units")) {
			if name, ok := r.scalarOf(in(u, "name")); !ok || name.text != Unit {
				continue
			}
			texts := []ast.Node{in(u, "contents")}
			for _, d := range each(in(u, "dropins")) {
				texts = append(texts, in(d, "contents"))
			}
			for _, n := range texts {
				if s, ok := r.scalarOf(n); ok && n != nil {
					for _, name := range etcdVariables(s.text) {
						c.unitVariables = append(c.unitVariables, unitVariable{name, r.src.nodeRange(n)})
					}
				}
			}
		}
	}
}

// etcdVariables lists the environment variables of etcd that a unit file sets.
func etcdVariables(unit string) (names []string) {
	for line := range strings.Lines(unit) {
		rest, ok := strings.CutPrefix(strings.TrimSpace(line), "Environment=")
		if !ok {
			continue
		}
		for _, word := range strings.FieldsFunc(rest, func(r rune) bool { return r == ' ' || r == '"' || r == '\'' }) {
			if name, _, ok := strings.Cut(word, "="); ok && strings.HasPrefix(name, "ETCD_") {
				names = append(names, name)
			}
		}
	}
	return names
}
