package cli

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/spf13/cobra"
	"github.com/zclconf/go-cty/cty"
	"mvdan.cc/sh/v3/shell"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/advice"
)

// unknown stands for what the sources compute.
const unknown = "X"

func newRoot() *cobra.Command {
	return rootCommand(console.New(nil, nil, io.Discard, io.Discard, nil))
}

// TestAdvice parses every command that the sources advise, and finds those that package advice has
// not written.
func TestAdvice(t *testing.T) {
	sources, r := os.DirFS("../../.."), newAdviceReader()
	err := fs.WalkDir(sources, ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && name != "." && name != "cmd" && (e.Name() == "testdata" || !shippedFolder.MatchString(name)):
			return fs.SkipDir
		case e.IsDir(), strings.HasSuffix(name, "_test.go"), path.Dir(name) == "engine/advice":
			return nil
		}
		text, err := fs.ReadFile(sources, name)
		r.read(name, text)
		return err
	})
	if err != nil || r.commands < 100 {
		t.Errorf("found %d commands: %v", r.commands, err)
	}
	for _, problem := range r.problems {
		t.Error(problem)
	}
	t.Logf("%d commands", r.commands)
	for _, cmd := range newRoot().Commands() {
		if cmd.Name() == "init" { // it takes these flags only with --update
			continue
		}
		if cmd.Flag("inventory") != nil && cmd.Flag("cluster") != nil && !advice.Selects(cmd.Name()) && cmd.Name() != "purge" { // it takes them only with a run
			t.Errorf("advice.Selects lacks %s", cmd.Name())
		}
	}
}

var shippedFolder = regexp.MustCompile(`^(cmd/etcdplay|cmd/internal/(fleet|hosts|rehearsal|render)|engine|hcl|tasks|playbooks$)`)

func TestAdviceFindsMistakes(t *testing.T) {
	for source, want := range map[string]string{
		`advice.Run("defrog")`: "no playbook defrog",
		`advice.Run("restore-v3", "snapshot="+x, "skip_hash_check=true")`: "no variable skip_hash_check",
		`advice.Run("scale")`:                         "needs --var new",
		`j.newRemedy(cost, "defrag", "host="+x)`:      "no variable host",
		`advice.Inline("resume", x, "--force")`:       "unknown flag",
		`advice.Command("abort")`:                     "needs the ID",
		`advice.Command("fleet", "stat")`:             "no such command",
		`advice.Command("run", "defrag")`:             "would get no --cluster",
		`command("etcdplay", "check")`:                "package advice",
		`"try etcdplay run defrag"`:                   "package advice",
		`"try etcdplay resume " + x`:                  "package advice",
		`f("see etcdplay status %s", x)`:              "package advice",
		`"give --var no_such=true"`:                   "no variable no_such",
		`a = "try etcdplay run defrag"`:               "backquotes",
		"a = \"`etcdplay run scale --var old=${x}`\"": "no variable old",
		`a = "give --var snapshot=latest"`:            "no variable snapshot",
	} {
		r := newAdviceReader()
		if strings.HasPrefix(source, "a = ") {
			r.read("playbooks/defrag.hcl", []byte(source))
		} else {
			r.read("tasks/x.go", []byte("package x\nvar _ = "+source))
		}
		if got := strings.Join(r.problems, "\n"); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

// adviceReader finds the commands in Go files and playbooks.
type adviceReader struct {
	mention   *regexp.Regexp  // of a command, with the text after it
	variables map[string]bool // of all shipped playbooks
	commands  int
	problems  []string
}

func newAdviceReader() *adviceReader {
	var names []string
	for _, cmd := range newRoot().Commands() {
		names = append(names, cmd.Name())
	}
	r := &adviceReader{mention: regexp.MustCompile("(`?)\\betcdplay (" + strings.Join(names, "|") + `)\b((?: [^ ]*)?)`), variables: map[string]bool{}}
	shipped, _ := fs.Glob(os.DirFS("../../../playbooks"), "*.hcl") // the pattern is valid
	for _, file := range shipped {
		for name := range programtest.Variables(strings.TrimSuffix(file, ".hcl")) {
			r.variables[name] = true
		}
	}
	return r
}

func (r *adviceReader) read(file string, text []byte) {
	switch path.Ext(file) {
	case ".go":
		r.readGo(file, text)
	case ".hcl":
		r.readPlaybook(file, text)
	}
}

func (r *adviceReader) report(place string, err error) {
	if err != nil {
		r.problems = append(r.problems, place+": "+err.Error())
	}
}

// parse reads the words with the real commands, also with the flags of a selection. isWhole is false if
// the sources compute further words.
func (r *adviceReader) parse(words []string, isWhole bool) error {
	if len(words) == 0 || words[0] == unknown {
		return nil // a function that passes its words on
	}
	r.commands++
	if advice.Selects(words[0]) {
		words = slices.Concat(words, advice.Select("inventory.hcl", "demo"))
	}
	cmd, rest, err := newRoot().Find(words)
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	switch args := cmd.Flags().Args(); {
	case err != nil:
	case cmd.HasSubCommands() && len(args) > 0 && args[0] != unknown:
		err = errors.New("there is no such command")
	case isWhole:
		err = cmd.ValidateArgs(args)
	default:
		words = append(words, "--var", unknown)
	}
	if err = errors.Join(err, programtest.CheckPlaybook(words)); err != nil {
		return fmt.Errorf("%s: %w", advice.Command(words...), err)
	}
	return nil
}

func (r *adviceReader) parseLine(line string) error {
	words, err := shell.Fields(line, nil)
	if err != nil {
		return err
	}
	return r.parse(words, true)
}

var (
	inBackquotes = regexp.MustCompile("`etcdplay ([^`]*)`")
	inExample    = regexp.MustCompile(`(?m)^ *(?:sudo )?etcdplay ([^>\n]*)`)
	variableFlag = regexp.MustCompile(`--var ([a-z_]+)=`)
)

// checkVariables checks the flags --var in a text that has no whole command.
func (r *adviceReader) checkVariables(place, text string, variables map[string]bool) {
	for _, found := range variableFlag.FindAllStringSubmatch(text, -1) {
		if _, exists := variables[found[1]]; !exists {
			r.report(place, fmt.Errorf("there is no variable %s", found[1]))
		}
	}
}

func (r *adviceReader) readGo(file string, text []byte) {
	files := token.NewFileSet()
	tree, err := parser.ParseFile(files, file, text, parser.SkipObjectResolution)
	if r.report(file, err); err != nil {
		return
	}
	ast.Inspect(tree, func(n ast.Node) bool {
		place := func() string { return files.Position(n.Pos()).String() }
		switch n := n.(type) {
		case *ast.Field: // its tag is help
			return false
		case *ast.KeyValueExpr:
			key := fmt.Sprint(n.Key)
			for _, found := range inExample.FindAllStringSubmatch(goText(n.Value), -1) {
				if key == "Example" {
					r.report(place(), r.parseLine(found[1]))
				}
			}
			return !slices.Contains([]string{"Example", "Long", "Short", "Doc", "doc"}, key)
		case *ast.CallExpr:
			r.report(place(), r.readCall(file, n))
		case *ast.BasicLit:
			r.report(place(), r.findHandwritten(file, goText(n)))
			r.checkVariables(place(), goText(n), r.variables)
		}
		return true
	})
}

// goText returns the value of a string, with unknown for what is computed.
func goText(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // a number is no text
		return text
	case *ast.BinaryExpr:
		return goText(e.X) + goText(e.Y)
	}
	return unknown
}

// readCall parses the command of a call of package advice, or of a function that passes its words on.
func (r *adviceReader) readCall(file string, call *ast.CallExpr) error {
	var words []string
	for _, arg := range call.Args {
		words = append(words, goText(arg))
	}
	function, ok := call.Fun.(*ast.SelectorExpr)
	if len(words) > 0 && words[0] == "etcdplay" && (fmt.Sprint(call.Fun) == "command" || ok && function.Sel.Name == "Shell") {
		return errors.New("write this with Command of package advice")
	}
	if !ok || len(words) == 0 {
		return nil
	}
	runOf := func(words []string) []string {
		run := []string{"run", words[0]}
		for _, v := range words[1:] {
			run = append(run, "--var", v)
		}
		return run
	}
	switch name, owner := function.Sel.Name, fmt.Sprint(function.X); {
	case owner == "advice" && name == "Run", name == "upkeep":
		words = runOf(words)
	case name == "newRemedy":
		words = runOf(words[1:])
	case name == "commandLine" && strings.Contains(file, "fleetcmd"):
		words = append([]string{"fleet"}, words...)
	case owner == "advice" && name == "Command" && advice.Selects(words[0]) && !strings.HasPrefix(file, "cmd/"):
		return errors.New("this command would get no --cluster; use advice.Inline or advice.Run")
	case owner == "exec", !slices.Contains([]string{"Command", "Inline", "etcdplay"}, name):
		return nil
	}
	return r.parse(words, !call.Ellipsis.IsValid())
}

// notAdvice are texts that look like a command.
var notAdvice = regexp.MustCompile(`^etcdplay plan $|^printf 'etcdplay plan |etcdplay run \S+ on cluster |^the same etcdplay run again$`)

// findHandwritten returns an error for a command in a string. A string may only name one: without a
// computed argument, and if it takes an inventory, without any.
func (r *adviceReader) findHandwritten(file, text string) error {
	for _, found := range r.mention.FindAllStringSubmatch(text, -1) {
		next := strings.TrimRight(strings.TrimSpace(found[3]), ".,:;)`")
		isComputed := strings.HasPrefix(next, "%") || found[3] == " "
		hasArgument := strings.Contains(next, "--") || strings.Contains(next, "://") || programtest.Variables(next) != nil
		isBelowConsole := strings.HasPrefix(file, "engine/") || strings.HasPrefix(file, "tasks/")
		if (isComputed || advice.Selects(found[2]) && (hasArgument || found[1] != "" || isBelowConsole)) && !notAdvice.MatchString(text) {
			return fmt.Errorf("write %q with package advice, see docs/developers/architecture.md", found[0])
		}
	}
	return nil
}

func (r *adviceReader) readPlaybook(file string, text []byte) {
	tree, found := hclsyntax.ParseConfig(text, file, hcl.InitialPos)
	if found.HasErrors() {
		r.report(file, found)
		return
	}
	variables := programtest.Variables(strings.TrimSuffix(path.Base(file), ".hcl"))
	var description hcl.Range                                                                    // which is help
	_ = hclsyntax.VisitAll(tree.Body.(*hclsyntax.Body), func(n hclsyntax.Node) hcl.Diagnostics { // it has none to return
		if a, ok := n.(*hclsyntax.Attribute); ok && a.Name == "description" {
			description = a.Range()
		}
		template, ok := n.(*hclsyntax.TemplateExpr)
		if !ok {
			return nil
		}
		place, text := n.Range().String(), ""
		for _, part := range template.Parts {
			if literal, ok := part.(*hclsyntax.LiteralValueExpr); ok && literal.Val.Type() == cty.String {
				text += literal.Val.AsString()
			} else {
				text += unknown
			}
		}
		for _, found := range inBackquotes.FindAllStringSubmatch(text, -1) {
			r.report(place, r.parseLine(found[1]))
		}
		if text = inBackquotes.ReplaceAllString(text, ""); description.Overlaps(n.Range()) {
			return nil
		}
		for _, found := range r.mention.FindAllStringSubmatch(text, -1) {
			if advice.Selects(found[2]) {
				r.report(place, fmt.Errorf("write %q in backquotes, and whole in one string", found[0]))
			}
		}
		r.checkVariables(place, text, variables)
		return nil
	})
}
