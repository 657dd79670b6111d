package labtest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// TestStoryYear keeps a nightly backup going through the jobs of every year. The operator accepts the
// edits of the inventory, and types only what a run names.
func TestStoryYear(t *testing.T) {
	s := newStory(t, "3.5", "flags-in-unit")
	s.etcdplay(0, "schedule", "backup", "--on", hostName(nas), "--at", "04:00", "--yes")
	s.goodNight()
	old := s.createAuthority("old")

	const spares = "demo-etcd-4,demo-etcd-5,demo-etcd-6"
	screen, _ := s.atTerminal(slices.Concat([]string{"run", "enable-tls", "--var", "client_cert_auth=true", "--var", "spares=" + spares}, old)...)
	s.goodNight()
	s.says(s.etcdplay(2, "schedule", "backup", "--on", hostName(nas), "--at", "04:00", "--yes"), "on_hosts")
	s.useOwnCertificate("old")
	s.updateTimer(screen)
	s.atTerminal("run", "enable-tls", "--var", "close_http=true")
	s.goodNight()

	s.edit("password", func(string) string { return "Zq9root\n" })
	s.runAndUpdate("enable-auth", "--var", "password_file="+filepath.Join(s.files, "password"))

	s.runAndUpdate("renew-certificates", old...)

	rotation := s.createAuthority("new")
	s.runAndUpdate("rotate-ca", rotation...)
	s.runAndUpdate("rotate-ca", rotation...)
	s.atTerminal(slices.Concat([]string{"run", "rotate-ca"}, rotation)...)
	s.goodNight()

	s.atTerminal(slices.Concat([]string{"run", "first-certificates", "--var", "hosts=" + spares}, rotation)...)
	screen, _ = s.atTerminal("run", "move-cluster", "--var", "to="+spares)
	s.expectOnlyQuestions()
	s.expectTimerFollows(screen)
}

// createAuthority returns the arguments that have a new authority sign.
func (s *story) createAuthority(name string) []string {
	ca, key := s.createCertificate(name, name, "-days", "3650")
	return []string{"--var", "ca_file=" + ca, "--var", "ca_key_file=" + key}
}

// useOwnCertificate replaces the tls block of the inventory.
func (s *story) useOwnCertificate(authority string) {
	s.createCertificate("operator", "operator", "-days", "365", "-CA", authority+".pem", "-CAkey", authority+"-key.pem", "-addext", "basicConstraints=CA:FALSE")
	trusted, err := os.ReadFile(filepath.Join(s.files, authority+".pem"))
	if err != nil {
		s.t.Fatal(err)
	}
	s.edit("trusted.pem", func(string) string { return string(trusted) })
	s.edit("inventory.hcl", func(text string) string {
		return regexp.MustCompile(`(?s)\btls \{.*?\}`).ReplaceAllString(text,
			"tls {\nca_file = \"trusted.pem\"\ncert_file = \"operator.pem\"\nkey_file = \"operator-key.pem\"\n}")
	})
}

func (s *story) runAndUpdate(playbook string, args ...string) {
	s.t.Helper()
	screen, _ := s.atTerminal(append([]string{"run", playbook}, args...)...)
	s.updateTimer(screen)
}

// updateTimer follows a run that has made the timer's copy outdated. Its end and check have to say so, and
// the command that they name has to help.
func (s *story) updateTimer(screen string) {
	s.t.Helper()
	s.says(screen, "schedule backup")
	s.expectOnlyQuestions()
	s.typeCommand(s.finds("timer-outdated"))
	s.finds("")
	s.goodNight()
}

// expectOnlyQuestions takes the notifications of a run, each of which has to be about a question.
func (s *story) expectOnlyQuestions() {
	s.t.Helper()
	for len(s.notices) > 0 {
		s.says((<-s.notices).Text, "waits for an answer")
	}
}
