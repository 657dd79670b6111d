package hcl_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/clct"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks"
)

// TestCodes checks that no code is listed twice, and that something in the corpus or one
// of the cases here, which need more than a file, makes every code. Those of runs are
// tested in engine/runs.
func TestCodes(t *testing.T) {
	made := map[string]bool{string(diag.FormatMeaning): true} // by TestFormatKeepsMeaning
	made[string(diag.InternalLocal)] = true                   // by TestInternalLocals
	note := func(ds engine.Diagnostics) {
		for _, d := range ds {
			made[d.Code] = true
		}
	}
	files, err := filepath.Glob("testdata/bad/*.json")
	sites, more := filepath.Glob("testdata/bad/site/*.json")
	if err != nil || more != nil {
		t.Fatal(err, more)
	}
	for _, f := range append(files, sites...) {
		src, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(strings.TrimSpace(string(src)), "\n") {
			var r diag.Record
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				t.Fatalf("%s: %v", f, err)
			}
			made[r.Code] = true
		}
	}
	invs, err := filepath.Glob("inventory/testdata/bad/*.hcl")
	if err != nil || len(invs) == 0 {
		t.Fatalf("inventories: got %v, %v, want some", invs, err)
	}
	for _, f := range invs {
		src, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		_, found := inventory.Load(f, src)
		note(found)
	}
	for _, found := range otherFindings(t) {
		note(found)
	}
	seen := map[diag.Code]bool{}
	for _, e := range diag.Codes() {
		switch {
		case seen[e.Code]:
			t.Errorf("%s is listed twice", e.Code)
		case e.Meaning == "" || strings.HasSuffix(e.Meaning, ".") || strings.HasSuffix(e.Remedy, "."):
			t.Errorf("%s: got %q, %q, want phrases without a full stop", e.Code, e.Meaning, e.Remedy)
		case !made[string(e.Code)] && !strings.HasPrefix(string(e.Code), "EP40"):
			t.Errorf("%s (%s): nothing in the corpus makes it", e.Code, e.Meaning)
		}
		seen[e.Code] = true
		delete(made, string(e.Code))
	}
	for code := range made {
		t.Errorf("%s is made and not listed", code)
	}
}

// TestCodesDeclared checks that the list has every code in the source of the program, that
// each is declared, and that no two constants have the same one.
func TestCodesDeclared(t *testing.T) {
	listed, declared := map[string]bool{}, map[string]string{}
	for _, e := range diag.Codes() {
		listed[string(e.Code)] = true
	}
	mention, declaration := regexp.MustCompile(`"(EP\d{4})"`), regexp.MustCompile(`= "(EP\d{4})"`)
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && strings.HasPrefix(d.Name(), ".") && path != "..":
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		src, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, m := range mention.FindAllSubmatch(src, -1) {
			if !listed[string(m[1])] {
				t.Errorf("%s: %s is not in diag.Codes", path, m[1])
			}
		}
		for _, m := range declaration.FindAllSubmatch(src, -1) {
			if first := declared[string(m[1])]; first != "" {
				t.Errorf("%s: %s is already declared in %s", path, m[1], first)
			}
			declared[string(m[1])] = path
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for code := range listed {
		if declared[code] == "" {
			t.Errorf("%s is listed, and nothing declares it", code)
		}
	}
}

// otherFindings returns findings that need more than one wrong playbook.
func otherFindings(t *testing.T) []engine.Diagnostics {
	var all []engine.Diagnostics
	load := func(text string) *hcl.Playbook {
		p, found := loadText(text)
		all = append(all, found)
		return p
	}
	bind := func(p *hcl.Playbook, v hcl.Values) *engine.Program {
		prog, found := p.Bind(demoInventory(t), v, testRun())
		all = append(all, found)
		return prog
	}
	_, found := hcl.Load("none.hcl", hcl.Options{})
	all = append(all, found)
	_, found = hcl.Load("x.hcl.json", hcl.Options{ReadFile: func(string) ([]byte, error) { return nil, nil }})
	all = append(all, found)
	load(strings.Repeat("#", 1<<20+1))

	p := load("playbook \"x\" {\n  language = 1\n}\nvariable \"v\" {\n  type       = string\n  deprecated = \"Write w.\"\n\n  validation {\n    condition     = var.v != \"bad\"\n    error_message = \"No.\"\n  }\n}\ntask \"etcd_members\" \"m\" {}\n")
	bind(p, hcl.Values{})
	bind(p, hcl.Values{Vars: []string{"v=bad"}})
	bind(p, hcl.Values{Vars: []string{"v=good", "w=1", "x"}})
	bind(p, hcl.Values{Vars: []string{"v=good"}, Cluster: "none"})
	values, found := hcl.Load("p.hcl", hcl.Options{Types: tasks.Types(), ReadFile: func(path string) ([]byte, error) {
		if path == "p.hcl" {
			return []byte("playbook \"x\" {\n  language = 1\n}\ntask \"etcd_members\" \"m\" {}\n"), nil
		}
		return []byte("block {\n}\n"), nil
	}})
	all = append(all, found)
	_, found = values.Bind(demoInventory(t), hcl.Values{Files: []string{"v.hcl"}}, testRun())
	all = append(all, found)

	old := &engine.Type{Name: "old", Where: engine.Controller, Args: []engine.Arg{{Name: "a", Type: cty.String, Deprecated: "Write b."}}}
	_, found = hcl.Load("p.hcl", hcl.Options{Types: []*engine.Type{old}, ReadFile: func(string) ([]byte, error) {
		return []byte("playbook \"x\" {\n  language = 1\n}\ntask \"old\" \"o\" {\n  a = \"x\"\n}\n"), nil
	}})
	return append(append(all, found), configFindings()...)
}

// configFindings returns findings about Container Linux Configs.
func configFindings() []engine.Diagnostics {
	var all []engine.Diagnostics
	for _, src := range []string{
		"etcd:\n\tname: a\n", "- a\n", "etcd:\n  bogus: b\n", "etcd:\n  version: 3.3\n", "etcd:\n  name: \"{HOSTNAME}\"\n", "# nothing\n",
		"etcd:\n  name: a\n  initial_cluster: b=http://10.240.0.1:2380\n", "etcd:\n  initial_cluster_token: 50%\n",
		"etcd:\n  version: 3.5.0\n  data_dir: /var/lib/etcd\n", "etcd:\n  listen_peer_urls: here\n", "etcd:\n  version: 3.7.1\n  enable_v2: true\n",
		"etcd:\n  trusted_ca_file: /home/ca.pem\n", "etcd:\n  name: a\n  name: b\n", "etcd:\n  initial_cluster_state: old\n",
	} {
		c, found := clct.Read("f.yaml", []byte(src), clct.Flatcar)
		all = append(all, found)
		if c != nil {
			_, found = c.Dropin(clct.Rendering{})
			all = append(all, c.Check(), found)
		}
	}
	return all
}
