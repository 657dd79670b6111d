package pki

import (
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// readRecipes returns the manual's commands for a CA and for a client's certificate.
func readRecipes() string {
	page := must(os.ReadFile("../../docs/how-to/install.md"))
	return strings.Join(regexp.MustCompile(`(?m)^    (mkdir|cd|openssl|printf) .*`).FindAllString(string(page), -1), "\n")
}

// runRecipes returns the directory of the CA.
func runRecipes(t *testing.T, script string) string {
	t.Helper()
	if _, err := exec.LookPath("openssl"); err != nil {
		conntest.Skip(t, "needs openssl")
	}
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(cmd.Environ(), "HOME="+cmd.Dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return cmd.Dir + "/etcd-ca/"
}

func TestManualCA(t *testing.T) {
	const verify = "\nopenssl verify -x509_strict -purpose sslclient -CAfile ca.pem app.pem"
	withoutUsage := regexp.MustCompile(`-addext \S+`).ReplaceAllString(readRecipes(), "")
	for script, want := range map[string]string{readRecipes() + verify: "", withoutUsage: "CN=etcd-ca"} {
		dir := runRecipes(t, script)
		roots, client := must(ReadChain("", dir+"ca.pem")).Pool(), must(ReadChain("", dir+"app.pem"))
		if _, err := client.verify(roots, x509.ExtKeyUsageClientAuth, time.Now()); err != nil {
			t.Error(err)
		}
		if got := client.FindCAWithoutKeyUsage(roots); got != want {
			t.Errorf("got %q as the CA without key usage, want %q", got, want)
		}
	}
}

func TestExplicitCurve(t *testing.T) {
	dir := runRecipes(t, strings.ReplaceAll(readRecipes(), "named_curve", "explicit"))
	_, ofCertificate := ReadChain("ca_file", dir+"ca.pem")
	_, ofKey := ReadKey("ca_key_file", dir+"ca-key.pem")
	for _, err := range []error{ofCertificate, ofKey} {
		if err == nil || !strings.Contains(err.Error(), "explicit curve parameters") {
			t.Errorf("got %v, want an error about the curve", err)
		}
	}
}

func TestManualHasOneRecipe(t *testing.T) {
	options := regexp.MustCompile(`openssl req -x509 .*? -subj`)
	want := options.FindString(readRecipes())
	for _, page := range must(filepath.Glob("../../docs/*/*.md")) {
		text := strings.ReplaceAll(string(must(os.ReadFile(page))), "\\\n  ", "")
		for _, got := range options.FindAllString(text, -1) {
			if got != want {
				t.Errorf("%s: got %s, want %s", page, got, want)
			}
		}
	}
}
