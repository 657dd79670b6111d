package pki

import (
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/signing"
)

func TestDamagedPEMIsDescribed(t *testing.T) {
	authority := must(signing.Pair{}.Issue(authorityFor(time.Hour), signing.KindLike(nil)))
	intact := string(Chain{authority.Cert}.Encode())
	for _, c := range []struct{ text, want string }{
		{strings.TrimSpace(intact) + intact, "joined without a line break"},
		{intact[:len(intact)/2], "truncated"},
		{strings.ReplaceAll(intact, "\n", `\n`), "on one line"},
		{strings.Replace(intact, "\n", "\n?", 2), "is damaged"},
	} {
		if _, err := ParseChain([]byte(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}
