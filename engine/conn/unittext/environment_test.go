package unittext

import (
	"slices"
	"testing"
)

// TestParseEnvironment has what systemd's own parser makes of such files.
func TestParseEnvironment(t *testing.T) {
	for text, want := range map[string][]Setting{
		"A=b\n":                         {{"", "A", "b", 1}},
		"\n # c=d\n;e=f\n  A = b  \n":   {{"", "A", "b", 4}},
		"A=\"b c\" \nB='d\"e'":          {{"", "A", "b c", 1}, {"", "B", "d\"e", 2}},
		"A=b\"c\"":                      {{"", "A", "b\"c\"", 1}},
		"A=b \\\n c\nB=d":               {{"", "A", "b  c", 1}, {"", "B", "d", 3}},
		"A=\"b\nc\"\nB=d":               {{"", "A", "b\nc", 1}, {"", "B", "d", 3}},
		"A=\"\\$b\\n\"":                 {{"", "A", "$b\\n", 1}},
		"export A=b\nno sign\n=c\nB=d#": {{"", "B", "d#", 4}},
		"A=\nB=''":                      {{"", "A", "", 1}, {"", "B", "", 2}},
		"A=b\r\nB=c\r\n":                {{"", "A", "b", 1}, {"", "B", "c", 2}},
	} {
		if got, _ := ParseEnvironment(text, CommentEnds); !slices.Equal(got, want) {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

func TestCommentRules(t *testing.T) {
	both := []Setting{{"", "A", "b", 2}, {"", "C", "d", 3}}
	for _, c := range []struct {
		comment string
		rule    CommentRule
		want    []Setting
	}{
		{`# x \`, CommentEnds, both},
		{`# x \`, CommentContinues, both[1:]},
		{`# x \\`, CommentContinues, both},
		{`# x \ `, CommentContinues, both},
	} {
		got, err := ParseEnvironment(c.comment+"\nA=b\nC=d\n", c.rule)
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%q with rule %d: got %+v, %v; want %+v", c.comment, c.rule, got, err, c.want)
		}
	}
}
