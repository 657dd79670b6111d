package eval

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// MaxTemplate is the maximum size of a template file, in bytes.
const MaxTemplate = input.MaxSource

// Templates reads the template files of a playbook and of all playbooks that it
// calls. It reads each file once, so that every use sees the same text and the
// text has one digest. Several goroutines can use it at the same time.
type Templates struct {
	read func(dir, name string) ([]byte, error)

	mu     sync.Mutex
	loaded map[string]loadedTemplate // by path
	texts  map[string]string         // of the function file, by path
}

type loadedTemplate struct {
	template *Template
	err      error
}

// Template is a parsed template file. All functions that it calls exist.
type Template struct {
	Path   string // as written in the call of templatefile
	Digest string // "sha256:" and the sum of its bytes, in hex

	expr      hclsyntax.Expression
	uses      []templateName
	functions map[string]function.Function
}

// templateName is a name that a template uses, and the line of its first use.
type templateName struct {
	name string
	line int
}

// NewTemplates returns an empty set of templates. read returns the contents of
// the file with a relative, slash-separated name below dir, cut off after
// MaxTemplate+1 bytes. If read is nil, ReadBelow is used.
func NewTemplates(read func(dir, name string) ([]byte, error)) *Templates {
	if read == nil {
		read = ReadBelow
	}
	return &Templates{read: read, loaded: map[string]loadedTemplate{}, texts: map[string]string{}}
}

// ReadBelow reads a file in dir or below it. Neither dots nor symbolic links
// can lead out of dir, and only regular files are read. A file above
// MaxTemplate bytes is an error.
func ReadBelow(dir, name string) ([]byte, error) {
	root, err := os.OpenRoot(cmp.Or(dir, "."))
	if err != nil {
		return nil, err
	}
	defer root.Close() // read only: nothing can be lost
	info, err := root.Stat(filepath.FromSlash(name))
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: name, Err: errors.New("not a regular file")}
	}
	f, err := root.Open(filepath.FromSlash(name))
	if err != nil {
		return nil, err
	}
	defer f.Close() // read only: nothing can be lost
	return input.ReadFrom(input.Source, name, f)
}

// Digests returns the digest of every template loaded so far. The keys are the
// directory of the file with the call and the path as written, joined.
func (t *Templates) Digests() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := map[string]string{}
	for p, l := range t.loaded {
		if l.template != nil {
			out[p] = l.template.Digest
		}
	}
	for p, text := range t.texts {
		out[p] = digestOf([]byte(text))
	}
	return out
}

// Load reads and checks the template with the path name, as written in a file
// in dir. Later calls for the same file return the same result or error. The
// error is a phrase for the author that names the file and the line.
func (t *Templates) Load(dir, name string) (*Template, error) {
	key := path.Join(filepath.ToSlash(dir), name)
	t.mu.Lock()
	defer t.mu.Unlock()
	if l, ok := t.loaded[key]; ok {
		return l.template, l.err
	}
	var tmpl *Template
	src, err := t.readChecked("template", dir, name)
	if err == nil {
		tmpl, err = parseTemplate(name, src)
	}
	t.loaded[key] = loadedTemplate{tmpl, err}
	return tmpl, err
}

// Text is Load for a file that is taken as it is.
func (t *Templates) Text(dir, name string) (string, error) {
	key := path.Join(filepath.ToSlash(dir), name)
	t.mu.Lock()
	defer t.mu.Unlock()
	if text, ok := t.texts[key]; ok {
		return text, nil
	}
	src, err := t.readChecked("file", dir, name)
	if err != nil {
		return "", err
	}
	if !utf8.Valid(src) {
		return "", inputErrorf("the file %s is not UTF-8 text; copy it with a task of type upload", quote(name))
	}
	t.texts[key] = string(src)
	return string(src), nil
}

// readChecked reads a file. what names its kind in errors.
func (t *Templates) readChecked(what, dir, name string) ([]byte, error) {
	if name == "" || path.IsAbs(name) || path.Clean(name) != name || name == ".." || strings.HasPrefix(name, "../") {
		return nil, inputErrorf("%s is not a valid %s path: write a relative path that stays in the directory of this file", quote(name), what)
	}
	src, err := t.read(dir, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, inputErrorf("%s %s not found; the path is relative to the directory of this file", what, quote(name))
	case errors.Is(err, input.ErrTooLarge), len(src) > MaxTemplate:
		return nil, inputErrorf("the %s %s is larger than %d MiB; copy large files with a task of type upload", what, quote(name), MaxTemplate>>20)
	case err != nil:
		return nil, inputErrorf("cannot read the %s %s: %s", what, quote(name), errorWithoutPath(err))
	}
	return src, nil
}

func digestOf(src []byte) string {
	sum := sha256.Sum256(src)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// errorWithoutPath returns the text of err without the path, which the caller
// names.
func errorWithoutPath(err error) string {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err.Error()
	}
	return err.Error()
}

func parseTemplate(name string, src []byte) (*Template, error) {
	expr, found := syntax.ParseTemplate(name, src)
	if found.HasErrors() {
		return nil, templateParseError(name, found)
	}
	t := &Template{Path: name, Digest: digestOf(src), expr: expr, functions: Table(nil, "")}
	if err := t.checkFunctions(); err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, v := range scope.Variables(expr) {
		if root := v.RootName(); !seen[root] {
			seen[root] = true
			t.uses = append(t.uses, templateName{root, v.SourceRange().Start.Line})
		}
	}
	return t, nil
}

// templateParseError returns the first error in found, with the file and the
// line.
func templateParseError(name string, found engine.Diagnostics) error {
	for _, d := range found {
		if d.Severity != engine.Error {
			continue
		}
		if d.Subject == nil {
			return inputError(strings.TrimSuffix(d.Detail, "."))
		}
		return inputErrorf("%s line %d: %s; %s", name, d.Subject.Start.Line, d.Summary, strings.TrimSuffix(d.Detail, "."))
	}
	return nil
}

// templateEvalError returns the first error in diags, with the file and the
// line.
func templateEvalError(name string, diags hcl.Diagnostics) error {
	for _, d := range diags {
		if d.Severity != hcl.DiagError {
			continue
		}
		line := 1
		if d.Subject != nil {
			line = d.Subject.Start.Line
		}
		return inputErrorf("%s line %d: %s; %s", name, line, d.Summary, strings.TrimSuffix(d.Detail, "."))
	}
	return nil
}

func (t *Template) checkFunctions() error {
	var err error
	scope.Visit(t.expr, func(n hclsyntax.Node) {
		call, ok := n.(*hclsyntax.FunctionCallExpr)
		if !ok || err != nil {
			return
		}
		line := call.NameRange.Start.Line
		if call.Name == "templatefile" || call.Name == "file" {
			err = inputErrorf("%s line %d: a template cannot use %s", t.Path, line, call.Name)
		} else if _, known := t.functions[call.Name]; !known {
			err = inputErrorf("%s line %d: unknown function %s.%s", t.Path, line, quote(call.Name), diag.DidYouMean(call.Name, slices.Collect(maps.Keys(t.functions))))
		}
	})
	return err
}

// Missing returns an error if the template uses a name that is not in given.
// The error names the first one and its line.
func (t *Template) Missing(given []string) error {
	for _, u := range t.uses {
		if slices.Contains(given, u.name) {
			continue
		}
		if len(given) == 0 {
			return inputErrorf("%s line %d uses %s, but the template gets no values", t.Path, u.line, u.name)
		}
		return inputErrorf("%s line %d uses %s, which is not among the values for the template (%s)",
			t.Path, u.line, u.name, strings.Join(slices.Sorted(slices.Values(given)), ", "))
	}
	return nil
}

// Render returns the text of the template with the values inserted. If a value
// is unknown, so is the text, refined by the part of it that is known from its
// beginning.
func (t *Template) Render(values map[string]cty.Value) (cty.Value, error) {
	if err := t.Missing(slices.Collect(maps.Keys(values))); err != nil {
		return cty.NilVal, err
	}
	v, diags := Evaluate(t.expr, &hcl.EvalContext{Variables: values, Functions: t.functions})
	if diags.HasErrors() {
		return cty.NilVal, templateEvalError(t.Path, diags)
	}
	if isNull(v) {
		return cty.NilVal, inputErrorf("%s yields null instead of text", t.Path)
	}
	out, err := convert.Convert(v, cty.String)
	if err != nil {
		return cty.NilVal, inputErrorf("%s yields %s instead of text", t.Path, TypeName(v.Type()))
	}
	return out, checkResult(out)
}

func fileFunctions(files *Templates, dir string) []Function {
	return []Function{{
		Name: "templatefile", Group: "files", Signature: "templatefile(path string, values object) string",
		Doc:     "The text of the template file with the values inserted. The path is relative to the file that calls templatefile. The template must be in the directory of that file or below it, and the path must not depend on results of tasks. The template can use only the given values.",
		Example: `templatefile("templates/etcd-member.conf.tmpl", { name = "node4" })`,
		Impl:    bounded(templateFile(files, dir), nil),
	}, {
		Name: "file", Group: "files", Signature: "file(path string) string",
		Doc:     "The text of a file, such as a script, as it is. The path is like that of templatefile. The file belongs to the playbook: an approval covers it, and a run keeps a copy. So it must not contain secrets.",
		Example: `file("scripts/cmdb.sh")`,
		Impl:    bounded(textFile(files, dir), nil),
	}}
}

func textFile(files *Templates, dir string) function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		if files == nil {
			return cty.NilVal, errors.New("file cannot be used here")
		}
		text, err := files.Text(dir, args[0].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgError(0, err)
		}
		return cty.StringVal(input.Protect(text)), nil
	}, param("path", cty.String))
}

func templateFile(files *Templates, dir string) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{param("path", cty.String), anyParam("vars")},
		Type: func(args []cty.Value) (cty.Type, error) {
			if ty := args[1].Type(); !ty.IsObjectType() && !ty.IsMapType() && ty != cty.DynamicPseudoType {
				return cty.NilType, function.NewArgErrorf(1, "an object is needed, and this is %s", TypeName(ty))
			}
			return cty.String, nil
		},
		RefineResult: notNull,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if files == nil {
				return cty.NilVal, errors.New("templatefile cannot be used here")
			}
			tmpl, err := files.Load(dir, args[0].AsString())
			if err != nil {
				return cty.NilVal, function.NewArgError(0, err)
			}
			vars := args[1]
			if !vars.IsKnown() {
				return renderUnknown(tmpl, vars.Type())
			}
			values := map[string]cty.Value{}
			maps.Copy(values, vars.AsValueMap())
			out, err := tmpl.Render(values)
			if err != nil {
				return cty.NilVal, function.NewArgError(1, err)
			}
			return out, nil
		},
	})
}

// renderUnknown returns an unknown text for values that are not known yet. If
// their type is known, it still reports missing names.
func renderUnknown(tmpl *Template, ty cty.Type) (cty.Value, error) {
	if ty.IsObjectType() {
		if err := tmpl.Missing(attributeNames(ty)); err != nil {
			return cty.NilVal, function.NewArgError(1, err)
		}
	}
	return cty.UnknownVal(cty.String), nil
}
