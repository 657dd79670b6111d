package check

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

func TestTimers(t *testing.T) {
	issue := func(days int) *x509.Certificate {
		template := &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}, NotAfter: healthy(3).Now.AddDate(0, 0, days)}
		pair, err := signing.Pair{}.Issue(template, signing.KindLike(nil))
		if err != nil {
			t.Fatal(err)
		}
		return pair.Cert
	}
	good, ending := string(signing.Encode(issue(300))), string(signing.Encode(issue(10)))
	trusted, serving := pki.Subjects(issue(300).RawSubject), []string{"https://10.0.0.8:2379", "https://10.0.0.2:2379"}
	for name, c := range map[string]struct {
		timer   facts.Timer
		accepts pki.Subjects
		want    string
	}{
		"it follows":                  {facts.Timer{Outdated: "x", FollowsAt: serving}, "", "timer-outdated note"},
		"it knows no serving member":  {facts.Timer{Outdated: "x", FollowsAt: []string{"https://10.0.0.9:2379"}}, "", "timer-outdated warning"},
		"it follows, but has failed":  {facts.Timer{Outdated: "x", FollowsAt: serving, Failed: true}, "", "timer-outdated warning"},
		"it follows, but is off":      {facts.Timer{Outdated: "x", FollowsAt: serving, Off: true}, "", "timer-off warning"},
		"a good certificate":          {facts.Timer{Certificate: good}, trusted, ""},
		"a certificate near its end":  {facts.Timer{Certificate: ending}, trusted, "timer-certificate warning"},
		"a certificate of another CA": {facts.Timer{Certificate: good}, "another CA", "timer-certificate warning"},
	} {
		f := healthy(3)
		f.Timers, f.Members[1].Certificates[0].Accepts = []facts.Timer{c.timer}, c.accepts
		var got string
		for _, found := range judge(f.Facts).Findings {
			if strings.HasPrefix(found.Code, "timer") {
				got += fmt.Sprint(found.Code, " ", found.Level)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
