package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func TestCredentialsFileForms(t *testing.T) {
	s := &engine.S3{CredentialsFile: filepath.Join(t.TempDir(), "credentials"), Profile: "p"}
	const plain = "[p]\naws_access_key_id = A \n  aws_secret_access_key = S\n"
	wide := "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00"
	for _, text := range []string{plain, wide, "\uFEFF" + plain, strings.ReplaceAll(plain, "\n", "\r")} {
		if err := os.WriteFile(s.CredentialsFile, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if v, err := logIn(s).GetWithContext(nil); err != nil || v.AccessKeyID != "A" || v.SecretAccessKey != "S" {
			t.Errorf("%q: got %+v, %v", text, v, err)
		}
	}
	if err := os.Truncate(s.CredentialsFile, 2<<20); err != nil {
		t.Fatal(err)
	}
	if _, err := logIn(s).GetWithContext(nil); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("a large file: got %v", err)
	}
}
