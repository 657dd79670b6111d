package inventory

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// quoted returns text from the file in quotes, safe to show.
func quoted(s string) string { return strconv.Quote(s) }

// block is a block with the values of its valid arguments.
type block struct {
	*hclsyntax.Block
	place  diag.Place
	values map[string]cty.Value // no entry if missing, null or invalid
	ranges map[string]hcl.Range // of the expressions, including invalid ones
}

func (b *block) headerRange() hcl.Range { return headerRangeOf(b.Block) }

func headerRangeOf(b *hclsyntax.Block) hcl.Range {
	r := b.TypeRange
	if n := len(b.LabelRanges); n > 0 {
		r = hcl.RangeBetween(r, b.LabelRanges[n-1])
	}
	return r
}

func placeOf(b *hclsyntax.Block) diag.Place {
	var in strings.Builder
	in.WriteString(b.Type)
	for _, l := range b.Labels {
		in.WriteString(fmt.Sprintf(" %q", l))
	}
	return diag.Place{In: in.String()}
}

// stringOr returns a string argument, or def if the argument is missing or
// invalid.
func (b *block) stringOr(name, def string) string {
	if v, ok := b.values[name]; ok {
		return v.AsString()
	}
	return def
}

// setDuration sets d to the value of an argument, unless it is missing.
func (b *block) setDuration(name string, d *time.Duration) {
	if text := b.stringOr(name, ""); text != "" {
		if written, err := eval.ParseDuration(text); err == nil { // readArgument has reported an error
			*d = written
		}
	}
}

// stringList returns an argument that is a list of strings, or nil if it is
// missing.
func (b *block) stringList(name string) []string {
	v, ok := b.values[name]
	if !ok {
		return nil
	}
	list := []string{}
	for _, e := range v.Elements() {
		list = append(list, e.AsString())
	}
	return list
}

// intOr returns an argument that is a whole number, or def if it is missing or
// invalid.
func (b *block) intOr(name string, def int) int {
	v, ok := b.values[name]
	if !ok {
		return def
	}
	n, _ := v.AsBigFloat().Int64()
	return int(n)
}

// elementRange returns the range of the i-th element of a list argument.
func (b *block) elementRange(name string, i int) hcl.Range {
	if a, ok := b.Body.Attributes[name]; ok {
		if t, ok := a.Expr.(*hclsyntax.TupleConsExpr); ok && i < len(t.Exprs) {
			return t.Exprs[i].Range()
		}
		return a.Expr.Range()
	}
	return b.headerRange()
}

// field describes an argument that a block can have.
type field struct {
	name     string
	ty       cty.Type
	required bool
	kind     engine.Kind
	enum     []string
	check    func(s string) string // called for every string in the value; returns what is wrong, or ""
	secret   string                // what is wrong, if the value may be a secret, which findings then do not show; else ""
	def      string                // the default, in words
	doc      string
}

// readBlock evaluates the arguments of b. It reports arguments that are not in
// fields, and nested blocks whose types are not in inner.
func (r *reader) readBlock(b *hclsyntax.Block, place diag.Place, fields []field, inner ...string) *block {
	o := &block{Block: b, place: place, values: map[string]cty.Value{}, ranges: map[string]hcl.Range{}}
	names := lists.Map(fields, func(f field) string { return f.name })
	for _, a := range sortedAttributes(b.Body) {
		i := slices.Index(names, a.Name)
		if i < 0 {
			if advice := secretAdvice(b.Type, a.Name); advice != "" {
				r.addHidden(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, place, "An inventory must not contain secrets. %s", advice)
				continue
			}
			r.add(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, place, "%s", unsupportedArgument(b.Type, a.Name, names))
			continue
		}
		o.ranges[a.Name] = a.Expr.Range()
		if v, ok := r.readArgument(a.Expr, a.Name, fields[i], place); ok {
			o.values[a.Name] = v
		}
	}
	for _, f := range fields {
		if _, written := b.Body.Attributes[f.name]; f.required && !written {
			r.add(diag.MissingArgument, "Missing required argument", headerRangeOf(b), place, "%s requires the argument %q.", b.Type, f.name)
		}
	}
	seen := map[string]bool{}
	for _, in := range b.Body.Blocks {
		switch {
		case !slices.Contains(inner, in.Type):
			r.add(diag.UnsupportedBlock, "Unsupported block", in.TypeRange, place, "%s", unsupportedBlock(b.Type, in.Type, names, inner))
		case seen[in.Type]:
			r.add(diag.DuplicateBlock, "Block given twice", headerRangeOf(in), place, "%s can have only one %s block. Keep one of the two.", b.Type, in.Type)
		}
		seen[in.Type] = true
	}
	return o
}

// secretAdvice returns what to write instead of an argument that would contain a secret; "" for
// any other.
func secretAdvice(block, name string) string {
	if block == "backup" || block == "s3" {
		switch strings.TrimPrefix(name, "aws_") {
		case "access_key", "access_key_id", "secret_key", "secret_access_key", "secret", "session_token", "token", "password":
			return "Access keys are in the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in a file that credentials_file names."
		case "passphrase", "identity", "identities":
			return "Backups are encrypted for the public keys in recipients. Write identity_files = [\"PATH\"] for the private keys."
		}
	}
	return map[string]string{
		"password":        "Write password_env = \"NAME\" or password_file = \"PATH\" in an auth block.",
		"become_password": "Write become_password_env = \"NAME\".",
		"passphrase":      "Load the key into an SSH agent.",
		"private_key":     "Write identity_files = [\"PATH\"].",
	}[name]
}

func unsupportedArgument(block, name string, names []string) string {
	if len(names) == 0 {
		return block + " takes no arguments."
	}
	return fmt.Sprintf("%s has no argument %q.%s", block, name, diag.DidYouMean(name, names))
}

func unsupportedBlock(outer, name string, arguments, blocks []string) string {
	if slices.Contains(arguments, name) {
		return fmt.Sprintf("%s is an argument of %s, not a block. Write %s = ...", name, outer, name)
	}
	return fmt.Sprintf("%s has no block %q.%s", outer, name, diag.DidYouMean(name, blocks))
}

// sortedAttributes lists the arguments of a body in the order of the file.
func sortedAttributes(body *hclsyntax.Body) []*hclsyntax.Attribute {
	return slices.SortedFunc(maps.Values(body.Attributes), func(a, b *hclsyntax.Attribute) int {
		return a.NameRange.Start.Byte - b.NameRange.Start.Byte
	})
}

// readArgument evaluates one argument and checks it against its field. It
// returns false if the value is invalid or null; null counts as missing.
func (r *reader) readArgument(expr hclsyntax.Expression, name string, f field, place diag.Place) (cty.Value, bool) {
	v, ok := r.evaluate(expr, place)
	if !ok {
		return cty.NilVal, false
	}
	if eval.IsSensitive(v) {
		r.add(diag.SecretShown, "Secret in an inventory", expr.Range(), place,
			"An inventory must not contain sensitive values, since it is shown and stored with every run.")
		return cty.NilVal, false
	}
	v, err := eval.Strict(v, f.ty, nil)
	if err != nil {
		r.addProblem(f, expr.Range(), place, err.Error())
		return cty.NilVal, false
	}
	if v.IsNull() {
		if f.required {
			r.add(diag.NullValue, "Null value", expr.Range(), place, "Argument %q must not be null.", name)
		}
		return cty.NilVal, false
	}
	good := true
	for _, part := range splitElements(expr, v) {
		if problem := f.findProblem(part.value); problem != "" {
			r.addProblem(f, part.at, place, problem)
			good = false
		}
	}
	return v, good
}

// addProblem reports that the value of an argument is not suitable.
func (r *reader) addProblem(f field, at hcl.Range, place diag.Place, problem string) {
	if f.secret != "" {
		r.addHidden(diag.UnsuitableValue, "Unsuitable value", at, place, "Argument %q: %s", f.name, f.secret)
		return
	}
	r.add(diag.UnsuitableValue, "Unsuitable value", at, place, "Argument %q: %s", f.name, problem)
}

func (f field) findProblem(v cty.Value) string {
	switch {
	case v.IsNull():
		return "it contains null. Remove the null."
	case v.Type() == cty.Number:
		if n := v.AsBigFloat(); !n.IsInt() {
			return diag.Value(v, "") + " is not a whole number."
		}
	case v.Type() == cty.String:
		s := v.AsString()
		if err := eval.CheckKind(f.kind, f.enum, s); err != nil {
			return err.Error()
		}
		if f.check != nil {
			return f.check(s)
		}
	}
	return ""
}

// element is a value, or one element of a list or map, with its range.
type element struct {
	value cty.Value
	at    hcl.Range
}

// splitElements returns the elements of a list or map, and v itself if it is
// neither. If expr is a list written in place, each element has its own range.
func splitElements(expr hclsyntax.Expression, v cty.Value) []element {
	if v.Type().IsPrimitiveType() {
		return []element{{v, expr.Range()}}
	}
	var parts []element
	for _, e := range v.Elements() {
		parts = append(parts, element{e, expr.Range()})
	}
	if t, ok := expr.(*hclsyntax.TupleConsExpr); ok && len(t.Exprs) == len(parts) {
		for i := range parts {
			parts[i].at = t.Exprs[i].Range()
		}
	}
	return parts
}

// localPath returns a path argument as an absolute path. Relative paths begin
// at the directory of the inventory.
func (r *reader) localPath(b *block, name string) string {
	return resolvePath(r.dir, b.stringOr(name, ""))
}

// localPaths is localPath for a list of paths.
func (r *reader) localPaths(b *block, name string) []string {
	return lists.Map(b.stringList(name), func(p string) string { return resolvePath(r.dir, p) })
}

// checkLocalPath checks a path on the machine that runs etcdplay.
func checkLocalPath(s string) string {
	switch {
	case strings.TrimSpace(s) == "":
		return "the path is empty."
	case strings.TrimSpace(s) != s:
		return fmt.Sprintf("%q begins or ends with a space. Remove it.", s)
	case strings.ContainsFunc(s, func(c rune) bool { return c < 0x20 || c == 0x7f }):
		return fmt.Sprintf("%q contains a control character, which is not allowed in a path.", s)
	case strings.HasPrefix(s, "~") && !strings.HasPrefix(s, "~/"):
		return fmt.Sprintf("%q begins with the home directory of another user, which is not supported. Write the whole path.", s)
	}
	return ""
}
