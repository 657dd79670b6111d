package redact

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

func TestScrubForms(t *testing.T) {
	const secret = `p&ss'w"rd/+ß`
	var s Scrubber
	s.AddValue(cty.ObjectVal(map[string]cty.Value{
		"open":   cty.StringVal("nothing"),
		"hidden": cty.ListVal([]cty.Value{cty.StringVal(secret)}).Mark(engine.Sensitive),
	}))
	for _, form := range []string{
		secret, base64.StdEncoding.EncodeToString([]byte(secret)), url.QueryEscape(secret),
		fmt.Sprintf("%x", sha256.Sum256([]byte(secret))), fmt.Sprintf("%x", sha256.Sum256([]byte(secret+"\n"))),
		strings.ReplaceAll(secret, "'", `'\''`), `p&ss'w\"rd/+ß`, `p\u0026ss'w\"rd/+ß`,
	} {
		if got, want := s.String("a "+form+" b nothing"), "a (sensitive) b nothing"; got != want {
			t.Errorf("%q: got %q, want %q", form, got, want)
		}
	}
	s.Add("abc")
	if got := s.String("abc"); got != "abc" {
		t.Errorf("a secret of three bytes: got %q", got)
	}
}

func TestOverlappingSecrets(t *testing.T) {
	var s Scrubber
	s.Add("secret")
	s.Add("secretary")
	s.Add("tsec")
	want := "x (sensitive) y (sensitive) z (sensitive)secre\n"
	if got := s.String("x secret y secretary z secretsecre\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestScrubLines(t *testing.T) {
	var s Scrubber
	s.Add("first line\r\nsecond line\n")
	if got, want := s.String("+first line\n+second line\n"), "+(sensitive)\n+(sensitive)\n"; got != want {
		t.Errorf("a diff: got %q, want %q", got, want)
	}
}
