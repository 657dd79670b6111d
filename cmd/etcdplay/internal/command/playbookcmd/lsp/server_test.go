package lsp

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sourcegraph/jsonrpc2"

	"github.com/etcdplay/etcdplay/engine/lists"
)

const (
	head = `playbook "p" { language = 1 }
variable "member" {
  type        = host
  description = "The host to work on."
}
locals { where = var.member }
task "etcd_members" "list" { endpoints = local.where.member.client_urls }
task "stat" "files" {
  on_each = cluster.members
  path    = "/etc"
}
`
	tail = `task "clock" "later" {}
locals { last = 1 }
output "last" { value = local.last }
`
	extension = "playbook \"e\" {\n  language = 1\n  extends \"replace-member\" { version = \"~> 1.0\" }\n}\n"
	hosts     = `inventory { language = 1 }
locals { net = "10.0.0" }
host "a" { address = "${local.net}.1" }
`
	cluster = "cluster \"c\" { members = [\"a\"] }\n"
)

// inTask returns a playbook with these lines in a task in its middle.
func inTask(lines string) string {
	return head + "task \"systemd_unit\" \"stop\" {\n  on = var.member\n  " + lines + "\n}\n" + tail
}

func TestCompletion(t *testing.T) {
	e := startEditor(t, "fragments/ours.hcl", "", "user.hcl", head+`include "part" {}`, "many.hcl", hosts)
	for _, c := range []struct{ file, text, want string }{ // a name with ! must not be offered
		{"", head + `task "‸`, "etcd_members exec"},
		{"", head + `task "etcd_‸" "x" {}` + "\n" + tail, "etcd_members"},
		{"", head + `task "exec" "‸`, "!exec"},
		{"", head + "‸\n" + tail, "task phase !cluster"},
		{"", head + `include "‸`, "ours join/rescue"},
		{"", inTask("st‸"), "state when retry !on !argv"},
		{"", inTask(`state = "‸`), "started masked"},
		{"", inTask("when = task.‸"), "list files !stop !later"},
		{"", inTask("when = task.list.‸"), "members status"},
		{"", inTask("when = length(task.list.members[0].‸"), "peer_urls !status"},
		{"", inTask("when = task.list.members[*].‸"), "peer_urls"},
		{"", inTask("when = task.files.‸"), "!exists ![]"},
		{"", inTask("when = task.files[target.name].‸"), "exists"},
		{"", inTask(`when = task.files["a"].ex‸`), "exists"},
		{"", inTask(`unit = "é😀 ${var.‸`), "member"},
		{"", inTask("unit = <<-EOT\n    ${local.‸}\n  EOT"), "where last"},
		{"", inTask("unit = <<-EOT\n    local.‸\n  EOT"), "!where !local"},
		{"", inTask("when = [\n    1, # one\n    local.where.‸\n  ]"), "address member"},
		{"", inTask("when = etcd::qu‸"), "etcd::quorum join var !self"},
		{"", inTask("when = true ? 1:lo‸"), "local"},
		{"", inTask("# local.‸"), "!where !state"},
		{"", inTask("/* local.‸"), "!where !state"},
		{"", inTask("unit = \"open\n  timeout = (\n  when = local.‸"), "where last"},
		{"", inTask("retry { until = self.‸"), "status !where"},
		{"", head + "task \"etcd_health\" \"open\" {\n  when = local.‸\n" + tail, "where last"},
		{"", head + "task \"playbook\" \"call\" {\n  source = \"replace-member\"\n  with = { fa‸\n}\n", "failed replacement"},
		{"", head + "task \"playbook\" \"call\" { source = \"replace-member\" }\noutput \"o\" { value = task.call.‸", "inventory_members"},
		{"", extension + `override "‸`, "start add"},
		{"", extension + "override \"start\" {\n  ‸\n}\n", "state timeout"},
		{"", extension + "presets {\n  ‸\n}\n", "health_timeout"},
		{"", extension + "task \"clock\" \"c\" {\n  when = local.‸\n}\n", "adds_first"},
		{"fragments/part.hcl", "task \"clock\" \"c\" {\n  when = task.list.‸\n}\n", "members"},
		{"fragments/alone.hcl", "task \"etcd_members\" \"m\" {}\nlocals { a = task.m.‸ }\n", "members"},
		{"", hosts + "host \"b\" {\n  ‸\n}\n", "address member"},
		{"", hosts + "connection \"sandbox\" {\n  ‸\n}\n", "dir !user"},
		{"", hosts + "host \"b\" { address = ‸ }\n", "local format !task"},
		{"", hosts + "hook \"member\" \"h\" {\n  before {\n    task \"exec\" \"e\" {\n      on = var.‸\n", "member playbook !status"},
		{"many.d/c.hcl", `cluster "c" { members = ["‸`, "a"},
	} {
		name := c.file
		if name == "" {
			name = "p.hcl"
		}
		var items []completionItem
		e.call("textDocument/completion", e.write(name, c.text), &items)
		got := lists.Map(items, func(i completionItem) string { return i.Label })
		for want := range strings.FieldsSeq(c.want) {
			if label, isUnwanted := strings.CutPrefix(want, "!"); slices.Contains(got, label) == isUnwanted {
				t.Errorf("%s\ngot %v, want %s", strings.TrimPrefix(c.text, head), got, want)
			}
		}
	}
}

func TestHover(t *testing.T) {
	e := startEditor(t)
	for text, want := range map[string]string{
		head + `task "system‸d_unit" "x" {}`:  "Results, as task.NAME.RESULT",
		head + `ph‸ase "x" {}`:                "block of a playbook",
		inTask(`st‸ate = "started"`):          "started | ",
		inTask("when = etcd::quo‸rum(3) > ("): "etcd::quorum(",
		inTask("when = var.mem‸ber"):          "The host to work on.",
		inTask("when = local.‸where"):         "= var.member",
		inTask("when = task.list.sta‸tus"):    `"skipped"`,
		inTask("when = ‸ 1"):                  "",
	} {
		var got hover
		e.call("textDocument/hover", e.write("p.hcl", text), &got)
		if !strings.Contains(got.Contents.Value, want) || (want == "" && got.Contents.Value != "") {
			t.Errorf("%s\ngot %q, want %q", strings.TrimPrefix(text, head), got.Contents.Value, want)
		}
	}
}

func TestHoverFormat(t *testing.T) {
	type object = map[string]any
	for formats, want := range map[string]string{"": "markdown", "markdown plaintext": "markdown", "plaintext markdown": "plaintext", "plaintext": "plaintext"} {
		e := startEditor(t)
		e.call("initialize", object{"capabilities": object{"textDocument": object{"hover": object{"contentFormat": strings.Fields(formats)}}}}, nil)
		var got hover
		e.call("textDocument/hover", e.write("p.hcl", inTask("when = var.mem‸ber")), &got)
		if got.Contents.Kind != want || strings.Contains(got.Contents.Value, "```") != (want == "markdown") {
			t.Errorf("%q: got %+v, want %s", formats, got.Contents, want)
		}
	}
}

func TestDefinition(t *testing.T) {
	e := startEditor(t, "fragments/ours.hcl", "\ufefflocals { /* 😀 */ ours = 1 }\r\n", "lib/base.hcl", head)
	for text, want := range map[string]string{
		inTask("when = lo‸cal.last"):                                      "p.hcl: last",
		inTask("when = (task.list.mem‸bers)\n  unit = ("):                 `p.hcl: "list"`,
		head + "include \"ours\" {}\nlocals { a = local.our‸s }":          "fragments/ours.hcl: ours",
		head + `include "join/res‸cue" {}`:                                "fragments/join/rescue.hcl: ",
		head + `locals { a = templatefile("templates/etcd.def‸ault.tmpl"`: "templates/etcd.default.tmpl: ",
		head + `task "playbook" "c" { source = "lib/ba‸se.hcl" }`:         "lib/base.hcl: ",
		strings.Replace(extension, "replace-", "rep‸lace-", 1):            "replace-member.hcl: ",
		extension + `override "sta‸rt" {}`:                                `replace-member.hcl: "start"`,
		extension + `drop "pro‸of" { reason = "no" }`:                     `replace-member.hcl: "proof"`,
		extension + `presets { health_‸timeout = "1m" }`:                  `fragments/health-timeout.hcl: "health_timeout"`,
		extension + "locals { a = local.adds_‸first }":                    "fragments/replace-member/order.hcl: adds_first",
		hosts + `cluster "c" { members = ["‸a"] }`:                        `p.hcl: "a"`,
	} {
		var got []location
		e.call("textDocument/definition", e.write("p.hcl", text), &got)
		if len(got) != 1 || !strings.HasSuffix(got[0].URI+": "+e.textAt(got[0]), "/"+want) {
			t.Errorf("%s\ngot %v, want %s", strings.TrimPrefix(text, head), got, want)
		}
	}
}

func TestCopyOfShippedFileIsRestored(t *testing.T) {
	e := startEditor(t)
	for range 2 {
		var got []location
		e.call("textDocument/definition", e.write("p.hcl", head+`include "si‸ze" {}`), &got)
		path := pathOf(got[0].URI)
		if info, err := os.Stat(path); err != nil || info.Mode()&0o222 != 0 || readFile(t, path) != readShipped(t, "fragments/size.hcl") {
			t.Fatalf("%s is not a read-only copy: %v", path, err)
		}
		if err := errors.Join(os.Chmod(path, 0o600), os.WriteFile(path, []byte("edited"), 0)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDiagnostics(t *testing.T) {
	e := startEditor(t, "fragments/bad.hcl", "locals { a = var.none }\n")
	renamed := strings.NewReplacer("local.others", "local.rest", "others    =", "rest =").Replace(readShipped(t, "replace-member.hcl"))
	for text, want := range map[string]string{
		inTask(`state = "stopped"`):                                     "",
		inTask("state = \"stopped\"\n  unti = \"a\""):                   "unti",
		inTask("state = ]\n  unti = \"a\""):                             "] | unti",
		inTask("state = ]") + `output "o" { value = var.none }`:         "] | var.none",
		head + "locals {\n  a = ]\n}\noutput \"o\" { value = local.a }": "]",
		head + "locals { unused = 1 }":                                  "unused",
		head + `include "bad" {}`:                                       "bad",
		renamed:                                                         "rest",
		hosts + cluster:                                                 "",
		hosts + `cluster "c" { members = ["b"] }`:                       `"b"`,
		hosts + cluster + "hook \"run\" \"h\" {\nbefore {\ntask \"no\" \"n\" {}\n}\n}": `"no"`,
		`value = 1`:                "",
		`job "of-another-tool" {}`: "",
	} {
		if e.write("p.hcl", text); e.marked("p.hcl") != want {
			t.Errorf("%s\ngot %q, want %q: %v", strings.TrimPrefix(text, head), e.marked("p.hcl"), want, e.diagnostics("p.hcl"))
		}
	}
}

func TestWarningOfLocalTask(t *testing.T) {
	e := startEditor(t)
	e.write("p.hcl", head+`phase "p" {
  on_all = cluster.members
  task "stat" "there" { path = "/a" }
  task "exec" "here" { argv = ["true"] }
}`)
	if got, want := e.marked("p.hcl"), `task "exec" "here"`; got != want {
		t.Errorf("got %q, want %q: %v", got, want, e.diagnostics("p.hcl"))
	}
}

func TestUnsavedFragment(t *testing.T) {
	user := head + "include \"part\" {}\noutput \"o\" { value = local.a }\n"
	e := startEditor(t, "fragments/part.hcl", "locals { a = 1 }\n", "p.hcl", user)
	expect := func(name, want string) {
		t.Helper()
		if got := e.marked(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	e.write("fragments/part.hcl", "locals { a = [var.member, var.none] }\n")
	expect("fragments/part.hcl", "var.none")
	e.write("p.hcl", user)
	expect("p.hcl", "part")
	p := e.write("fragments/part.hcl", "locals { b = 1 }\n")
	expect("p.hcl", "local.a")
	e.notify("textDocument/didClose", p)
	expect("p.hcl", "")
}

// A name of an extension renames that of its base, which must not change the trees that the server keeps.
func TestHiddenNameIsNotKept(t *testing.T) {
	e := startEditor(t)
	const use = "output \"o\" { value = local.target }\n"
	for _, text := range []string{extension + "locals { target = 1 }\n" + use, extension + use} {
		if e.write("p.hcl", text); len(e.diagnostics("p.hcl")) > 0 {
			t.Errorf("%s\ngot %v", text, e.diagnostics("p.hcl"))
		}
	}
}

func TestPositions(t *testing.T) {
	const wide = "/* é e\u0301 😀 👨‍👩‍👧 漢\t*/ "
	for _, start := range []string{"", "\ufeff"} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			t.Run(fmt.Sprintf("%+q", start+end), func(t *testing.T) {
				e := startEditor(t)
				text := start + "locals { " + wide + "first = nme }\n" + head + "output \"o\" { value = [" + wide + "local.fi‸rst, var.none] }\n"
				p := e.write("p.hcl", strings.ReplaceAll(text, "\n", end))
				var places []location
				var items []completionItem
				e.call("textDocument/definition", p, &places)
				e.call("textDocument/completion", p, &items)
				got := []string{e.marked("p.hcl"), e.textAt(places[0]), e.textAt(location{p.TextDocument.URI, items[0].TextEdit.Range})}
				if want := []string{"nme | var.none", "first", "fi"}; !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

func TestFormatting(t *testing.T) {
	e := startEditor(t)
	for text, want := range map[string][]textEdit{
		"a = 1\n":                    {},
		"a  = (\n":                   {},
		"\ufeffa=\"😀\"\r\nb = 2\r\n": {{span{position{0, 1}, position{0, 7}}, `a = "😀"`}},
	} {
		var got []textEdit
		if e.call("textDocument/formatting", e.write("p.hcl", text), &got); !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

// The tasks of a hook are checked, and not run.
func TestInventoryIsOnlyRead(t *testing.T) {
	e := startEditor(t, "empty", "")
	ran := filepath.Join(e.dir, "ran")
	e.write("inventory.hcl", hosts+cluster+fmt.Sprintf("hook \"run\" \"h\" {\nbefore {\ntask \"exec\" \"e\" {\non = localhost\nread_only = true\nargv = [\"touch\", %q]\n}\n}\n}\n", ran))
	if got := e.diagnostics("inventory.hcl"); len(got) > 0 {
		t.Errorf("got %v, want a valid inventory", got)
	}
	if _, err := os.Stat(ran); err == nil {
		t.Error("a command was run")
	}
}

func TestSession(t *testing.T) {
	e := startEditor(t)
	p := e.write("p.hcl", head)
	p.Position = position{Line: 1000, Character: -1}
	e.call("textDocument/hover", p, nil)
	p.TextDocument.URI = "file:///closed.hcl"
	e.notify("$/unknown", nil)
	for method, want := range map[string]int64{"textDocument/rename": jsonrpc2.CodeMethodNotFound, "textDocument/hover": jsonrpc2.CodeInvalidParams} {
		if got, _ := errors.AsType[*jsonrpc2.Error](e.conn.Call(t.Context(), method, p, nil)); got == nil || got.Code != want {
			t.Errorf("%s: got %v, want code %d", method, got, want)
		}
	}
	e.call("shutdown", nil, nil)
	if e.notify("exit", nil); <-e.ended != nil {
		t.Error("got an error after a shutdown")
	}
	e = startEditor(t)
	if e.notify("exit", nil); <-e.ended == nil {
		t.Error("got no error without a shutdown")
	}
}

// BenchmarkEdit measures from an edit until its diagnostics and a completion have arrived.
func BenchmarkEdit(b *testing.B) {
	for _, c := range [][2]string{{"valid", "task.‸%s.status\n}\n"}, {"syntax-error", "(task.‸\n  # %s\n}\n"}} {
		b.Run(c[0], func(b *testing.B) {
			e, text := startEditor(b), readShipped(b, "restore-v3.hcl")
			var items []completionItem
			e.call("textDocument/completion", e.write("copy.hcl", text+"locals { a = task.‸ }"), &items)
			text += "output \"edited\" {\n  value = " + fmt.Sprintf(c[1], items[0].Label)
			for b.Loop() {
				e.call("textDocument/completion", e.write("copy.hcl", text), &items)
			}
			if isValid := len(e.diagnostics("copy.hcl")) == 0; len(items) == 0 || isValid != (c[0] == "valid") {
				b.Errorf("got %d completions, and %v", len(items), e.diagnostics("copy.hcl"))
			}
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N), "ms/edit")
		})
	}
}
