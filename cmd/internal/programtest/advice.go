package programtest

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/playbooks"
)

// Variables returns the variables of a shipped playbook, and whether each needs a value; nil if there
// is no such playbook.
func Variables(playbook string) map[string]bool {
	text, err := fs.ReadFile(playbooks.FS, playbook+".hcl")
	if err != nil {
		return nil
	}
	file, _ := hclsyntax.ParseConfig(text, playbook, hcl.InitialPos) // package playbooks tests that
	variables := map[string]bool{}
	_ = hclsyntax.VisitAll(file.Body.(*hclsyntax.Body), func(n hclsyntax.Node) hcl.Diagnostics { // it gets no findings
		if b, ok := n.(*hclsyntax.Block); ok && b.Type == "variable" {
			variables[b.Labels[0]] = b.Body.Attributes["default"] == nil
		} else if ok && b.Type == "include" {
			maps.Copy(variables, Variables("fragments/"+b.Labels[0]))
		}
		return nil
	})
	return variables
}

// CheckPlaybook returns an error if the arguments of etcdplay name a shipped playbook or a variable that
// does not exist, or lack a variable that needs a value. Words in capitals stand for anything.
func CheckPlaybook(words []string) error {
	if len(words) < 2 || !slices.Contains([]string{"plan", "run", "rehearse"}, words[0]) ||
		words[1] == strings.ToUpper(words[1]) || strings.ContainsAny(words[1], "./") {
		return nil
	}
	variables := Variables(words[1])
	if variables == nil {
		return fmt.Errorf("there is no playbook %s", words[1])
	}
	for i := range words[1:] {
		name, _, _ := strings.Cut(words[i+1], "=")
		_, exists := variables[name]
		switch {
		case words[i] == "--vars-file", words[i] == "--var" && name == strings.ToUpper(name):
			for name := range variables {
				variables[name] = false
			}
		case words[i] != "--var":
		case !exists:
			return fmt.Errorf("playbook %s has no variable %s", words[1], name)
		default:
			variables[name] = false
		}
	}
	for name, isMissing := range variables {
		if isMissing {
			return fmt.Errorf("playbook %s needs --var %s", words[1], name)
		}
	}
	return nil
}
