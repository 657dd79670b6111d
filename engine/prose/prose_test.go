package prose

import (
	"testing"
	"time"
)

func TestProse(t *testing.T) {
	for _, c := range [][2]string{
		{List(nil), ""},
		{List([]string{"a"}), "a"},
		{List([]string{"a", "b", "c"}), "a, b and c"},
		{Count(0, "key"), "0 keys"},
		{Count(1, "entry"), "1 entry"},
		{Count(2, "entry"), "2 entries"},
		{Count(12000, "key"), "12000 keys"},
		{Duration(26 * time.Hour), "26h"},
		{Duration(90 * time.Minute), "1h30m"},
		{Duration(70 * time.Second), "1m10s"},
		{Shorten("äöü", 3), "äöü"},
		{Shorten("äöüß", 3), "äöü…"},
		{Shorten("\x00\x1b\xff\x00", 3), "\x00\x1b\xff…"},
		{OneLine(" a\n\tb \n"), "a b"},
		{LastLine("a\r\n b\xff\r\n\n"), "b\uFFFD"},
		{LastLine([]byte(nil)), ""},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
