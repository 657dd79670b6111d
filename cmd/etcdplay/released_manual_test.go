package main

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/playbooks"
)

var (
	fencedHCL     = regexp.MustCompile("(?ms)^```hcl\n(.*?)^```")
	indentedBlock = regexp.MustCompile(`(?m)^    [a-z_]+ [^\n=]*\{.*\n(\n*    .*\n)*`)
	inventoryHead = regexp.MustCompile(`(?m)^ *inventory \{`)
)

// settingsOfExcerpts say where the manual's excerpts belong, by their beginnings. The text replaces "EXCERPT".
var settingsOfExcerpts = map[string]string{
	addToInventory:                 smallInventory + "EXCERPT",
	changeInInventory + "members":  strings.Replace(inCluster, "members = [\"demo-etcd-1\"]\n", "", 1),
	changeInInventory + "settings": inCluster,
	"rescue {":                     "playbook \"a\" { language = 1 }\nphase \"a\" {\ntask \"clock\" \"a\" {}\nEXCERPT}\n",
	`cluster "pg"`:                 "inventory { language = 1 }\nEXCERPT" + hostBlocks("pg-1", "pg-2", "pg-3"),
	"auth {":                       inCluster,
	"certificates {":               inCluster,
	"playbooks {":                  smallInventory + "EXCERPT",
	`task "exec" "install"`:        "playbook \"a\" { language = 1 }\nEXCERPT",
	`override "config"`:            extensionOf("replace-member") + "EXCERPT",
	`task "systemd_dropin"`:        extensionOf("join-member") + "phase \"own\" {\nafter = phase.join\non = var.new\nEXCERPT}\n",
}

// TestReleasedManual validates the playbooks, extensions and inventories that the pages of the latest release show.
// If it fails, users have to edit their files: see "What must keep working" in CONTRIBUTING.md.
func TestReleasedManual(t *testing.T) {
	t.Parallel()
	docs := released.Files(t, "docs")
	count := 0
	for _, page := range listFiles(t, docs, ".md") {
		if page == "reference/task-types.md" {
			continue // its examples use variables that they do not declare
		}
		for _, text := range listExamples(readFile(t, docs, page)) {
			count++
			files := fstest.MapFS{"0.hcl": {Data: []byte(text)}}
			files["templates/ours.tmpl"] = &fstest.MapFile{Data: []byte(readFile(t, playbooks.FS, "templates/etcd-member.conf.tmpl"))}
			for _, d := range validate("0.hcl", files.ReadFile) {
				t.Errorf("%s: %s: %s\n%s", page, d.Summary, d.Detail, text)
			}
		}
	}
	if count < 30 {
		t.Errorf("got only %d examples", count)
	}
}

// TestReleasedSiteExample validates the example site of the latest release with today's shipped playbooks.
func TestReleasedSiteExample(t *testing.T) {
	t.Parallel()
	site := released.Files(t, "playbooks/site-example")
	read := func(name string) ([]byte, error) {
		text, err := fs.ReadFile(site, name)
		// The example's README says so for a site in another directory.
		return []byte(strings.ReplaceAll(string(text), `extends "../replace-member.hcl"`, `extends "replace-member"`)), err
	}
	for _, name := range listFiles(t, site, ".hcl") {
		for _, d := range validate(name, read) {
			t.Errorf("%s: %s: %s", name, d.Summary, d.Detail)
		}
	}
}

// listExamples returns the HCL of a page as whole files. It leaves out what has omissions.
func listExamples(page string) (files []string) {
	var blocks []string
	for _, m := range fencedHCL.FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, m[1])
	}
	unfenced := regexp.MustCompile("(?ms)^```.*?^```").ReplaceAllString(page, "")
	for _, block := range append(blocks, indentedBlock.FindAllString(unfenced, -1)...) {
		if strings.Contains(block, "…") {
			continue
		}
		for beginning, setting := range settingsOfExcerpts {
			if strings.HasPrefix(strings.TrimLeft(block, " "), beginning) {
				block = strings.Replace(setting, "EXCERPT", block, 1)
				break
			}
		}
		files = append(files, block)
	}
	return files
}

// validate returns all findings, also warnings, of a playbook or of an inventory with its hooks.
func validate(name string, read func(string) ([]byte, error)) engine.Diagnostics {
	o := hcl.Options{Types: generatedTypes, Shipped: playbooks.FS, ReadFile: read}
	text, _ := read(name) // Load reports a failure
	if !inventoryHead.Match(text) {
		_, found := hcl.Load(name, o)
		return found
	}
	inv, found := inventory.Load(name, text)
	if len(found) == 0 {
		_, found = hcl.LoadHooks(inv, o)
	}
	return found
}

func hostBlocks(names ...string) (text string) {
	for _, name := range names {
		text += "host \"" + name + "\" { address = \"" + name + ".test\" }\n"
	}
	return text
}

var inCluster = "inventory { language = 1 }\ncluster \"a\" {\nmembers = [\"demo-etcd-1\"]\nEXCERPT}\n" +
	hostBlocks("demo-etcd-1", "demo-etcd-2", "demo-etcd-3", "demo-etcd-4", "demo-etcd-5")

// listFiles returns the paths of the files with an extension such as ".md". There must be some.
func listFiles(t *testing.T, files fs.FS, extension string) (names []string) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == extension {
			names = append(names, name)
		}
		return err
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("got %d files *%s: %v", len(names), extension, err)
	}
	return names
}

func readFile(t *testing.T, files fs.FS, name string) string {
	t.Helper()
	text, err := fs.ReadFile(files, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
