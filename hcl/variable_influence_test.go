package hcl_test

import "testing"

func TestIsTimeout(t *testing.T) {
	const (
		header   = "playbook \"p\" { language = 1 }\nvariable \"t\" { default = \"1m\" }\n"
		waits    = "task \"etcd_members\" \"waits\" { timeout = var.t }\n"
		callee   = header + waits + "variable \"text\" { default = \"\" }\noutput \"o\" { value = var.text }\n"
		callWith = "task \"playbook\" \"call\" {\nsource = \"callee.hcl\"\nwith = "
	)
	for body, want := range map[string]bool{
		waits:                        true,
		`task "etcd_members" "m" {}`: false,
		"locals { l = var.t }\ntask \"etcd_members\" \"m\" { timeout = local.l }":      true,
		waits + `headline { text = "up to ${var.t}" }`:                                 true,
		waits + `task "etcd_members" "m" { when = var.t == "1m" }`:                     false,
		waits + "locals { l = var.t }\noutput \"o\" { value = local.l }":               false,
		callWith + "{ t = var.t }\n}":                                                  true,
		callWith + "{ t = var.t, text = var.t }\n}":                                    false,
		callWith + "merge(local.l, { text = \"x\" })\n}\nlocals { l = { t = var.t } }": true,
		callWith + "[{ t = var.t, text = var.t }][0]\n}":                               false,
	} {
		p, found := loadFiles("p.hcl", header+body+"\n", "callee.hcl", callee)
		if found.HasErrors() {
			t.Fatalf("%s: %v", body, found)
		}
		if got := p.IsTimeout("t"); got != want {
			t.Errorf("%s\ngot %t, want %t", body, got, want)
		}
	}
}
