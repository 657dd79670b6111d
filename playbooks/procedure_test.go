package playbooks_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// procedures are the playbooks of the CoreOS guide, with the variables that people pass to them.
// An operator must be able to follow each of them without opening a fragment.
var procedures = map[string][]string{
	"restore-v3":           {"snapshot", "at", "salvage", "snapshot_on", "lost", "even_if_healthy", "grow", "go_back"},
	"scale":                {"new", "allow_two", "as_learner", "set_old_data_aside"},
	"replace-member":       {"failed", "replacement", "even_if_healthy", "add_first", "as_learner", "set_old_data_aside"},
	"force-new-cluster-v2": {"survivor", "lost", "rejoin", "backup_dir", "even_if_healthy", "even_if_behind"},
}

// minorChanges are the tasks in fragments that change something, but stop, remove and replace nothing on the usual
// path. The key is the fragment and the task, and the value is the reason.
var minorChanges = map[string]string{
	"join/at-boot enable_at_boot":    "enables the unit",
	"join/before-start unmask":       "unmasks the unit",
	"join/data-dir data_dir":         "creates a directory",
	"join/own-file config":           "does nothing unless a site overrides it",
	"join/own-file variables":        "does nothing unless a site overrides it",
	"join/own-parent own_above_data": "sets the owner of a directory",
	"prepare/hosts prepare_hosts":    "installs only what a host lacks",

	"restore-v3/folders own_above_data":    "sets the owner of a directory",
	"restore-v3/folders linked_data":       "creates a directory",
	"restore-v3/quarantine reconfigure":    "runs only with quarantine",
	"restore-v3/quarantine open":           "runs only with quarantine",
	"restore-v3/quarantine open_variables": "runs only with quarantine",
	"restore-v3/quarantine reopen":         "runs only with quarantine",
}

func TestProceduresHaveTheirVariables(t *testing.T) {
	books := shippedByName(t)
	for name, variables := range procedures {
		declared := books[name].listNames()
		for _, variable := range variables {
			if !slices.Contains(declared, "var."+variable) {
				t.Errorf("%s.hcl: declare the variable %s in this file, because people pass it", name, variable)
			}
		}
	}
}

// TestProceduresHaveTheirSteps leaves out rescues, which are not on the usual path.
func TestProceduresHaveTheirSteps(t *testing.T) {
	books := shippedByName(t)
	mayChange := findChangingTypes()
	var check func(body *hclsyntax.Body, procedure, fragment string)
	check = func(body *hclsyntax.Body, procedure, fragment string) {
		for _, block := range body.Blocks {
			switch block.Type {
			case "phase", "always":
				check(block.Body, procedure, fragment)
			case "include":
				check(books["fragments/"+block.Labels[0]].body, procedure, block.Labels[0])
			case "task":
				isHiddenChange := fragment != "" && mayChange[block.Labels[0]]
				if isHiddenChange && minorChanges[fragment+" "+block.Labels[1]] == "" {
					t.Errorf("%s: move the task %s into %s.hcl, or add it to minorChanges", block.DefRange(), block.Labels[1], procedure)
				}
			}
		}
	}
	for name := range procedures {
		check(books[name].body, name, "")
	}
}

// TestProceduresIntroduceNames holds that the comment above an include names all variables of the fragment, and those
// of its locals and tasks that the main file uses. A fragment without tasks can be included before the first use.
func TestProceduresIntroduceNames(t *testing.T) {
	books := shippedByName(t)
	for procedure := range procedures {
		main := books[procedure]
		firstUses := main.findFirstUses()
		for _, include := range main.listIncludes() {
			declared := listIncludedNames(books, include)
			introduced := reference.FindAllString(main.commentAbove(include), -1)
			hasTasks := slices.ContainsFunc(declared, func(name string) bool { return strings.HasPrefix(name, "task.") })
			for _, name := range declared {
				line, isUsed := firstUses[name]
				needsComment := isUsed || strings.HasPrefix(name, "var.")
				if needsComment && !slices.Contains(introduced, name) {
					t.Errorf("%s: introduce %s in the comment above the include", include.DefRange(), name)
				}
				isUsedEarlier := isUsed && line < include.TypeRange.Start.Line
				if isUsedEarlier && !hasTasks {
					t.Errorf("%s: move the include above line %d, which uses %s", include.DefRange(), line, name)
				}
			}
		}
	}
}

// TestRepeatedVariablesAreEqual compares the variables that a main file declares for its readers with the fragments
// from which other playbooks get them. Only error messages may differ, because their advice depends on the playbook.
func TestRepeatedVariablesAreEqual(t *testing.T) {
	books := shippedByName(t)
	for variable, files := range map[string][]string{
		"lost":               {"fragments/recovery/options", "restore-v3"},
		"as_learner":         {"fragments/join/options", "scale", "replace-member"},
		"set_old_data_aside": {"fragments/join/old-data", "scale", "replace-member"},
	} {
		want := books[files[0]].declarationOf(variable)
		for _, file := range files[1:] {
			if got := books[file].declarationOf(variable); got == "" || got != want {
				t.Errorf("%s.hcl declares %s as %q, but %s.hcl as %q; change both", file, variable, got, files[0], want)
			}
		}
	}
}

var errorMessageLine = regexp.MustCompile(`(?m)^\s*error_message\s*=.*$`)

// declarationOf returns the block of a variable on one line, without its error messages; "" if b has no such block.
func (b book) declarationOf(variable string) string {
	for _, block := range b.body.Blocks {
		if block.Type == "variable" && block.Labels[0] == variable {
			return strings.Join(strings.Fields(errorMessageLine.ReplaceAllString(b.text(block), "")), " ")
		}
	}
	return ""
}

var reference = regexp.MustCompile(`\b(var|local|task)\.\w+`)

// listNames returns the variables, locals and tasks that b itself declares, such as "var.lost".
func (b book) listNames() (names []string) {
	each(b.body, func(block *hclsyntax.Block) {
		switch block.Type {
		case "variable":
			names = append(names, "var."+block.Labels[0])
		case "task":
			names = append(names, "task."+block.Labels[1])
		case "locals":
			for name := range block.Body.Attributes {
				names = append(names, "local."+name)
			}
		}
	})
	return names
}

func (b book) listIncludes() (includes []*hclsyntax.Block) {
	each(b.body, func(block *hclsyntax.Block) {
		if block.Type == "include" {
			includes = append(includes, block)
		}
	})
	return includes
}

// listIncludedNames returns the names of a fragment, and of the fragments that it includes.
func listIncludedNames(books map[string]book, include *hclsyntax.Block) []string {
	fragment := books["fragments/"+include.Labels[0]]
	names := fragment.listNames()
	for _, nested := range fragment.listIncludes() {
		names = append(names, listIncludedNames(books, nested)...)
	}
	return names
}

// findFirstUses returns the first line that uses each variable, local and task.
func (b book) findFirstUses() map[string]int {
	lines := map[string]int{}
	each(b.body, func(x *hclsyntax.ScopeTraversalExpr) {
		name := reference.FindString(b.text(x))
		line := x.Range().Start.Line
		if first, isKnown := lines[name]; !isKnown || line < first {
			lines[name] = line
		}
	})
	return lines
}

// commentAbove returns the comment lines directly above a block.
func (b book) commentAbove(block *hclsyntax.Block) string {
	above := strings.Split(string(b.src), "\n")[:block.TypeRange.Start.Line-1]
	first := len(above)
	for first > 0 && strings.HasPrefix(strings.TrimSpace(above[first-1]), "#") {
		first--
	}
	return strings.Join(above[first:], "\n")
}
