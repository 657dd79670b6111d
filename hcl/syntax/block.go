package syntax

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// decoder decodes the blocks of one file and collects the findings. It leaves out
// what is wrong and goes on with the rest.
type decoder struct {
	file  *File
	tool  string // version of etcdplay
	found engine.Diagnostics

	isSite   bool      // the file is a site playbook
	playbook *Playbook // that is decoded; nil in an inventory, which has no fragments
}

func (d *decoder) add(f engine.Diagnostic) { d.found = append(d.found, f) }

// block is a block that is being decoded, with the place of its findings.
type block struct {
	*hclsyntax.Block
	d     *decoder
	place diag.Place
	attrs map[string]*Expr
}

// openBlock lists the arguments of a block and reports those that are not allowed;
// without allowed names, every argument is.
func (d *decoder) openBlock(b *hclsyntax.Block, place diag.Place, allowed ...string) *block {
	o := &block{Block: b, d: d, place: place, attrs: map[string]*Expr{}}
	for _, a := range sortedAttributes(b.Body) {
		if allowed != nil && !slices.Contains(allowed, a.Name) {
			d.add(diag.New(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, place, "%s", unsupportedDetail(b.Type, "argument", a.Name, allowed)))
			continue
		}
		o.attrs[a.Name] = d.newExpr(a, place)
	}
	return o
}

// allowBlocks reports every inner block that is not one of these.
func (b *block) allowBlocks(allowed ...string) {
	for _, inner := range b.Body.Blocks {
		if !slices.Contains(allowed, inner.Type) {
			b.d.reportUnsupportedBlock(inner, b.place, b.Type, allowed)
		}
	}
}

func (d *decoder) reportUnsupportedBlock(b *hclsyntax.Block, place diag.Place, outer string, allowed []string) {
	switch b.Type {
	case "extends":
		d.add(diag.New(diag.SitePlaybook, "Misplaced extends", headerRange(b), place, "extends belongs in the playbook block, next to language: playbook \"NAME\" { language = 1  extends \"BASE.hcl\" { version = \"~> 1.0\" } }."))
		return
	case "presets", "override", "drop":
		d.add(diag.New(diag.SitePlaybook, "Misplaced "+b.Type, headerRange(b), place, "%s belongs at the top level, outside any other block.", b.Type))
		return
	}
	d.add(diag.New(diag.UnsupportedBlock, "Unsupported block", b.TypeRange, place, "%s", unsupportedDetail(outer, "block", b.Type, allowed)))
}

func (d *decoder) newExpr(a *hclsyntax.Attribute, place diag.Place) *Expr {
	return &Expr{Expression: a.Expr, File: d.file, Name: a.Name, NameRange: a.NameRange, Place: place}
}

// sortedAttributes lists the arguments of a body in the order in which they are written.
func sortedAttributes(body *hclsyntax.Body) []*hclsyntax.Attribute {
	return slices.SortedFunc(maps.Values(body.Attributes), func(a, b *hclsyntax.Attribute) int {
		return a.NameRange.Start.Byte - b.NameRange.Start.Byte
	})
}

// requireArgument returns the argument of that name, or nil and reports it missing.
func (b *block) requireArgument(name string) *Expr {
	if e, ok := b.attrs[name]; ok {
		return e
	}
	if !hasAttribute(b.Body, name) {
		b.d.add(diag.New(diag.MissingArgument, "Missing required argument", headerRange(b.Block), b.place, "%s needs the argument %q.%s", b.Type, name, argumentExample(b.Type, name)))
	}
	return nil
}

// argumentExample says what to write for a required argument; "" if its name does.
func argumentExample(block, name string) string {
	write := map[string]string{
		"playbook language":  "language = 1, the version of the playbook language",
		"inventory language": "language = 1, the version of the playbook language",
		"variable type":      "for example type = string",
		"retry attempts":     "for example attempts = 30",
		"retry interval":     "for example interval = \"5s\"",
		"extends version":    "version = \"~> 1.0\", the versions of the base that this playbook works with",
		"condition":          "condition = ..., an expression that must be true",
		"error_message":      "error_message = \"...\", which is shown if the condition is false",
	}
	if w := cmp.Or(write[block+" "+name], write[name]); w != "" {
		return " Write " + w + "."
	}
	return ""
}

func hasAttribute(b *hclsyntax.Body, name string) bool { _, ok := b.Attributes[name]; return ok }

// stringArgument returns the value and range of an argument that must be a literal
// string; "" if it is not written.
func (b *block) stringArgument(name string) (string, hcl.Range) {
	e, ok := b.attrs[name]
	if !ok {
		return "", hcl.Range{}
	}
	v, ok := b.literalValue(e, cty.String, "a string in quotes")
	if !ok {
		return "", e.Range()
	}
	return v.AsString(), e.Range()
}

// boolArgument returns the value of an argument that must be a literal true or false;
// false if it is not written.
func (b *block) boolArgument(name string) bool {
	e, ok := b.attrs[name]
	if !ok {
		return false
	}
	v, ok := b.literalValue(e, cty.Bool, "true or false")
	return ok && v.True()
}

// literalValue returns the value of an expression that must not refer to anything.
func (b *block) literalValue(e *Expr, want cty.Type, form string) (cty.Value, bool) {
	v, found := e.Value(nil)
	if found.HasErrors() || !v.IsWhollyKnown() || v.IsNull() || v.Type() != want {
		why := "it is read before any name has a value, so it cannot use references"
		if !found.HasErrors() {
			why = fmt.Sprintf("this is %s", withArticle(v.Type().FriendlyName()))
			if v.IsNull() {
				why = "this is null"
			}
		}
		b.d.add(diag.New(diag.NotLiteral, "Literal required", e.Range(), e.Place, "%s must be %s: %s.", e.Name, form, why))
		return cty.NilVal, false
	}
	return v, true
}

// withArticle puts "a" or "an" before a word.
func withArticle(word string) string {
	if strings.ContainsAny(word[:1], "aeiou") {
		return "an " + word
	}
	return "a " + word
}

var nameForm = lazyregexp.New(`^[a-z][a-z0-9_]*$`)

// requireLabels returns a block's labels. There must be one for each name in what;
// if not, it reports that, and ok is false.
func (b *block) requireLabels(what ...string) ([]string, bool) {
	if len(b.Labels) == len(what) {
		return b.Labels, true
	}
	var form strings.Builder
	form.WriteString(b.Type)
	for _, w := range what {
		form.WriteString(fmt.Sprintf(" %q", w))
	}
	b.d.add(diag.New(diag.BlockLabels, "Wrong labels", headerRange(b.Block), b.place, "Write %s { … }.", form.String()))
	return nil, false
}

// checkName reports a name that has anything but lower-case letters, digits and
// underscores.
func (b *block) checkName(what, name string, at hcl.Range) bool {
	if nameForm.MatchString(name) {
		return true
	}
	advice := "A name starts with a lower-case letter, followed by lower-case letters, digits and underscores"
	if better := suggestName(name); better != "" {
		advice += fmt.Sprintf(", for example %q", better)
	}
	b.d.add(diag.New(diag.BadName, fmt.Sprintf("Invalid %s name", what), at, b.place, "%q is not a valid name. %s.", name, advice))
	return false
}

// suggestName returns a similar name that is valid, or "".
func suggestName(name string) string {
	s := strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9', r == '_':
			return r
		case r >= 'A' && r <= 'Z':
			return r + 'a' - 'A'
		case r == '-', r == ' ', r == '.':
			return '_'
		}
		return r
	}, name)
	if !nameForm.MatchString(s) {
		return ""
	}
	return s
}
