package input

import (
	"testing"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

func FuzzProtect(f *testing.F) {
	for _, text := range []string{"", "café", "cafe\u0301", "\u212b\u0301a", "\u1112\u1161\u11ab", "\ufdd0000041", "a\u0315\u0300b", "\u0301"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := Restore(norm.NFC.String("x " + Protect(text))); utf8.ValidString(text) && got != "x "+text {
			t.Errorf("got %+q, want %+q after x", got, text)
		}
	})
}
