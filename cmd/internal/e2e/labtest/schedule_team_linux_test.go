package labtest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestLabTimerOutlivesWork has a backup timer that logs in to the members. It goes through a restore and its undo, an
// older checkout of the inventory, and a changed host key.
func TestLabTimerOutlivesWork(t *testing.T) {
	const timerHost, unit = 4, "etcdplay-backup-lab"
	s := &story{lab: newLab(t, "3.6", timerHost)}
	s.certificates()
	s.bootstrapTLS(3)
	s.etcdctl(1, "put", "greeting", "hello")
	s.inventory = s.lab.inventory("core", 3, nil)
	s.env = append(s.env, "ETCDPLAY_INVENTORY="+s.inventory, "SUDO_USER=ann")
	replace := func(pattern, with string) {
		s.edit(filepath.Base(s.inventory), func(text string) string { return regexp.MustCompile(pattern).ReplaceAllString(text, with) })
	}
	replace(`(?s)  tls \{.*?\}`, "tls { on_hosts = true }")
	replace(`(?s)  auth \{.*?\}`, "")
	replace(`\z`, "backup \"nas\" {\nhost = \"demo-etcd-4\"\ndirectory = \"/srv/backups\"\nkeep = { daily = 90 }\n}\n")
	play := func(code int, args ...string) string {
		t.Helper()
		return strings.Join(strings.Fields(s.etcdplay(code, args...)), " ")
	}
	schedule := func(code int, more ...string) string {
		t.Helper()
		return play(code, append([]string{"schedule", "backup", "--on", hostName(timerHost), "--yes"}, more...)...)
	}
	night := func() { s.shell(timerHost, "systemctl start "+unit+" || ! journalctl -n 60 -u "+unit) }
	expectBackups := func(want int) {
		t.Helper()
		if got := s.readNumber(timerHost, "ls /srv/backups/lab/*.json | wc -l"); got != want {
			t.Fatalf("got %d backups, want %d", got, want)
		}
	}
	play(0, "run", "backup", "--yes")
	id := regexp.MustCompile(`"cluster_id": *("\w+")`).FindStringSubmatch(s.shell(timerHost, "cat /srv/backups/lab/*.json"))[1]
	replace(`cluster "lab" \{`, "$0\nid = "+id)
	s.says(schedule(0, "--at=2099-01-01"), "gets a copy of the private SSH key "+filepath.Join(s.dir, "id"))
	s.says(schedule(0), "keeps its time", "make no changes")

	t.Log("a restore before the first night, and its undo")
	play(0, "run", "restore-v3", "--yes", "--var", "snapshot=latest", "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
	night()
	expectBackups(3)
	replace(`\nid = .*`, "")
	restore := regexp.MustCompile(`\d{8}T\d{6}Z-\w{4}`).FindString(s.shell(1, "ls -a /var/lib /var/lib/etcd"))
	play(0, "run", "undo-restore", "--yes", "--var", "run="+restore, "--confirm", "lose the writes since the restore")
	night()
	expectBackups(4)

	t.Log("an older checkout has a shorter retention")
	replace(`daily = 90`, "hourly = 1, daily = 1, weekly = 0, monthly = 0")
	s.says(s.finds("timer-outdated"), "It was installed at 2", "by ann on", "cannot tell which side is newer")
	s.says(play(0, "plan", "backup"), "delete 3 of 5 backups in nas")
	s.says(schedule(0, "--dry-run"), "permanently delete 3 backups in nas that the installed timer keeps")
	s.says(schedule(2), `--confirm="delete 3 backups"`)
	s.shell(timerHost, "rm /opt/"+unit+"/origin.json")
	s.says(schedule(2), "daily = 90", `--confirm="delete 3 backups"`)
	s.shell(timerHost, "echo '}' >/etc/"+unit+"/inventory.hcl")
	s.says(schedule(2), "retention is not known", `--confirm="delete 3 backups"`)
	expectBackups(4)
	schedule(0, "--confirm", "delete 3 backups")
	expectBackups(2) // that of the other cluster ID stays
	s.says(s.shell(timerHost, "systemctl cat "+unit+".timer"), "OnCalendar=2099-01-01")

	t.Log("a member serves on a host whose key has changed")
	changeKey := func(host int) {
		s.shell(host, "rm /etc/ssh/ssh_host_* && ssh-keygen -A && systemctl restart ssh")
	}
	changeKey(2)
	const warning = "Host demo-etcd-2 is not used, because its host key was refused"
	s.says(play(0, "run", "backup", "--yes", "--var", "node=demo-etcd-2"), warning)
	newest := s.shell(timerHost, "cat $(ls /srv/backups/lab/*.json | tail -n 1)")
	source := regexp.MustCompile(`"member_id": *"0*(\w+)"`).FindStringSubmatch(newest)[1]
	if !regexp.MustCompile(source + `, started, demo-etcd-[13],`).MatchString(s.etcdctl(1, "member", "list")) {
		t.Errorf("the backup is not from another member: %s", newest)
	}
	night()
	s.says(s.shell(timerHost, "journalctl --sync; journalctl -u "+unit), warning)
	s.says(play(7, "plan", "rolling-restart"), "has changed")
	changeKey(1)
	changeKey(3)
	s.says(play(7, "run", "backup", "--yes"), "has changed")
}
