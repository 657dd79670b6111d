package inventory

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func inventoryWith(arguments string) string {
	text := "# ours\ninventory {\n  language = 1\n}\nlocals {\n  a = \"a\"\n}\ncluster \"other\" {\n  id = \"1f\"\n  members = [\"e\"]\n}\ncluster \"demo\" {\n" + arguments + "\n}\n"
	for i, name := range []string{"a", "b", "c", "d", "e"} {
		text += fmt.Sprintf("host %q { address = \"10.0.0.%d\" }\n", name, i+1)
	}
	return text
}

func TestCorrect(t *testing.T) {
	const abc = `members = ["a", "b", "c"]`
	for _, c := range []struct{ name, old, members, want, left string }{
		{name: "nothing to do", old: abc, members: "c b a", want: abc},
		{name: "replace", old: abc, members: "a c d", want: `members = ["a", "d", "c"]`},
		{name: "add", old: `members=[ "a" ] # x`, members: "a b c", want: `members=[ "a", "b", "c" ] # x`},
		{name: "remove the first", old: abc, members: "b c", want: `members = ["b", "c"]`},
		{name: "remove the middle", old: abc, members: "a c", want: `members = ["a", "c"]`},
		{name: "remove the last", old: abc, members: "a", want: `members = ["a"]`},
		{name: "remove with spaces", old: `members = [ "a", "b" ]`, members: "a", want: `members = [ "a" ]`},
		{name: "remove lines", old: "members = [\n\t\"a\",\n\t\"b\", # rack 2, \"left\"\n\t\"c\"\n]", members: "a", want: "members = [\n\t\"a\"\n\t# rack 2, \"left\"\n]"},
		{name: "remove the last line", old: "members = [\n  \"a\", # x\n  \"b\"\n]", members: "a", want: "members = [\n  \"a\" # x\n]"},
		{name: "add a line", old: "members = [\n  \"a\", # x\n]", members: "a b", want: "members = [\n  \"a\", # x\n  \"b\",\n]"},
		{name: "add a line without a comma", old: "members = [\n  \"a\" # x, y\n]", members: "a b", want: "members = [\n  \"a\", # x, y\n  \"b\"\n]"},
		{name: "comment in the list", old: `members = ["a" /* , */, "b"]`, members: "a", want: `members = ["a" /* , */]`},
		{
			name: "id and token", members: "a",
			old:  "id      = \"1f\"    # from init\ntoken   = \"older\" // ours\nmembers = [\"a\"]",
			want: "id      = \"abc\"   # from init\ntoken   = \"t$${\"  // ours\nmembers = [\"a\"]",
		},
		{name: "null", old: "id = null\n" + abc, members: "a b c", want: "id = null\n" + abc},
		{name: "an expression that stays", old: `members = [local.a, "b"]`, members: "a c", want: `members = [local.a, "c"]`},
		{name: "an expression that goes", old: `members = [local.a, "b"]`, members: "b", want: `members = [local.a, "b"]`, left: `members = ["b"]`},
		{name: "a function", old: "id = \"1f\"\nmembers = concat([\"a\"])", members: "b", want: "id = \"abc\"\nmembers = concat([\"a\"])", left: `members = ["b"]`},
		{name: "a template", old: "token = \"${local.a}-1\"\n" + abc, members: "a b c", want: "token = \"${local.a}-1\"\n" + abc, left: `token = "t$${"`},
		{
			name: "endpoints of all", members: "b c d",
			old:  "members = [\"a\", \"b\"]\nendpoints = [\"http://10.0.0.1:2379\", \"http://lb:2379\", \"http://10.0.0.2:2379\"]",
			want: "members = [\"c\", \"b\", \"d\"]\nendpoints = [\"http://10.0.0.3:2379\", \"http://lb:2379\", \"http://10.0.0.2:2379\", \"http://10.0.0.4:2379\"]",
		},
		{
			name: "endpoints of none", members: "b",
			old: "members = [\"a\"]\nendpoints = [\"http://lb:2379\"]", want: "members = [\"b\"]\nendpoints = [\"http://lb:2379\"]",
		},
	} {
		for form, save := range map[string]func(string) string{
			"plain":   func(s string) string { return s },
			"windows": func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
			"old mac": func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
		} {
			t.Run(c.name+"/"+form, func(t *testing.T) {
				text := []byte(save(inventoryWith(c.old)))
				inv, found := Load("inventory.hcl", text)
				if found.HasErrors() {
					t.Fatal(found)
				}
				hosts := func(names []string) []engine.HostSpec {
					return slices.DeleteFunc(inv.Hosts(inv.Clusters[1]), func(h engine.HostSpec) bool { return !slices.Contains(names, h.Name) })
				}
				members := strings.Fields(c.members)
				_, corrections := inv.Corrections("demo", Facts{Members: members, ID: "abc", Token: "t${", Before: hosts(inv.Clusters[1].Members), After: hosts(members)})
				got, err := Correct(text, "demo", corrections)
				if want := save(inventoryWith(c.want)); err != nil || string(got) != want {
					t.Errorf("got %v\n%q, want\n%q", err, got, want)
				}
				left := ""
				for _, fix := range corrections {
					if fix.IsComputed {
						left += fix.String()
					}
				}
				if left != c.left {
					t.Errorf("left for the operator: got %s, want %s", left, c.left)
				}
			})
		}
	}
}
