package ssh

import (
	"os"
	"testing"
	"testing/fstest"
)

// CI jobs and sudo -E have a $HOME that is not the home directory of the account.
func TestKnownHostsWithOtherHome(t *testing.T) {
	account, home := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	err := os.CopyFS(account, fstest.MapFS{".ssh/known_hosts": {}, "site_hosts": {}})
	if err != nil {
		t.Fatal(err)
	}
	for printed, want := range map[string]string{
		account + "/.ssh/known_hosts": home + "/.ssh/known_hosts",
		account + "/site_hosts":       account + "/site_hosts",
		account + "/only_in_home":     home + "/only_in_home",
		"~/site_hosts":                home + "/site_hosts",
		"/etc/ssh/ssh_known_hosts":    "/etc/ssh/ssh_known_hosts",
	} {
		if got := inHome(printed, account); got != want {
			t.Errorf("%s: got %s, want %s", printed, got, want)
		}
	}
}
