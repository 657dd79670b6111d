package approval

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/planfile"
)

// TestFirstFormat reads a plan that two people approved when approvals were new, one of them with
// ssh-keygen. Every later version has to accept it.
func TestFirstFormat(t *testing.T) {
	text, err := os.ReadFile("testdata/plan.json")
	if err != nil {
		t.Fatal(err)
	}
	f, err := planfile.Read(text)
	if err != nil {
		t.Fatal(err)
	}
	people, err := os.ReadFile("testdata/approvers")
	if err != nil {
		t.Fatal(err)
	}
	signers, found := ReadSigners("approvers", people)
	if len(found) > 0 {
		t.Fatal(found)
	}
	got := signers.Check(f.Hash, f.Approvals, time.Now())
	if len(got) != 2 || got[0].By != "alice@example.com" || got[0].Problem != "" || got[1].By != "bob@example.com" || got[1].Problem != "" {
		t.Errorf("got %+v", got)
	}
}

// TestOnePerson has one person sign with two keys, in files that name the person in several ways.
func TestOnePerson(t *testing.T) {
	f := newFolder(t)
	var both []planfile.Signature
	for _, name := range []string{"a", "b"} {
		f.newKey(name, "-t", "ed25519")
		s, err := Sign(hash, f.signers(ssh.Config{IdentityFiles: []string{f.path(name)}})[0])
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, s)
	}
	keys := strings.NewReplacer("KEY1", f.read("a.pub"), "KEY2", f.read("b.pub"))
	for file, want := range map[string]int{
		"alice@example.com KEY1\nbob@example.com KEY2":                                 2,
		"alice@example.com KEY1\nAlice@Example.com KEY2":                               1,
		"alice@work KEY1\nalice@home KEY1\nalice@home KEY2":                            1,
		"alice@work KEY1\nalice@home namespaces=\"git\" KEY1\nalice@home KEY2":         1,
		"alice@work KEY1\nalice@home valid-before=\"20200101Z\" KEY1\nalice@home KEY2": 1,
	} {
		signers, _ := ReadSigners("allowed", []byte(keys.Replace(file)))
		counted := slices.DeleteFunc(signers.Check(hash, both, time.Now()), func(c Checked) bool { return c.Problem != "" })
		if people := signers.People(time.Now()); len(counted) != want || people != want {
			t.Errorf("%q: %d approvals of %d people count, want %d", file, len(counted), people, want)
		}
	}
}
