package clct

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Read reads the etcd section of a config. file is the name of the file for
// messages. The diagnostics are those of the transpiler, in its words, and
// those of Check. If one of them is an error, the Config is nil.
func Read(file string, src []byte, f Flavour) (*Config, engine.Diagnostics) {
	r := &reader{src: newSource(file, src), flavour: f, anchors: map[string]ast.Node{}}
	c := r.read()
	if r.found.HasErrors() || c == nil {
		return nil, diag.Sort(r.found)
	}
	return c, diag.Sort(slices.Concat(r.found, c.checkUnusualSpaces(), c.Check()))
}

// reader reads the YAML of one config.
type reader struct {
	src     *source
	flavour Flavour
	anchors map[string]ast.Node
	found   engine.Diagnostics
}

func (r *reader) add(d engine.Diagnostic, at engine.Range) {
	d.Subject = &at
	r.found = append(r.found, d)
}

func (r *reader) read() *Config {
	if d := r.src.checkLimits(); d != nil {
		r.found = append(r.found, *d)
		return nil
	}
	root, err := parseYAML(r.src.text)
	if err != nil {
		r.addSyntaxError(err)
		return nil
	}
	if root == nil {
		r.found = append(r.found, diag.Warn(diag.Bare(diag.ConfigEmpty, emptyConfig, "The file contains only white space and comments.")))
		return r.addNoSection(nil)
	}
	pairs, ok := r.mappingPairs(root, 0)
	if !ok {
		r.add(diag.Bare(diag.ConfigValue, "cannot unmarshal "+r.describeNode(root)+" into types.Config", "A Container Linux Config consists of sections, such as etcd:."), r.src.nodeRange(root))
		return nil
	}
	var section *pair
	for i, p := range pairs {
		switch {
		case p.key == "etcd":
			section = &pairs[i]
		case !slices.Contains(sectionNames, p.key):
			r.addUnknownKey(p.key, p.at, sectionNames)
		}
	}
	if section == nil {
		return r.addNoSection(nil)
	}
	c := r.readEtcdSection(section.value)
	if c != nil {
		c.sectionRange = &section.at
		for _, p := range pairs {
			if p.key != "etcd" && slices.Contains(sectionNames, p.key) {
				c.otherSections = append(c.otherSections, p.key)
			}
		}
		r.readUnitVariables(c, pairs)
	}
	return c
}

// addNoSection reports that there is no etcd section, and returns nil.
func (r *reader) addNoSection(at *engine.Range) *Config {
	d := diag.Bare(diag.ConfigEmpty, "No etcd section", "The config has no section etcd:, or the section is empty, so the transpilers write no drop-in. For a section without settings, write etcd: {}.")
	d.Subject = at
	r.found = append(r.found, d)
	return nil
}

// sectionNames lists the top-level keys of a config.
var sectionNames = []string{"version", "ignition", "storage", "systemd", "networkd", "passwd", "etcd", "flannel", "update", "docker", "locksmith"}

func (r *reader) addUnknownKey(name string, at engine.Range, known []string) {
	detail := "The transpiler ignores it." + diag.DidYouMean(name, known)
	r.add(diag.Warn(diag.Bare(diag.ConfigKey, unrecognized+name, "%s", detail)), at)
}

// readEtcdSection reads the value of the key etcd.
func (r *reader) readEtcdSection(n ast.Node) *Config {
	at := r.src.nodeRange(n)
	if s, ok := r.scalarOf(n); ok {
		if null, _ := s.isNull(r.flavour); null {
			return r.addNoSection(&at)
		}
	}
	pairs, ok := r.mappingPairs(n, 0)
	if !ok {
		r.add(diag.Bare(diag.ConfigValue, "cannot unmarshal "+r.describeNode(n)+" into types.etcdCommon", "The section etcd: consists of keys with values, such as name: node4."), at)
		return nil
	}
	c := &Config{Flavour: r.flavour, release: r.flavour.defaultRelease(), keyRanges: map[string]engine.Range{}, valueRanges: map[string]engine.Range{}}
	for _, p := range r.expandMergeKeys(pairs, 0) {
		if p.key == "version" {
			r.readVersion(c, p)
		}
	}
	r.readOptions(c, pairs)
	c.sortOptions()
	return c
}

func (r *reader) readVersion(c *Config, p pair) {
	s, ok := r.scalarOf(p.value)
	at := r.src.nodeRange(p.value)
	if !ok {
		r.add(diag.Bare(diag.ConfigValue, "cannot unmarshal "+r.describeNode(p.value)+" into string", "Write the version as in version: 3.3.1."), at)
		return
	}
	if null, _ := s.isNull(r.flavour); null {
		return
	}
	v, err := parseVersion(s.text)
	if err != nil {
		r.add(diag.Bare(diag.ConfigVersion, err.Error(), "Write three numbers separated by dots, as in version: 3.3.1."), at)
		return
	}
	c.Version = v.String()
	release, said := r.flavour.releaseFor(v)
	c.release = release
	for _, d := range said {
		r.add(d, at)
	}
}

// readOptions reads all keys except version.
func (r *reader) readOptions(c *Config, pairs []pair) {
	known := map[string]key{}
	names := []string{"version"}
	for _, k := range keysOfRelease(c.release) {
		known[k.name], names = k, append(names, k.name)
	}
	first := map[string]engine.Range{}
	for _, p := range pairs {
		if p.key != "<<" {
			if before, twice := first[p.key]; twice {
				r.addDuplicateKey(p, before)
			} else {
				first[p.key] = p.at
			}
		}
		if _, ok := known[p.key]; !ok && p.key != "version" {
			r.addUnknownKey(p.key, p.at, names)
		}
	}
	for _, p := range r.expandMergeKeys(pairs, 0) {
		k, ok := known[p.key]
		if !ok {
			continue
		}
		v, good := r.readValue(p.value, k.kind)
		if good {
			c.setOption(k, v)
			c.keyRanges[k.name], c.valueRanges[k.name] = p.at, r.src.nodeRange(p.value)
		}
	}
}

// addDuplicateKey reports a key that occurs twice: an error for the transpiler
// of Flatcar, while that of CoreOS uses the last value.
func (r *reader) addDuplicateKey(p pair, before engine.Range) {
	if r.flavour == Flatcar {
		r.add(diag.Bare(diag.ConfigDuplicate, fmt.Sprintf("mapping key %q already defined at line %d", p.key, before.Start.Line), "Keep one of the two."), p.at)
		return
	}
	r.add(diag.Warn(diag.Bare(diag.ConfigDuplicate, "Key given twice", "%s is already set at line %d. The transpiler uses the value here. Keep one of the two.", p.key, before.Start.Line)), p.at)
}

// readValue reads one value. A nil value counts as missing.
func (r *reader) readValue(n ast.Node, k kind) (v any, good bool) {
	s, ok := r.scalarOf(n)
	if !ok {
		r.add(diag.Bare(diag.ConfigValue, fmt.Sprintf("cannot unmarshal %s into %s", r.describeNode(n), k.goType()), "%s", expectedValue(k)), r.src.nodeRange(n))
		return nil, false
	}
	if d := r.checkTranspilerSyntax(n, s); d != nil {
		r.found = append(r.found, *d)
		return nil, false
	}
	if null, _ := s.isNull(r.flavour); null {
		return nil, true
	}
	v, err := s.convertTo(k, r.flavour)
	if err != nil {
		r.add(diag.Bare(diag.ConfigValue, err.Error(), "%s", expectedValue(k)), r.src.nodeRange(n))
		return nil, false
	}
	return v, true
}

func expectedValue(k kind) string {
	return map[kind]string{
		stringKind: "Write one string. Separate several URLs by commas.",
		intKind:    "Write a whole number, without quotes.",
		boolKind:   "Write true or false, without quotes.",
	}[k]
}

// addSyntaxError reports an error of the YAML parser.
func (r *reader) addSyntaxError(err error) {
	message, _, _ := strings.Cut(err.Error(), "\n")
	var at *engine.Range
	if e, ok := errors.AsType[yaml.Error](err); ok {
		message = strings.TrimSuffix(engine.Capitalize(e.GetMessage()), ".")
		if t := e.GetToken(); t != nil && t.Position != nil {
			at = new(r.src.tokenRange(t))
		}
	}
	if at != nil {
		line, _, _ := strings.Cut(r.src.text[r.src.lines[at.Start.Line-1]:], "\n")
		if _, name := diag.UnusualSpace(strings.TrimSuffix(line, "\r")); name != "" {
			message = fmt.Sprintf("This line has a %s, which YAML does not take for a space. Replace it. %s", name, message)
		}
	}
	d := diag.Bare(diag.ConfigSyntax, "Invalid YAML", "%s. Indent with spaces, not tabs. Put a string in quotes if it contains a colon and a space, or begins with one of { } [ ] * & ! | > ' \" %% @ `.", message)
	d.Subject = at
	r.found = append(r.found, d)
}

// parseYAML returns the root of the first document, or nil if it is empty. It
// turns a panic of the parser, which is not ours, into an error.
func parseYAML(src string) (root ast.Node, err error) {
	defer func() {
		if p := recover(); p != nil {
			root, err = nil, fmt.Errorf("the YAML parser failed (%v)", p)
		}
	}()
	f, err := parser.ParseBytes([]byte(src), 0, parser.AllowDuplicateMapKey())
	if err != nil {
		return nil, err
	}
	for _, d := range f.Docs {
		if d.Body != nil {
			if _, null := d.Body.(*ast.NullNode); null {
				return nil, nil
			}
			return d.Body, nil
		}
	}
	return nil, nil
}

// isPlain reports whether t is the token of a scalar without quotes.
func isPlain(t *token.Token) bool {
	return t.Type != token.SingleQuoteType && t.Type != token.DoubleQuoteType
}
