package eval

import (
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/etcdplay/etcdplay/engine/shellword"
)

func stringFunctions() []Function {
	return []Function{
		{
			Name: "chomp", Group: "strings", Signature: "chomp(text string) string",
			Doc:     "The text without line breaks at its end.",
			Example: `chomp("a\n")`, Yields: `"a"`, Impl: bounded(stdlib.ChompFunc, nil),
		},
		{
			Name: "format", Group: "strings", Signature: "format(form string, values...) string",
			Doc:     "Replaces the verbs in form by the values: %s for text, %d for a whole number, %f for a number, %t for a bool, %q for text in quotes, %v for any value. %% is a percent sign. Widths and precisions can be up to 1000.",
			Example: `format("%s has %03d keys", "node4", 7)`, Yields: `"node4 has 007 keys"`, Impl: bounded(stdlib.FormatFunc, whenKnown(checkFormat)),
		},
		{
			Name: "formatlist", Group: "strings", Signature: "formatlist(form string, values...) list(string)",
			Doc:     "Like format, but for lists: one string for each element.",
			Example: `formatlist("https://%s:2379", ["a", "b"])`, Yields: `["https://a:2379", "https://b:2379"]`, Impl: bounded(stdlib.FormatListFunc, whenKnown(checkFormat)),
		},
		{
			Name: "indent", Group: "strings", Signature: "indent(spaces number, text string) string",
			Doc:     "The text with each line except the first indented by this number of spaces.",
			Example: `indent(2, "a\nb")`, Yields: `"a\n  b"`, Impl: bounded(stdlib.IndentFunc, whenKnown(checkIndent)),
		},
		{
			Name: "join", Group: "strings", Signature: "join(separator string, lists list(string)...) string",
			Doc:     "All elements of the lists in one string, with the separator between them.",
			Example: `join(",", ["a", "b"])`, Yields: `"a,b"`, Impl: bounded(stdlib.JoinFunc, whenKnown(checkJoin)),
		},
		{
			Name: "lower", Group: "strings", Signature: "lower(text string) string",
			Doc:     "The text in lower case.",
			Example: `lower("Node4")`, Yields: `"node4"`, Impl: bounded(stdlib.LowerFunc, nil),
		},
		{
			Name: "upper", Group: "strings", Signature: "upper(text string) string",
			Doc:     "The text in capitals.",
			Example: `upper("node4")`, Yields: `"NODE4"`, Impl: bounded(stdlib.UpperFunc, nil),
		},
		{
			Name: "regex", Group: "strings", Signature: "regex(pattern string, text string) string, list or object",
			Doc:     "The first match of the pattern, in RE2 syntax. If the pattern has groups, the result is a list of their matches; with named groups, it is an object. No match is an error: test for it with can.",
			Example: `regex("[0-9]+", "demo-etcd-12")`, Yields: `"12"`, Impl: bounded(stdlib.RegexFunc, nil),
		},
		{
			Name: "regexall", Group: "strings", Signature: "regexall(pattern string, text string) list",
			Doc:     "A list of all matches of the pattern, each as from regex. The list is empty if there is no match.",
			Example: `regexall("[0-9]+", "1 and 2")`, Yields: `["1", "2"]`, Impl: bounded(stdlib.RegexAllFunc, nil),
		},
		{
			Name: "replace", Group: "strings", Signature: "replace(text string, old string, new string) string",
			Doc:     "The text with every occurrence of old replaced by new. old is plain text, not a pattern.",
			Example: `replace("http://a:2380", "http://", "https://")`, Yields: `"https://a:2380"`, Impl: bounded(stdlib.ReplaceFunc, whenKnown(checkReplace)),
		},
		{
			Name: "split", Group: "strings", Signature: "split(separator string, text string) list(string)",
			Doc:     "The parts of the text between the separators.",
			Example: `split(",", "a,b")`, Yields: `["a", "b"]`, Impl: bounded(stdlib.SplitFunc, nil),
		},
		{
			Name: "substr", Group: "strings", Signature: "substr(text string, offset number, length number) string",
			Doc:     "A part of the text: length characters, beginning at offset. Offsets count from 0; negative ones count from the end. A length of -1 takes the rest of the text.",
			Example: `substr("demo-etcd-1", 0, 4)`, Yields: `"demo"`, Impl: bounded(stdlib.SubstrFunc, nil),
		},
		{
			Name: "trimspace", Group: "strings", Signature: "trimspace(text string) string",
			Doc:     "The text without white space at its beginning and end.",
			Example: `trimspace("  a ")`, Yields: `"a"`, Impl: bounded(stdlib.TrimSpaceFunc, nil),
		},
		{
			Name: "trimprefix", Group: "strings", Signature: "trimprefix(text string, prefix string) string",
			Doc:     "The text without the prefix, if it begins with it.",
			Example: `trimprefix("demo-1", "demo-")`, Yields: `"1"`, Impl: bounded(stdlib.TrimPrefixFunc, nil),
		},
		{
			Name: "trimsuffix", Group: "strings", Signature: "trimsuffix(text string, suffix string) string",
			Doc:     "The text without the suffix, if it ends with it.",
			Example: `trimsuffix("etcd.service", ".service")`, Yields: `"etcd"`, Impl: bounded(stdlib.TrimSuffixFunc, nil),
		},
		{
			Name: "startswith", Group: "strings", Signature: "startswith(text string, prefix string) bool",
			Doc:     "Whether the text begins with the prefix.",
			Example: `startswith("https://a", "https:")`, Yields: `true`, Impl: bounded(startsWith(), nil),
		},
		{
			Name: "endswith", Group: "strings", Signature: "endswith(text string, suffix string) bool",
			Doc:     "Whether the text ends with the suffix.",
			Example: `endswith("etcd.service", ".service")`, Yields: `true`, Impl: bounded(textTest("suffix", strings.HasSuffix), nil),
		},
		{
			Name: "strcontains", Group: "strings", Signature: "strcontains(text string, part string) bool",
			Doc:     "Whether the text contains the part.",
			Example: `strcontains("etcd-member.service", "member")`, Yields: `true`, Impl: bounded(textTest("part", strings.Contains), nil),
		},
		{
			Name: "basename", Group: "strings", Signature: "basename(path string) string",
			Doc:     "The last element of a path on a host. A slash at the end of the path is ignored.",
			Example: `basename("/var/backups/etcd.db")`, Yields: `"etcd.db"`, Impl: bounded(pathPart(path.Base), nil),
		},
		{
			Name: "dirname", Group: "strings", Signature: "dirname(path string) string",
			Doc:     "The parent directory of a path on a host. A slash at the end of the path is ignored, and the parent of / is /.",
			Example: `dirname("/var/lib/etcd")`, Yields: `"/var/lib"`, Impl: bounded(pathPart(path.Dir), nil),
		},
		{
			Name: "shellquote", Group: "strings", Signature: "shellquote(word string) string",
			Doc:     "The text in single quotes, so that a POSIX shell reads it as one word, whatever characters it contains.",
			Example: `shellquote("it's")`, Yields: `"'it'\\''s'"`, Impl: bounded(shellQuote(), nil),
		},
	}
}

// startsWith also works for a text that is not wholly known, if its beginning
// is.
func startsWith() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{
			{Name: "text", Type: cty.String, AllowUnknown: true},
			param("prefix", cty.String),
		},
		Type:         function.StaticReturnType(cty.Bool),
		RefineResult: notNull,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			prefix := args[1].AsString()
			if args[0].IsKnown() {
				return cty.BoolVal(strings.HasPrefix(args[0].AsString(), prefix)), nil
			}
			known := args[0].Range().StringPrefix()
			switch {
			case strings.HasPrefix(known, prefix) && args[0].Range().DefinitelyNotNull():
				return cty.True, nil
			case !strings.HasPrefix(prefix, known) && args[0].Range().DefinitelyNotNull():
				return cty.False, nil
			}
			return cty.UnknownVal(cty.Bool), nil
		},
	})
}

// textTest returns a function that tests a text against a second one, whose parameter has this name.
func textTest(name string, test func(text, other string) bool) function.Function {
	return pureFunction(cty.Bool, func(args []cty.Value) (cty.Value, error) {
		return cty.BoolVal(test(args[0].AsString(), args[1].AsString())), nil
	}, param("text", cty.String), param(name, cty.String))
}

func pathPart(part func(string) string) function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		if args[0].AsString() == "" {
			return cty.NilVal, function.NewArgErrorf(0, "the path is empty")
		}
		return cty.StringVal(part(path.Clean(args[0].AsString()))), nil
	}, param("path", cty.String))
}

// shellQuote puts the word in single quotes. No word can contain a NUL.
func shellQuote() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		s := args[0].AsString()
		if strings.ContainsRune(s, 0) {
			return cty.NilVal, function.NewArgErrorf(0, "a NUL character cannot be part of a shell word")
		}
		return cty.StringVal(shellword.Quote(s)), nil
	}, param("word", cty.String))
}

// checkFormat refuses widths and precisions above MaxWidth, which would use up
// memory.
func checkFormat(args []cty.Value) error {
	if args[0].IsNull() {
		return nil
	}
	form := args[0].AsString()
	for i := 0; i < len(form); i++ {
		if form[i] != '%' {
			continue
		}
		n := 0
		for i++; i < len(form) && strings.IndexByte("0123456789.-+# []", form[i]) >= 0; i++ {
			if form[i] < '0' || form[i] > '9' {
				n = 0
				continue
			}
			n = min(n*10+int(form[i]-'0'), MaxWidth+1)
			if n > MaxWidth {
				return function.NewArgErrorf(0, "a width or precision can be at most %d", MaxWidth)
			}
		}
	}
	return nil
}

func checkIndent(args []cty.Value) error {
	if args[0].IsNull() || args[1].IsNull() {
		return nil
	}
	spaces, _ := args[0].AsBigFloat().Int64()
	if spaces < 0 || spaces > MaxWidth {
		return function.NewArgErrorf(0, "the number of spaces must be between 0 and %d", MaxWidth)
	}
	if text := args[1].AsString(); len(text)+int(spaces)*strings.Count(text, "\n") > MaxString {
		return tooLongError()
	}
	return nil
}

func checkJoin(args []cty.Value) error {
	total := 0
	for i, a := range args {
		if a.IsNull() || i == 0 {
			continue
		}
		total += a.LengthInt()
	}
	if args[0].IsNull() || total == 0 {
		return nil
	}
	if len(args[0].AsString()) > MaxString/total {
		return tooLongError()
	}
	return nil
}

func checkReplace(args []cty.Value) error {
	if slices.ContainsFunc(args, cty.Value.IsNull) {
		return nil
	}
	count := strings.Count(args[0].AsString(), args[1].AsString())
	if count > 0 && len(args[2].AsString()) > MaxString/count {
		return tooLongError()
	}
	return nil
}
