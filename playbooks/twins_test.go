package playbooks_test

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// TestTwinsAgree compares the tasks that have the same type and name in several playbooks.
// Sites override tasks by name, so a call of one common playbook cannot replace them.
// testdata/twins.txt lists the intended differences.
func TestTwinsAgree(t *testing.T) {
	twins := map[string]map[string]arguments{} // by task and playbook
	for _, b := range shipped(t) {
		each(b.body, func(task *hclsyntax.Block) {
			if task.Type != "task" {
				return
			}
			name := strings.Join(task.Labels, ".")
			if twins[name] == nil {
				twins[name] = map[string]arguments{}
			}
			twins[name][b.name] = b.argumentsOf(task)
		})
	}
	intended := intendedDifferences(t)
	for _, task := range slices.Sorted(maps.Keys(twins)) {
		for _, d := range differences(task, twins[task]) {
			if !intended[d.line] {
				t.Errorf("twin tasks differ. Make them agree, or add this line and the reason to testdata/twins.txt:\n%s\n%s", d.line, d.values)
			}
			delete(intended, d.line)
		}
	}
	for line := range intended {
		t.Errorf("testdata/twins.txt lists a difference that does not exist:\n%s", line)
	}
}

// TestSourcesOfCertificatesAgree compares the variables for the source of certificates, which playbooks cannot share.
// Those that give hosts their first certificates are equal, and so are those that replace certificates.
func TestSourcesOfCertificatesAgree(t *testing.T) {
	replaces := map[string]bool{"renew-certificates": true, "rotate-ca": true}
	twins := map[string]map[string]arguments{} // by variable and playbook
	for _, b := range shipped(t) {
		variables := map[string]*hclsyntax.Block{}
		for _, block := range b.body.Blocks {
			if block.Type == "variable" {
				variables[block.Labels[0]] = block
			}
		}
		if variables["sign_command"] == nil {
			continue
		}
		for _, name := range []string{"certificates", "sign_command", "ca_file", "ca_key_file", "valid_for"} {
			v := variables[name]
			if v == nil {
				t.Errorf("%s has sign_command, but not %s", b.name, name)
				continue
			}
			if name == "ca_file" && b.name == "rotate-ca" { // the new authority, which is required
				continue
			}
			args, key := b.argumentsOf(v), name
			if name != "certificates" && name != "ca_file" { // each playbook says which files it needs
				args["description"] = b.text(v.Body.Attributes["description"].Expr)
			}
			if replaces[b.name] && name != "sign_command" && name != "ca_key_file" {
				key += " (replacing)"
			}
			if twins[key] == nil {
				twins[key] = map[string]arguments{}
			}
			twins[key][b.name] = args
		}
	}
	if len(twins["sign_command"]) < 2 {
		t.Fatal("no playbooks to compare")
	}
	for name, books := range twins {
		for _, d := range differences(name, books) {
			t.Errorf("a variable differs between playbooks: %s\n%s", d.line, d.values)
		}
	}
}

// arguments are the expressions of a task by name, such as "retry.until".
type arguments map[string]string

type difference struct {
	line   string // "TYPE.NAME ARGUMENT,…: a b | c", where the playbooks a and b agree
	values string
}

// differences returns one difference for all arguments that divide the playbooks in the same way.
func differences(task string, twins map[string]arguments) []difference {
	all := arguments{}
	for _, args := range twins {
		maps.Copy(all, args)
	}
	names, shown := map[string][]string{}, map[string]string{} // by division
	for _, name := range slices.Sorted(maps.Keys(all)) {
		agree := map[string][]string{}
		for _, book := range slices.Sorted(maps.Keys(twins)) {
			agree[twins[book][name]] = append(agree[twins[book][name]], book)
		}
		if len(agree) == 1 {
			continue
		}
		var groups, values []string
		for value, books := range agree {
			groups = append(groups, strings.Join(books, " "))
			values = append(values, fmt.Sprintf("  %s: %s = %s\n", books[0], name, value))
		}
		slices.Sort(groups)
		slices.Sort(values)
		division := strings.Join(groups, " | ")
		names[division] = append(names[division], name)
		shown[division] += strings.Join(values, "")
	}
	var list []difference
	for _, division := range slices.Sorted(maps.Keys(names)) {
		list = append(list, difference{fmt.Sprintf("%s %s: %s", task, strings.Join(names[division], ","), division), shown[division]})
	}
	return list
}

// intendedDifferences reads paragraphs that each have a reason, as a comment, and its differences.
func intendedDifferences(t *testing.T) map[string]bool {
	t.Helper()
	text, err := os.ReadFile("testdata/twins.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := map[string]bool{}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		if !strings.HasPrefix(paragraph, "# ") {
			t.Errorf("testdata/twins.txt has no reason for:\n%s", paragraph)
		}
		for line := range strings.SplitSeq(paragraph, "\n") {
			if !strings.HasPrefix(line, "#") {
				lines[line] = true
			}
		}
	}
	return lines
}

// subject matches what playbooks call the host that they work on.
var subject = regexp.MustCompile(`\b(var\.(new|member|host|survivor)|local\.target)\b`)

// argumentsOf returns what a task does. It leaves out where the task runs and what it says,
// since each playbook has its own hosts and its own words.
func (b book) argumentsOf(task *hclsyntax.Block) arguments {
	args := arguments{}
	var add func(prefix string, body *hclsyntax.Body)
	add = func(prefix string, body *hclsyntax.Body) {
		for name, a := range body.Attributes {
			if !slices.Contains([]string{"description", "error_message", "message", "on", "on_each", "parallel", "endpoints"}, name) {
				args[prefix+name] = strings.TrimSpace(args[prefix+name] + " " + b.meaning(a.Expr))
			}
		}
		for _, inner := range body.Blocks {
			add(inner.Type+".", inner.Body)
		}
	}
	add("", task.Body)
	return args
}

var layout = strings.NewReplacer(", ]", "]", ", )", ")", " ]", "]", " )", ")", "[ ", "[", "( ", "(")

// meaning returns an expression on one line, with the expressions of locals in place of their names.
func (b book) meaning(x hclsyntax.Expression) string {
	if inner, ok := x.(*hclsyntax.ParenthesesExpr); ok {
		x = inner.Expression
	}
	text := subject.ReplaceAllString(b.text(x), "HOST")
	text = reference.ReplaceAllStringFunc(text, func(name string) string {
		for _, block := range b.body.Blocks {
			if a := block.Body.Attributes[strings.TrimPrefix(name, "local.")]; a != nil && block.Type == "locals" {
				return b.meaning(a.Expr)
			}
		}
		return name
	})
	return layout.Replace(strings.Join(strings.Fields(text), " "))
}

var reference = regexp.MustCompile(`\blocal\.\w+`)
