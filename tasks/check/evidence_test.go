package check

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/configure"
)

// advice is a finding with what ends it, in one line.
func advice(f Finding) string {
	text := fmt.Sprintf("%s %s %s", f.Level, f.Code, f.About)
	if f.Need != "" {
		text += fmt.Sprintf(", needs %s %v", f.Need, f.Hosts)
	}
	for _, r := range f.Remedies {
		text += ", " + strings.Join(append([]string{r.Playbook}, r.Vars...), " ")
		if r.Manual {
			text += " by hand"
		}
	}
	return text
}

// TestJudgeEvidence changes one thing in a healthy cluster of three, and expects the findings on it.
func TestJudgeEvidence(t *testing.T) {
	const usage, expired = "peer.pem lacks the extended key usage clientAuth", "peer.pem is expired"
	for name, c := range map[string]struct {
		change  func(f *Facts)
		only    string // the code of the findings that count; "" for all
		want    string // as advice writes them, one a line
		says    string // a part of the cause and cure of the first one
		verdict string
	}{
		"wrong files on two hosts": {
			change: func(f *Facts) {
				f.Hosts[0].CertificateProblems, f.Hosts[2].CertificateProblems = []string{usage}, []string{usage}
			},
			want: "warning certificate-unusable a and c, needs certificate [a c]", says: "On a and c, " + usage + ". Put",
		},
		"wrong files, and no member answers": {
			change: func(f *Facts) {
				f.Cluster, f.Members = world.Cluster{Why: "no endpoint answers"}, nil
				f.Hosts[1].CertificateProblems = []string{usage}
			},
			only: "certificate-unusable", want: "critical certificate-unusable b, needs certificate [b]",
		},
		"expired in the file, and shown": {
			change: func(f *Facts) {
				f.Hosts[1].CertificateProblems, f.Hosts[1].certificates.Expired = []string{expired}, []string{expired}
				f.Members[1].Certificates[1].Until = now.AddDate(0, 0, -1)
				f.Members[2].Certificates[1].Until = now.AddDate(0, 0, 3)
			},
			want: "critical certificate-expires b and c, needs certificate [b]",
		},
		"expires soon": {
			change: func(f *Facts) { f.Members[2].Certificates[1].Until = now.AddDate(0, 0, 3) },
			want:   "critical certificate-expires c",
		},
		"wrong name": {
			change: func(f *Facts) { f.Members[2].Certificates[1].WrongName = "10.0.0.3" },
			want:   "warning certificate-name c, needs certificate [c]",
		},
		"a member has not read its authorities": {
			change: func(f *Facts) { f.Hosts[1].certificates.Refuses = []string{"a", "c"} },
			want:   "warning authority-not-loaded b, start-member hosts=b restart=true",
		},
		"the program is gone": {
			change: func(f *Facts) {
				f.Hosts[0].Next = &configure.NextStart{Problems: []string{"it is gone"}, ProgramFails: true}
			},
			want: "warning next-start-fails a, needs program [a]",
		},
		"a setting would be refused": {
			change: func(f *Facts) { f.Hosts[0].Next = &configure.NextStart{Problems: []string{"invalid value"}} },
			want:   "warning next-start-fails a, needs settings [a]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(3)
			c.change(&f)
			r := Judge(f)
			var got []string
			for _, found := range r.Findings {
				if c.only != "" && found.Code != c.only {
					continue
				}
				if text := found.Cause + " " + found.Cure; got == nil && !strings.Contains(text, c.says) {
					t.Errorf("it says %q, want %q in it", text, c.says)
				}
				got = append(got, advice(found))
			}
			if text := strings.Join(got, "\n"); text != c.want {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
			if c.verdict != "" && r.Verdict != c.verdict {
				t.Errorf("verdict is %q, want %q", r.Verdict, c.verdict)
			}
		})
	}
}
