package accounts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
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
		d := Restore().Decide(c.user, c.snapshot, c.old)
		said := strings.Join(d.Changes, "; ") + d.Refusal
		if d.TakesOldUsers != c.takes || d.SetsLogin != c.sets || d.Typed != c.typed {
			t.Errorf("%s: got %+v", name, d)
		}
		if !strings.Contains(said, c.phrase) || (said == "") != (c.phrase == "") {
			t.Errorf("%s: got %q, want %q", name, said, c.phrase)
		}
		undo := Undo().Decide(c.user, c.snapshot, c.old)
		if said := fmt.Sprint(undo.Changes, undo.Question, undo.Refusal); strings.Contains(said, "snapshot") || strings.Contains(said, "the restore ") {
			t.Errorf("%s: got %q for an undo, want the old data instead of a snapshot", name, said)
		}
	}
}

func TestSummaryNamesOnlyWhatChanges(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ user, password, role, want string }{
		{"ops", "new", "root", ""},
		{"ops", "new", "reader", "the user ops gets the role root"},
		{"ops", "old", "root", "the user ops gets the inventory's password"},
		{"ops", "old", "reader", "the user ops gets the inventory's password and the role root"},
		{"root", "new", "reader", "the user root gets the role root"},
		{"root", "old", "root", "the user root gets the inventory's password"},
	} {
		hash, hashErr := bcrypt.GenerateFromPassword([]byte(c.password), bcrypt.MinCost)
		user, userErr := proto.Marshal(&authpb.User{Password: hash, Roles: []string{c.role}})
		if err := errors.Join(hashErr, userErr); err != nil {
			t.Fatal(err)
		}
		var inventory engine.Cluster
		inventory.Auth.Username, inventory.Auth.PasswordFile = c.user, file
		data := renewal.Accounts{
			Auth:  []renewal.Entry{{Name: []byte("authEnabled"), Value: []byte{1}}},
			Users: []renewal.Entry{{Name: []byte(c.user), Value: user}},
		}
		d := Restore().Decide(c.user, Summarize(inventory, data), nil)
		if got := strings.Join(d.Changes, "; "); got != c.want || d.SetsLogin != (c.want != "") {
			t.Errorf("%+v: got %+v", c, d)
		}
	}
}
