package redact

import "testing"

func TestJSONStaysValid(t *testing.T) {
	var s Scrubber
	s.Add("true")
	s.Add("2379")
	for documents, want := range map[string]string{
		`{"a":true,"b":"is true"}`:         `{"a":true,"b":"is (sensitive)"}`,
		"[12379]\n[\"2379\"]\n":            "[12379]\n[\"(sensitive)\"]\n",
		`{"a":true,"password":"unmarked"}`: `{"a":true,"password":"(sensitive)"}`,
		`not JSON, but true`:               `not JSON, but (sensitive)`,
	} {
		if got := JSON(documents, s.String); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
