package hcl_test

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/tasks"
)

func TestInternalLocals(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	read := func(local string) string { return "output \"ours\" { value = local." + local + " }\n" }
	base := file(`playbook "job" {
  language = 1
  version  = "1.0.0"
}
include "helpers" {}
# For extensions.
locals { size_after = local.size + 1 }
task "etcd_members" "before" {}
`)
	shipped := fstest.MapFS{
		"job.hcl":               base,
		"fragments/helpers.hcl": file("locals { size = 1 }\n"),
	}
	for name, c := range map[string]struct {
		extends, body string
		warnedFiles   []string
	}{
		"promised":            {"job", read("size_after"), nil},
		"internal":            {"job", read("size"), []string{"site.hcl"}},
		"the site's own":      {"job", "locals { size = 2 }\n" + read("size"), nil},
		"hidden and promised": {"job", "locals { size_after = 2 }\n" + read("base_size_after"), nil},
		"hidden and internal": {"job", "locals { size = 2 }\n" + read("base_size"), []string{"site.hcl"}},
		"in a fragment":       {"job", "include \"ours\" {}\n", []string{"fragments/ours.hcl"}},
		"in a middle layer":   {"middle.hcl", "", []string{"middle.hcl"}},
		"of the site's base":  {"own/job.hcl", read("size"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			own := fstest.MapFS{
				"site.hcl":           file(sitePlaybook(c.extends, c.body)),
				"middle.hcl":         file(sitePlaybook("job", read("size"))),
				"fragments/ours.hcl": file(read("size")),
				"own/job.hcl":        base,
			}
			_, found := hcl.Load("site.hcl", hcl.Options{Types: tasks.Types(), ReadFile: own.ReadFile, Shipped: shipped})
			if found.HasErrors() {
				t.Fatal(found)
			}
			var got []string
			for _, d := range found {
				if d.Code == string(diag.InternalLocal) {
					got = append(got, d.Subject.File)
				}
			}
			if !slices.Equal(got, c.warnedFiles) {
				t.Errorf("got warnings in %q, want them in %q", got, c.warnedFiles)
			}
		})
	}
}
