package schedule

import (
	"crypto/x509"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

const site = `
inventory {
  language = 1
}

connection "ssh" {
  user           = "core"
  identity_files = ["id"]
  known_hosts    = "known_hosts"
}

cluster "prod" {
  scheme  = "https"
  members = ["a", "b"]

  tls {
    ca_file   = "pki/ca.pem"
    cert_file = "pki/c.pem"
    key_file  = "pki/k.pem"
  }

  auth {
    username = "root"
    PASSWORD
  }
}

host "a" {
  address = "10.0.0.1"
}

host "b" {
  address = "10.0.0.2"
}

host "nas" {
  address = "10.0.0.9"
}

backup "offsite" {
  recipients     = ["age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"]
  identity_files = ["private.key"]

  s3 {
    bucket = "backups"
    KEYS
  }
}

backup "nas" {
  directory = "/srv/backups"
  host      = "nas"
}

notify "ops" {
  URL
}
`

func prepare(t *testing.T, dir string, change []string, target Target) (Files, string) {
	t.Helper()
	src := strings.NewReplacer(append(change, "PASSWORD", `password_file = "password"`, "KEYS", `credentials_file = "aws"`, "URL", `url_file = "url"`)...).Replace(site)
	inv, found := inventory.Load(filepath.Join(dir, "inventory.hcl"), []byte(src))
	if found.HasErrors() {
		t.Fatal(found)
	}
	files, problems := Prepare(inv.Copy("prod"), target, "/etc/x")
	var text []string
	for _, p := range problems {
		text = append(text, p.Detail)
	}
	return files, strings.Join(text, "\n")
}

// TestPrepare checks what a host gets: no ssh key and no private key of age, and only the access keys
// that are needed.
func TestPrepare(t *testing.T) {
	dir := t.TempDir()
	keys := "[default]\naws_access_key_id = other\n\n[backup]\n# for backups\naws_access_key_id = A\naws_secret_access_key = S\n[last]\nx = y\n"
	if err := os.WriteFile(filepath.Join(dir, "aws"), []byte(keys), 0o600); err != nil {
		t.Fatal(err)
	}
	files, problems := prepare(t, dir, nil, Target{Host: "nas", Env: map[string]string{"AWS_PROFILE": "backup"}})
	if problems != "" {
		t.Fatal(problems)
	}
	if want := "[offsite]\naws_access_key_id = A\naws_secret_access_key = S\n"; files.Hidden["credentials"] != want {
		t.Errorf("got credentials %q, want %q", files.Hidden, want)
	}
	if got, want := slices.Sorted(maps.Keys(files.Secrets)), []string{"etcd-client-key.pem", "etcd-password", "notify-ops-url"}; !slices.Equal(got, want) {
		t.Errorf("got secrets %v, want %v", got, want)
	}
	if got := files.Secrets["etcd-client-key.pem"]; got != filepath.Join(dir, "pki/k.pem") {
		t.Errorf("the key is taken from %s", got)
	}
	if !slices.Equal(files.Backups, []string{"/srv/backups/prod"}) {
		t.Errorf("got directories %v", files.Backups)
	}
	text := files.Texts["inventory.hcl"]
	if strings.Contains(text, dir) || strings.Contains(text, "private.key") || strings.Contains(text, `"ssh"`) {
		t.Errorf("the copy names files of this machine:\n%s", text)
	}
	inv, found := inventory.Load("/etc/x/inventory.hcl", []byte(text))
	if found.HasErrors() {
		t.Fatalf("%v\n%s", found, text)
	}
	places := inv.Clusters[0].Backups
	if s := places[0].S3; s.CredentialsFile != "/etc/x/credentials" || s.Profile != "offsite" || places[1].Host != "" || inv.NeedsHosts("prod") {
		t.Errorf("the copy says\n%s", text)
	}

	// The URL of a notice is a secret too.
	files, problems = prepare(t, dir, []string{"URL", `url = "https://hooks.example.net/T0"`}, Target{Places: []string{}})
	if problems != "" || files.Hidden["notify-ops-url"] != "https://hooks.example.net/T0" || strings.Contains(files.Texts["inventory.hcl"], "T0") {
		t.Errorf("got %v, %s", files, problems)
	}

	// A playbook that logs in to members.
	files, problems = prepare(t, dir, nil, Target{Places: []string{}, Logins: map[string]bool{"a": true, "b": true}})
	if problems != "" || files.Secrets["ssh-key"] != filepath.Join(dir, "id") || files.Secrets["ssh-key-2"] != "" || len(files.Hidden) > 0 {
		t.Errorf("got %v, %v", files.Secrets, problems)
	}
}

// TestPrepareDerivesRecipients holds that a timer encrypts for the keys in identity_files, and does not get them.
func TestPrepareDerivesRecipients(t *testing.T) {
	const private, public = "AGE-SECRET-KEY-1KRHDSL0GGZLHF5HT2AQ9JY4AQKF457ZS2RED9KSP52FWSSRQ6W9Q52L8A3", "age1wltgr88zsrg93wseagptsuc6qq24xwzukffq52djvnm6v4799exqvkhvj6"
	dir := t.TempDir()
	prepareNAS := func() (Files, string) {
		return prepare(t, dir, []string{`host      = "nas"`, "host = \"nas\"\nidentity_files = [\"nas.key\"]"}, Target{Host: "nas", Places: []string{"nas"}})
	}
	if _, problems := prepareNAS(); !strings.Contains(problems, "nas.key: no such file") {
		t.Errorf("without the key, got %q", problems)
	}
	if err := os.WriteFile(filepath.Join(dir, "nas.key"), []byte(private), 0o600); err != nil {
		t.Fatal(err)
	}
	files, problems := prepareNAS()
	if problems != "" || !strings.Contains(files.Texts["inventory.hcl"], `recipients = ["`+public+`"]`) {
		t.Errorf("got %q and the copy\n%s", problems, files.Texts["inventory.hcl"])
	}
	if all := fmt.Sprint(files); strings.Contains(all, "nas.key") || strings.Contains(all, private) {
		t.Errorf("the host gets the private key: %s", all)
	}
}

func TestPrepareRefuses(t *testing.T) {
	none := Target{Places: []string{}}
	for _, test := range []struct {
		change []string
		target Target
		want   string
	}{
		{[]string{"PASSWORD", `password_env = "PW"`}, none, "password_file instead of password_env"},
		{[]string{"URL", `url_env = "HOOK"`}, none, "url_file instead of url_env"},
		{[]string{"KEYS", ""}, Target{Host: "nas", Env: map[string]string{"AWS_ACCESS_KEY_ID": "A"}}, "are in the variable AWS_ACCESS_KEY_ID"},
		{[]string{"KEYS", `credentials_command = ["pass", "s3"]`}, Target{Host: "nas"}, "Write the command's absolute path"},
		{[]string{"KEYS", `credentials_command = ["/home/me/keys"]`}, Target{Host: "nas"}, "the service has no access to /home"},
		{nil, Target{Host: "nas"}, "There is no file"},
		{[]string{`host      = "nas"`, ""}, Target{Host: "nas", Places: []string{"nas"}}, "is a directory on this machine, which nas cannot reach"},
		{[]string{"/srv/backups", "/home/backup/etcd"}, Target{Host: "nas", Places: []string{"nas"}}, "the service has no access to /home"},
		{[]string{"/srv/backups", "/var/tmp"}, Target{Host: "nas", Places: []string{"nas"}}, "the service has no access to /var/tmp"},
		{[]string{`identity_files = ["id"]`, ""}, Target{Places: []string{}, Logins: map[string]bool{"a": true}}, "Write identity_files in the connection"},
		{[]string{`identity_files = ["id"]`, ""}, Target{Places: []string{}, Logins: map[string]bool{"a": true}, OnlyForCertificate: true}, "without on_hosts"},
	} {
		if _, got := prepare(t, t.TempDir(), test.change, test.target); !strings.Contains(got, test.want) {
			t.Errorf("%v: got %q, want %q", test.change, got, test.want)
		}
	}
}

func TestPrepareRefusesSessionToken(t *testing.T) {
	dir := t.TempDir()
	keys := "[default]\naws_access_key_id = A\naws_secret_access_key = S\naws_session_token = T\n"
	if err := os.WriteFile(filepath.Join(dir, "aws"), []byte(keys), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, got := prepare(t, dir, nil, Target{Host: "nas"}); !strings.Contains(got, "have a session token") {
		t.Errorf("got %q", got)
	}
}

func TestAddSite(t *testing.T) {
	f := Files{Texts: map[string]string{}}
	got, err := f.AddSite("/etc/x", "/home/me/play/night/nightly.hcl", map[string][]byte{
		"/home/me/play/night/nightly.hcl": []byte("n"), "/home/me/play/lib/base.hcl": []byte("b"),
	})
	if err != nil || got != "/etc/x/site/night/nightly.hcl" || f.Texts["site/lib/base.hcl"] != "b" || f.Texts["site/night/nightly.hcl"] != "n" {
		t.Errorf("got %s, %v, %v", got, f.Texts, err)
	}
	if got := f.Folders(); !slices.Equal(got, []string{"site", "site/lib", "site/night"}) {
		t.Errorf("got folders %v", got)
	}
}

func TestPrepareKeepsKeyOfCA(t *testing.T) {
	ca, err := signing.Pair{}.Issue(&x509.Certificate{IsCA: true, BasicConstraintsValid: true}, signing.KindLike(nil))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, append(signing.EncodeKey(ca.Key), signing.Encode(ca.Cert)...), 0o600); err != nil {
		t.Fatal(err)
	}
	const tls = "ca_file   = \"pki/ca.pem\"\n    cert_file = \"pki/c.pem\"\n    key_file  = \"pki/k.pem\""
	for name, c := range map[string]struct {
		block  string
		target Target
	}{
		"of the tls block":          {`ca_file = "` + file + `"`, Target{Places: []string{}}},
		"of the certificates block": {"on_hosts = true", Target{Places: []string{}, Issued: "own", IssuerFile: file}},
	} {
		files, problems := prepare(t, t.TempDir(), []string{tls, c.block}, c.target)
		if problems != "" || len(files.Copies) > 0 || files.Texts["etcd-ca.pem"] != string(signing.Encode(ca.Cert)) {
			t.Errorf("%s: got the copies %v and the text %q; %s", name, files.Copies, files.Texts["etcd-ca.pem"], problems)
		}
	}
}
