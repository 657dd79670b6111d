package advice

import (
	"os/exec"
	"strings"
	"testing"
)

func TestShell(t *testing.T) {
	words := []string{"a=b,c", "", "two words", "it's", "$HOME", "`id`", `\`, "*", "~", "a\nb", "\x01é"}
	out, err := exec.Command("sh", "-c", `printf '%s|' `+Shell(words...)).Output()
	if want := strings.Join(words, "|") + "|"; err != nil || string(out) != want {
		t.Errorf("got %q, %v, want %q", out, err, want)
	}
}

func TestComplete(t *testing.T) {
	s := Select("my `own` site.hcl", "pg")
	const flags = " --inventory 'my `own` site.hcl' --cluster pg"
	for message, want := range map[string]string{
		"it's " + Run("scale", "new=a") + " or " + Inline("check"): "it's `etcdplay run scale --var new=a" + flags + "` or `etcdplay check" + flags + "`",
		`after "x": ` + Run("x", "v=it's `\""):                     "after \"x\": `etcdplay run x --var 'v=it'\\''s `\"'" + flags + "`",
		Inline("plan", "x", "--cluster", "other"):                  "`etcdplay plan x --cluster other --inventory 'my `own` site.hcl'`",
		Inline("check", "-i", "other.hcl"):                         "",
		Inline("init", "--update"):                                 "`etcdplay init --update" + flags + "`",
		Inline("keys", "ls", "--", "-a*"):                          "`etcdplay keys ls" + flags + " -- '-a*'`",
		Inline("keys", "ls", "a -- b"):                             "`etcdplay keys ls 'a -- b'" + flags + "`",
		Inline("init", "node1"):                                    "",
		Inline("resume", "ID"):                                     "",
		"etcdplay check takes addresses":                           "",
		"the value \"see `etcdplay check`\" is wrong":              "",
		"sh ended with exit code 1: try `etcdplay check`":          "",
	} {
		if want == "" {
			want = message
		}
		if got := s.Complete(message); got != want || s.Complete(got) != want {
			t.Errorf("got %s, then %s, want %s", got, s.Complete(got), want)
		}
	}
}
