package accounts

import (
	"strings"
	"testing"
)

func TestDecide(t *testing.T) {
	off := Summary{}
	on := func(users ...string) Summary { return Summary{IsEnabled: true, Users: users} }
	refusing := func(users ...string) Summary { return Summary{IsEnabled: true, Users: users, LoginProblem: "no"} }
	for name, c := range map[string]struct {
		user          string
		snapshot      Summary
		old           *Summary
		takes, sets   bool
		typed, phrase string
	}{
		"open everywhere":        {"", off, &off, false, false, "", ""},
		"closed everywhere":      {"root", on("app", "root"), new(on("app", "root")), false, false, "", ""},
		"users differ":           {"root", on("gone", "root"), new(on("late", "root")), false, false, "", "return: gone; these users vanish: late"},
		"another password":       {"root", refusing("root"), nil, false, true, "", "root gets the inventory's password"},
		"a later role":           {"ops", refusing("ops", "root"), nil, false, true, "", "ops gets the inventory's password and the role root"},
		"a later user":           {"ops", refusing("root"), new(on("ops", "root")), false, true, "", "ops is created"},
		"before enable-auth":     {"root", off, new(on("app", "root")), true, false, "", "present users and roles are kept"},
		"and a new password":     {"root", off, new(refusing("root")), true, true, "", "kept; the user root gets"},
		"and no old data":        {"root", Summary{Users: []string{"app"}}, nil, false, true, CloseText, "admits only app and root"},
		"and an open cluster":    {"root", off, &off, false, true, CloseText, "admits only root"},
		"and no password":        {"ops", off, nil, false, false, OpenText, "off afterwards"},
		"and only a certificate": {"", off, new(on("root")), false, false, OpenText, "off afterwards"},
		"no credentials":         {"", refusing("root"), &off, false, false, "", "Add an auth block"},
	} {
		d := Decide(c.user, c.snapshot, c.old)
		said := strings.Join(d.Changes, "; ") + d.Refusal
		if d.TakesOldUsers != c.takes || d.SetsLogin != c.sets || d.Typed != c.typed {
			t.Errorf("%s: got %+v", name, d)
		}
		if !strings.Contains(said, c.phrase) || (said == "") != (c.phrase == "") {
			t.Errorf("%s: got %q, want %q", name, said, c.phrase)
		}
	}
}
