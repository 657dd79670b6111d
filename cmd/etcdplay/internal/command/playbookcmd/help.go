package playbookcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// DescribePlaybook returns the help of a playbook, shipped or own: what it does, its variables, and examples.
func DescribePlaybook(ui *console.Console, ref string) (string, error) {
	pb, path, _, err := ui.Site.ReadPlaybook(ui.Site.FindOwnPlaybook(ref, site.Target{})) // a plan shows its warnings
	if err != nil {
		return "", err
	}
	var b strings.Builder
	fmt.Fprintln(&b, strings.TrimSpace("Playbook "+pb.Header.Name+" "+pb.Header.Version))
	if pb.Header.Description != "" {
		b.WriteString("\n" + wrap(pb.Header.Description, ""))
	}
	example, variables := []string{ref}, pb.Variables()
	if len(variables) > 0 {
		b.WriteString("\nVariables, set with --var NAME=VALUE:\n")
	}
	for _, v := range variables {
		if v.Default == cty.NilVal {
			example = append(example, "--var", v.Name+"="+placeholderOf(v))
		}
		b.WriteString(wrap(v.Name+" ("+describeValue(v)+")", "  "))
		for _, text := range []string{v.Description, v.Deprecated} {
			b.WriteString(wrap(text, "      "))
		}
	}
	shipped := ""
	if name, ok := strings.CutPrefix(path, site.ShippedDir); ok && pb.Header.Name+".hcl" == name {
		shipped = findJob(pb.Header.Name).Example
	}
	examples := cmp.Or(shipped, advice.Command(slices.Concat([]string{"run"}, example)...))
	fmt.Fprintf(&b, "\nExamples:\n  %s\n", strings.ReplaceAll(examples, "\n", "\n  "))
	return diag.Clean(b.String()), nil
}

// describeValue returns the type of a variable, and its default.
func describeValue(v hcl.Variable) string {
	switch {
	case v.Default == cty.NilVal && v.Sensitive:
		return v.Type + ", required, sensitive"
	case v.Default == cty.NilVal:
		return v.Type + ", required"
	case v.Sensitive:
		return v.Type + ", sensitive"
	case v.Default.IsNull():
		return v.Type
	}
	return v.Type + ", default " + secret.Mask(render.Value(v.Default, nil))
}

// placeholderOf returns what stands for the value of a variable in an example.
func placeholderOf(v hcl.Variable) string {
	return cmp.Or(map[string]string{"host": "HOST", "list(host)": "HOST,HOST"}[v.Type], strings.ToUpper(v.Name))
}

// wrap returns a text as indented lines of at most 80 columns; nothing for an empty one.
func wrap(text, indent string) (lines string) {
	for line := range strings.Lines(wordwrap.WrapString(prose.OneLine(text), uint(80-len(indent)))) {
		lines += indent + strings.TrimSuffix(line, "\n") + "\n"
	}
	return lines
}
