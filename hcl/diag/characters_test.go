package diag

import "testing"

func TestUnusualSpace(t *testing.T) {
	for s, want := range map[string]string{
		"a b": "", "Grüße\t": "", "👩\u200d🔧": "", "a\u00a0b": "no-break space", "a\u200b": "zero-width space", "\ufeffa": "byte order mark",
	} {
		if at, got := UnusualSpace(s); got != want || (at < 0) != (want == "") {
			t.Errorf("%q: got %q at %d, want %q", s, got, at, want)
		}
	}
}

func TestEncodingProblem(t *testing.T) {
	for text, want := range map[string]string{
		"a = 1\n":               "",
		"":                      "",
		"\xff\xfea\x00":         "has a NUL byte at offset 3, as binary files and UTF-16 do. Save it as UTF-8.",
		"a\x00 \x00=\x00":       "has a NUL byte at offset 1, as binary files and UTF-16 do. Save it as UTF-8.",
		"\x00a\x00 \x00=":       "has a NUL byte at offset 0, as binary files and UTF-16 do. Save it as UTF-8.",
		"ab\x00cd":              "has a NUL byte at offset 2, as binary files and UTF-16 do. Save it as UTF-8.",
		"cut in \xc3":           "has an invalid UTF-8 byte at offset 7. Save it as UTF-8.",
		"K\xf6ln, in latin-1\n": "has an invalid UTF-8 byte at offset 1. Save it as UTF-8.",
	} {
		if got := EncodingProblem([]byte(text)); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
