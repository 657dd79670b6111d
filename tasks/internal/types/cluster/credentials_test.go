package cluster

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// savedAs is text as editors of other systems save it.
var savedAs = map[string]func(text string) []byte{
	"UTF-8":           func(text string) []byte { return []byte(text) },
	"with a BOM":      func(text string) []byte { return []byte("\uFEFF" + text) },
	"with CRLF":       func(text string) []byte { return []byte(strings.ReplaceAll(text, "\n", "\r\n")) },
	"by an old Mac":   func(text string) []byte { return []byte(strings.ReplaceAll(text, "\n", "\r")) },
	"UTF-16, little":  func(text string) []byte { return utf16Of("\uFEFF"+text, 0) },
	"UTF-16, big":     func(text string) []byte { return utf16Of("\uFEFF"+text, 1) },
	"BOM and CRLF":    func(text string) []byte { return []byte("\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n")) },
	"without the end": func(text string) []byte { return []byte(strings.TrimSuffix(text, "\n")) },
}

// utf16Of is text in UTF-16, the high byte first if high is 1.
func utf16Of(text string, high int) (raw []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		pair := []byte{byte(unit), byte(unit >> 8)}
		raw = append(raw, pair[high], pair[1-high])
	}
	return raw
}

// TestSavedCredentials holds that files are read alike however they were saved.
func TestSavedCredentials(t *testing.T) {
	files := authority(t)
	for name, save := range savedAs {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			again := func(from string) string {
				text, err := os.ReadFile(from)
				if err != nil {
					t.Fatal(err)
				}
				return written(t, dir, filepath.Base(from), save(string(text)))
			}
			config, err := etcdclient.ClientTLS(engine.TLS{CAFile: again(files.CAFile), CertFile: again(files.CertFile), KeyFile: again(files.KeyFile), ServerName: "etcd"})
			if err != nil {
				t.Fatal(err)
			}
			pair, err := config.GetClientCertificate(nil)
			if err != nil || pair.Leaf.Subject.CommonName != "etcd" || config.ServerName != "etcd" {
				t.Errorf("got %+v, %v", pair, err)
			}
			if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: config.RootCAs}); err != nil {
				t.Error(err)
			}
			password, err := credential.Password(engine.Auth{Username: "root", PasswordFile: written(t, dir, "password", save("sécret \n"))})
			if err != nil || password != "sécret " {
				t.Errorf("the password: got %q, %v", password, err)
			}
		})
	}
}

// TestIndentedCredentials reads certificates as they are copied from YAML.
func TestIndentedCredentials(t *testing.T) {
	files := authority(t)
	text, err := os.ReadFile(files.CAFile)
	if err != nil {
		t.Fatal(err)
	}
	indented := written(t, t.TempDir(), "ca.pem", []byte("  "+strings.ReplaceAll(string(text), "\n", "\n  ")))
	if _, err := etcdclient.ClientTLS(engine.TLS{CAFile: indented}); err != nil {
		t.Error(err)
	}
}

// TestNonPEM says why etcd finds no certificate in a file on its host.
func TestNonPEM(t *testing.T) {
	text, err := os.ReadFile(authority(t).CAFile)
	if err != nil {
		t.Fatal(err)
	}
	for want, file := range map[string][]byte{
		"":                      []byte("text"),
		"it is empty":           []byte("\n"),
		"a byte order mark":     append([]byte("\uFEFF"), text...),
		"save it as UTF-8":      utf16Of("\uFEFF"+string(text), 0),
		"it contains \"OTHER\"": pem.EncodeToMemory(&pem.Block{Type: "OTHER"}),
	} {
		_, err := pki.ParseChain(file)
		if got := strings.TrimPrefix(err.Error(), "contains no PEM certificate"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func written(t *testing.T, dir, name string, text []byte) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestUnusableCredentials holds that the file, its argument and what is wrong with
// it are named.
func TestUnusableCredentials(t *testing.T) {
	good, other := authority(t), authority(t)
	dir := t.TempDir()
	ca, err := os.ReadFile(good.CAFile)
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(ca)
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("x")})
	old := pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "x"}, Bytes: []byte("x")})
	for name, c := range map[string]struct {
		files engine.TLS
		want  string
	}{
		"no CA file":       {engine.TLS{CAFile: "/no/such"}, "open /no/such: no such file or directory (ca_file)"},
		"an empty CA":      {engine.TLS{CAFile: written(t, dir, "empty", nil)}, "empty (ca_file) contains no PEM certificate: it is empty"},
		"a CA in DER":      {engine.TLS{CAFile: written(t, dir, "der", block.Bytes)}, "use openssl x509 -inform DER for a certificate"},
		"a key as CA":      {engine.TLS{CAFile: good.KeyFile}, "key.pem (ca_file) contains no PEM certificate: it contains \"EC PRIVATE KEY\""},
		"a CA in UTF-16":   {engine.TLS{CAFile: written(t, dir, "wide", utf16Of(string(ca), 0))}, "UTF-16 without a byte order mark"},
		"a damaged CA":     {engine.TLS{CAFile: written(t, dir, "damaged", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("x")}))}, "is damaged in certificate 1"},
		"half a pair":      {engine.TLS{CertFile: good.CertFile}, "cert_file and key_file are required together"},
		"of two pairs":     {engine.TLS{CertFile: good.CertFile, KeyFile: other.KeyFile}, other.KeyFile + " (key_file) does not match the certificate in " + good.CertFile + " (cert_file)"},
		"no key in it":     {engine.TLS{CertFile: good.CertFile, KeyFile: good.CertFile}, "(key_file) contains no PEM private key: it contains \"CERTIFICATE\""},
		"encrypted":        {engine.TLS{CertFile: good.CertFile, KeyFile: written(t, dir, "key", encrypted)}, "openssl pkey -in " + filepath.Join(dir, "key")},
		"encrypted by 1.0": {engine.TLS{CertFile: good.CertFile, KeyFile: written(t, dir, "old", old)}, "is encrypted"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := etcdclient.ClientTLS(c.files); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
	auth := engine.Auth{Username: "root", PasswordFile: written(t, dir, "password", utf16Of("secret", 0))}
	if _, err := credential.Password(auth); err == nil || !strings.Contains(err.Error(), "save it as UTF-8") {
		t.Errorf("a password in UTF-16: got %v", err)
	}
	for password, want := range map[string]string{"a ": "ends with a space", " a": "begins with a space", "a\nb": "several lines", "a\t": "invisible"} {
		if err := etcdclient.LoginRefused(auth, password, "no", nil); !strings.Contains(err.Error(), want) || !etcdclient.CredentialsRefused(err) {
			t.Errorf("%q: got %v, want %q", password, err, want)
		}
	}
	if err := etcdclient.LoginRefused(auth, "a b", "no", nil); strings.Contains(err.Error(), ";") {
		t.Errorf("nothing is unusual: got %v", err)
	}
}
