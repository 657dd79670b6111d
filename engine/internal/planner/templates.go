package planner

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// templateUse says whether a task uses a template of the site.
type templateUse struct {
	path    string
	whyNot  string // in sentences, with the way to force it; "" if it is used
	skipped bool   // the reason is the task's when
}

// judgeTemplates returns the uses of a task that runs. unused is engine.Planned.Unused.
func judgeTemplates(t *engine.Task, unused map[string]string) []templateUse {
	return lists.Map(t.Templates, func(own engine.OwnTemplate) templateUse {
		if own.PassedOverBy == "" {
			return templateUse{path: own.Path, whyNot: unused[own.Arg]}
		}
		file := path.Base(own.PassedOverBy)
		return templateUse{path: own.Path, whyNot: fmt.Sprintf(
			"Task %s is in the shipped playbook %s, which reads only shipped templates. To use yours, save the output of %s as %[2]s "+
				"beside the directory templates. Then run that copy, or a copy of the playbook that calls it. An extension can instead pass the template to a task with override.",
			t.Name, file, advice.Inline("show", strings.TrimSuffix(file, ".hcl")),
		)}
	})
}

// judgeSkippedTemplates returns the uses of a task whose when is false. A site that has written the
// condition itself needs no warning.
func judgeSkippedTemplates(t *engine.Task) (uses []templateUse) {
	for _, own := range t.Templates {
		when := t.When.Range()
		if own.PassedOverBy != "" || t.Args.Expr(own.Arg).Range().File == when.File {
			continue
		}
		uses = append(uses, templateUse{path: own.Path, skipped: true, whyNot: fmt.Sprintf(
			"Task %s is skipped, because its condition in %s, line %d, is false. To use a template, give it to a task that runs on this host. The plan lists all tasks with --verbose.",
			t.Name, when.File, when.Start.Line,
		)})
	}
	return uses
}

// warnOfUnusedTemplates adds a warning for each template of the site that a task has, and that no task uses on its host.
func (m *planner) warnOfUnusedTemplates() {
	used := map[string][]string{} // by host
	for e := range m.plan.usualEntries() {
		for _, use := range e.templates {
			if use.whyNot == "" {
				used[e.Host] = append(used[e.Host], use.path)
			}
		}
	}
	var unused []templateUse
	hosts := map[templateUse][]string{}
	for e := range m.plan.usualEntries() {
		for _, use := range e.templates {
			isForOtherHosts := use.skipped && len(used[e.Host]) > 0 // the site has a template for each layout
			if !slices.Contains(used[e.Host], use.path) && !isForOtherHosts {
				unused = lists.AppendNew(unused, use)
				hosts[use] = lists.AppendNew(hosts[use], e.Host)
			}
		}
	}
	for _, use := range unused {
		where := ""
		if names := lists.Without(hosts[use], ""); len(names) > 0 {
			where = " on " + strings.Join(names, ", ")
		}
		m.plan.Notes = append(m.plan.Notes, engine.Diagnostic{
			Severity: engine.Warning, Summary: "Your template is not used",
			Detail: fmt.Sprintf("This run does not use %s%s. %s", use.path, where, use.whyNot),
		})
	}
}
