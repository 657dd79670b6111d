package approval

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/planfile"
)

// TestLines has each line decide about a signature here and in ssh-keygen. KEY is alice's key, and CA
// has certified it for alice@example.com and admin.
func TestLines(t *testing.T) {
	f := newFolder(t)
	f.newKey("ca", "-t", "ed25519")
	f.newKey("alice", "-t", "ed25519")
	f.newKey("other", "-t", "ed25519")
	signed := map[string]planfile.Signature{}
	for name, args := range map[string][]string{
		"certificate": {"-n", "alice@example.com,admin", "-V", "-1h:+1h"},
		"expired":     {"-n", "alice@example.com", "-V", "-2h:-1h"},
		"host's":      {"-n", "alice@example.com", "-h"},
		"restricted":  {"-n", "alice@example.com", "-O", "source-address=10.0.0.0/8"},
	} {
		f.write(name, f.read("alice")+"\n")
		f.write(name+".pub", f.read("alice.pub")+"\n")
		f.keygen(append([]string{"-q", "-s", "ca", "-I", "id"}, append(args, name+".pub")...)...)
		for i, key := range f.signers(ssh.Config{IdentityFiles: []string{f.path(name)}}) {
			s, err := Sign(hash, key)
			if err != nil {
				t.Fatal(err)
			}
			if signed["key"] = s; i == 0 {
				signed[name] = s
			}
		}
	}
	for _, row := range []struct {
		signer, line string
		by           string // "" if nobody may sign
		left         string // of the warning, if the line cannot be used
	}{
		{signer: "key", line: `alice@example.com KEY`, by: "alice@example.com"},
		{signer: "key", line: "\t alice@example.com \t KEY with a comment\r", by: "alice@example.com"},
		{signer: "key", line: `"alice@example.com" KEY`, by: "alice@example.com"},
		{signer: "key", line: `ops,alice@example.com KEY`, by: "ops"},
		{signer: "key", line: `*@example.com KEY`, by: "*@example.com"},
		{signer: "key", line: `!bob@example.com,*@example.com KEY`, by: "*@example.com"},
		{signer: "key", line: `alice@example.com,!alice@example.com KEY`},
		{signer: "key", line: `*@example.com,!* KEY`},
		{signer: "key", line: `alice@example.com OTHER`},
		{signer: "key", line: `#alice@example.com KEY`},
		{signer: "key", line: `alice@example.com namespaces="file,etcdplay-*" KEY`, by: "alice@example.com"},
		{signer: "key", line: `alice@example.com NameSpaces="etcdplay-plan",valid-after="20200101" KEY`, by: "alice@example.com"},
		{signer: "key", line: `alice@example.com namespaces="git" KEY`},
		{signer: "key", line: `alice@example.com namespaces="*,!etcdplay-plan" KEY`},
		{signer: "key", line: `alice@example.com valid-before="20200101Z" KEY`},
		{signer: "key", line: `alice@example.com valid-before="209901011200Z" KEY`, by: "alice@example.com"},
		{signer: "key", line: `alice@example.com valid-after="20990101120000utc" KEY`},
		{signer: "key", line: `alice@example.com cert-authority KEY`},
		{signer: "key", line: `alice@example.com cert-authority CA`},
		{signer: "certificate", line: `alice@example.com cert-authority CA`, by: "alice@example.com"},
		{signer: "certificate", line: `*@example.com cert-authority,namespaces="etcdplay-plan" CA`, by: "alice@example.com"},
		{signer: "certificate", line: `bob@example.com cert-authority CA`},
		{signer: "certificate", line: `alice@example.com CA`},
		{signer: "certificate", line: `alice@example.com cert-authority OTHER`},
		{signer: "certificate", line: `alice@example.com KEY`},
		{signer: "expired", line: `alice@example.com cert-authority CA`},
		{signer: "host's", line: `alice@example.com cert-authority CA`},
		{signer: "restricted", line: `alice@example.com cert-authority CA`, by: "alice@example.com"},

		{signer: "key", line: `KEY`, left: "Write a name"},
		{signer: "key", line: `alice@example.com`, left: "missing key"},
		{signer: "key", line: `"alice@example.com KEY`, left: "quote"},
		{signer: "key", line: `alice@example.com ssh-ed25519 AAAA`, left: "invalid key"},
		{signer: "key", line: `alice@example.com namespace="x" KEY`, left: `unknown option "namespace"`},
		{signer: "key", line: `alice@example.com namespaces=x KEY`, left: "missing start quote"},
		{signer: "key", line: `alice@example.com valid-before="tomorrow" KEY`, left: "invalid time"},
		{signer: "key", line: `alice@example.com valid-before="20200101",valid-after="20210101" KEY`, left: "is not after"},
		{signer: "key", line: `alice@example.com namespaces="a",namespaces="b" KEY`, left: "multiple"},
	} {
		line := strings.NewReplacer("KEY", f.read("alice.pub"), "OTHER", f.read("other.pub"), "CA", f.read("ca.pub")).Replace(row.line)
		text := "# people\r\n\n" + line + "\n"
		all, found := ReadSigners("allowed", []byte(text))
		switch {
		case row.left == "" && len(found) > 0, row.left != "" && (len(found) != 1 || !strings.Contains(found[0].Detail, row.left)):
			t.Errorf("%s: got findings %+v, want %q", row.line, found, row.left)
		case row.left != "" && (found[0].Subject.Start.Line != 3 || text[found[0].Subject.Start.Byte:found[0].Subject.End.Byte] != line):
			t.Errorf("%s: the finding is about another line: %+v", row.line, found[0].Subject)
		}
		got := all.Check(hash, []planfile.Signature{signed[row.signer]}, time.Now())[0]
		if got.By != row.by || got.Problem == "" != (row.by != "") {
			t.Errorf("%s of %s: got %+v, want by %q", row.line, row.signer, got, row.by)
		}
		name := row.by
		if name == "" || hasWildcard(name) {
			name = "alice@example.com"
		}
		if err := f.accepted(text, name, signed[row.signer]); (err == nil) != (row.by != "") {
			t.Errorf("%s of %s: want by %q, and ssh-keygen says: %v", row.line, row.signer, row.by, err)
		}
	}
}

// TestLinesBeyondLibrary has the lines that the library alone would read otherwise.
func TestLinesBeyondLibrary(t *testing.T) {
	f := newFolder(t)
	f.newKey("alice", "-t", "ed25519")
	key := strings.Join(strings.Fields(f.read("alice.pub"))[:2], " ")
	for line, people := range map[string]int{
		`alice valid-before="20990101UTC" KEY`: 1,
		`alice valid-after="19700101Z" KEY`:    1,
		`alice KEY valid-before="soon"`:        1,
		`alice valid-before="20990231Z" KEY`:   0,
		`alice valid-after="20200100" KEY`:     0,
		"alice KEY\x00":                        0,
		"alice\rKEY":                           0,
	} {
		all, found := ReadSigners("allowed", []byte(strings.Replace(line, "KEY", key, 1)+"\n"))
		if got := all.People(time.Now()); got != people || len(found) != 1-people {
			t.Errorf("%q: got %d people and %+v, want %d", line, got, found, people)
		}
	}
}

// TestPeople counts people and not keys.
func TestPeople(t *testing.T) {
	f := newFolder(t)
	keys := map[string]string{}
	var signed []planfile.Signature
	for _, name := range []string{"A", "B", "C"} {
		f.newKey(name, "-t", "ed25519")
		keys[name] = f.read(name + ".pub")
		s, err := Sign(hash, f.signers(ssh.Config{IdentityFiles: []string{f.path(name)}})[0])
		if err != nil {
			t.Fatal(err)
		}
		signed = append(signed, s)
	}
	for _, row := range []struct {
		lines  []string
		people int
		by     []string // whose approvals count, if all three keys have approved
	}{
		{[]string{"alice A", "bob B", "carol C"}, 3, []string{"alice", "bob", "carol"}},
		{[]string{"alice A", "alice B"}, 1, []string{"alice"}},
		{[]string{"alice A", "alice@example.com,alice B", "bob C"}, 2, []string{"alice", "bob"}},
		{[]string{"alice,bob A", "bob B", "alice C"}, 2, []string{"bob", "alice"}},
		{[]string{"*@example.com A", "alice@example.com B", "bob@example.com C"}, 2, []string{"alice@example.com", "bob@example.com"}},
		{[]string{"*@example.com A", "a?ice@* B"}, 1, []string{"*@example.com"}},
		{[]string{"alice A", `bob namespaces="git" B`, `carol valid-before="20200101" C`}, 1, []string{"alice"}},
		{[]string{"alice,bob cert-authority A", "bob B"}, 2, []string{"bob"}},
		{[]string{"*@example.com cert-authority A"}, math.MaxInt, nil},
		{nil, 0, nil},
	} {
		text := strings.NewReplacer("A", keys["A"], "B", keys["B"], "C", keys["C"]).Replace(strings.Join(row.lines, "\n"))
		all, found := ReadSigners("allowed", []byte(text))
		if len(found) > 0 {
			t.Fatalf("%q: %v", row.lines, found)
		}
		if got := all.People(time.Now()); got != row.people {
			t.Errorf("%q: got %d people, want %d", row.lines, got, row.people)
		}
		var by []string
		for _, c := range all.Check(hash, signed, time.Now()) {
			if c.Problem == "" {
				by = append(by, c.By)
			}
		}
		if !slices.Equal(by, row.by) {
			t.Errorf("%q: got approvals by %q, want %q", row.lines, by, row.by)
		}
	}
}
