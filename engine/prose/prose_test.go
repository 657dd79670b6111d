package prose

import "testing"

func TestProse(t *testing.T) {
	for _, c := range [][2]string{
		{List(nil), ""},
		{List([]string{"a"}), "a"},
		{List([]string{"a", "b", "c"}), "a, b and c"},
		{Count(0, "key"), "0 keys"},
		{Count(1, "entry"), "1 entry"},
		{Count(2, "entry"), "2 entries"},
		{OneLine(" a\n\tb \n"), "a b"},
		{LastLine("a\r\n b\xff\r\n\n"), "b\uFFFD"},
		{LastLine([]byte(nil)), ""},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
