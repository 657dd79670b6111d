package labtest

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// story is a site whose nas makes a backup every night, to its own disk and to S3.
type story struct {
	*lab
	inventory string
	bucket    string
	notices   chan notice
}

type notice struct{ Status, Error, Next, Text string }

const (
	nas        = 7
	nightly    = "etcdplay-backup-etcd"
	nasFolder  = "/srv/etcd-backups"
	nightState = "/var/lib/" + nightly
)

// TestStory goes through what happens to a site in a year. After each event, systemd starts the backup. It is
// good, or a notice and check say what to do, and that works.
func TestStory(t *testing.T) {
	s := newStory(t, "3.4", "debian")
	s.byHand()
	s.etcdplay(0, "schedule", "backup", "--on", hostName(nas), "--at", "04:00", "--yes")
	s.goodNight()

	t.Log("all members move within one day, and their machines are switched off")
	s.correctInventory(s.etcdplay(0, "run", "scale", "--yes", "--var", "new=demo-etcd-4,demo-etcd-5,demo-etcd-6"))
	out := s.etcdplay(0, "run", "remove-member", "--yes", "--var", "member=demo-etcd-1,demo-etcd-2,demo-etcd-3")
	s.correctInventory(out)
	s.expectTimerFollows(out)

	t.Log("upgrade")
	s.upgrade(0, "3.5", s.inventory)
	s.goodNight()

	t.Log("restore")
	out = s.etcdplay(0, "run", "restore-v3", "--yes", "--var", "snapshot=latest", "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
	s.correctInventory(out)
	s.says(out, "outdated in: cluster ID")
	s.goodNight()
	s.typeCommand(s.finds("timer-outdated"))
	s.finds("")
	s.goodNight()

	t.Log("the directory is away; S3 gets its backup all the same")
	s.shell(nas, "mv "+nasFolder+" /srv/away")
	before := s.inBucket()
	n := s.badNight("is mounted")
	if s.inBucket() == before {
		t.Error("S3 has got no backup")
	}
	s.cure(n, "mv /srv/away "+nasFolder)

	for _, dir := range []string{nasFolder + "/etcd", nightState} {
		t.Log("the disk of " + dir + " is full")
		s.shell(nas, fmt.Sprintf("cp -a %[1]s /srv/kept && mount -t tmpfs -o size=16m,mode=0700 small %[1]s && cp -a /srv/kept/. %[1]s && rm -r /srv/kept && ! cat /dev/zero >%[1]s/filler", dir))
		s.cure(s.badNight(strings.TrimSuffix(dir, "/etcd")), "mount -o remount,size=1g "+dir)
	}

	t.Log("the copy of the inventory is damaged")
	s.shell(nas, "echo '}' >/etc/"+nightly+"/inventory.hcl")
	n = s.badNight("inventory.hcl line 1")
	s.finds("timer-failed")
	s.typeCommand(n.Error)
	s.finds("")

	t.Log("the run is killed")
	const dropin = "/etc/systemd/system/" + nightly + ".service.d"
	s.shell(nas, "mkdir "+dropin+` && printf '[Service]\nExecStart=\nExecStart=/bin/sh -c "kill -KILL $$$$"\n' >`+dropin+"/kill.conf && systemctl daemon-reload")
	s.badNight("signal KILL")
	s.shell(nas, "rm -r "+dropin+" && systemctl daemon-reload && systemctl stop "+nightly+".timer")
	s.finds("timer-off")
	s.goodNight()

	s.byHand()
	s.goodNight()
	s.finds("")
}

// expectTimerFollows switches the first three hosts off, after a run with this output has removed their members.
// The timer has to find the new members by itself, so its outdated copy is only a note.
func (s *story) expectTimerFollows(out string) {
	s.t.Helper()
	if strings.Contains(out, "outdated") {
		s.t.Errorf("the timer follows the members by itself, but the run says:\n%s", out)
	}
	for host := 1; host <= 3; host++ {
		s.lab.lab("kill", s.dir, fmt.Sprint(host))
	}
	s.goodNight()
	s.says(s.etcdplay(0, "schedule", "--on", hostName(nas)), "differs from your inventory in: members")
	note := s.finds("timer-outdated")
	s.says(note, `"level":"note"`)
	s.typeCommand(note)
	s.finds("")
	s.goodNight()
}

func newStory(t *testing.T, version, layout string) *story {
	s := &story{lab: newUpgradeLabOf(t, version, nas, layout, "etcd"), notices: make(chan notice, 100)}
	s.inventory = s.initialize("core")
	s.env = append(s.env, "ETCDPLAY_INVENTORY="+s.inventory)
	s.bucket = s.gateway("10.240.0.254:7070")
	s.receiveNotices("10.240.0.254:8080")
	more := ""
	for host := 5; host <= nas; host++ {
		more += fmt.Sprintf("host %q {\n  address = %q\n}\n", hostName(host), address(host))
	}
	s.edit("aws", func(string) string { return "[default]\naws_access_key_id = lab\naws_secret_access_key = lab-secret\n" })
	s.edit("inventory.hcl", func(text string) string {
		return text + more + `
backup "nas" {
  host      = "demo-etcd-7"
  directory = "` + nasFolder + `"
}

backup "s3" {
  encrypt = false
  s3 {
    bucket           = "backups"
    endpoint         = "http://10.240.0.254:7070"
    region           = "us-east-1"
    credentials_file = "aws"
  }
}

notify "ops" {
  url = "http://10.240.0.254:8080/"
}
`
	})
	return s
}

// edit changes or creates a file of the operator.
func (l *lab) edit(name string, change func(text string) string) {
	l.t.Helper()
	file := filepath.Join(l.files, name)
	text, _ := os.ReadFile(file) // a new one is empty
	if err := os.WriteFile(file, []byte(change(string(text))), 0o600); err != nil {
		l.t.Fatal(err)
	}
}

// receiveNotices starts a web server on the operator's machine.
func (s *story) receiveNotices(at string) {
	var listener net.Listener
	if err := s.inHubNetwork(func() (err error) { listener, err = net.Listen("tcp", at); return err }); err != nil {
		s.t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var n notice
		if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
			n.Text = err.Error()
		}
		s.notices <- n
	})}
	go func() { _ = server.Serve(listener) }() // it ends with an error when it is closed
	s.t.Cleanup(func() { _ = server.Close() })
}

func (s *story) says(out string, wants ...string) {
	s.t.Helper()
	for _, want := range wants {
		if !strings.Contains(out, want) {
			s.t.Errorf("no %q in:\n%s", want, out)
		}
	}
}

// correctInventory writes the lines into the inventory that the end of a run names.
func (s *story) correctInventory(out string) {
	_, lines, _ := strings.Cut(out, "Write into cluster")
	for _, m := range regexp.MustCompile(`(?m)^  (\w+) = .*$`).FindAllStringSubmatch(lines, -1) {
		s.edit("inventory.hcl", func(text string) string {
			return regexp.MustCompile(`(?m)^  `+m[1]+` += (\[[^\]]*\]|".*").*$`).ReplaceAllLiteralString(text, m[0])
		})
	}
}

// typeCommand runs the command etcdplay schedule that a text advises.
func (s *story) typeCommand(text string) {
	s.t.Helper()
	m := regexp.MustCompile("etcdplay (schedule [^`\"\n]+)").FindStringSubmatch(text)
	if m == nil {
		s.t.Fatalf("no command in:\n%s", text)
	}
	s.etcdplay(0, append(strings.Fields(m[1]), "--yes")...)
}

// finds has check find just this about timers, and returns what it says. With "", it must find nothing about
// timers and backups.
func (s *story) finds(code string) (said string) {
	s.t.Helper()
	out := checkWithBackups(func() string {
		out, _ := s.command(s.t.Context(), "check", "--json").Output() // it also warns of the release
		return string(out)
	})
	var codes []string
	for line := range strings.Lines(out) {
		var record struct{ Data struct{ Code string } }
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			s.t.Fatal(err, line)
		}
		if c := record.Data.Code; strings.HasPrefix(c, "timer") || code == "" && strings.HasPrefix(c, "backup") {
			codes, said = append(codes, c), line
		}
	}
	if !strings.Contains(out, `"verdict"`) || !slices.Equal(codes, strings.Fields(code)) {
		s.t.Fatalf("check finds %v, want %q:\n%s", codes, code, out)
	}
	return said
}

// cure has check name a failed night, removes its cause, and types the command of the notice.
func (s *story) cure(n notice, command string) {
	s.t.Helper()
	s.says(s.finds("timer-failed"), n.Next)
	s.shell(nas, command)
	s.stores(func() { s.shell(nas, n.Next+" || ! journalctl -n 40 -u "+nightly) })
	s.finds("")
}

func (s *story) inBucket() string {
	files, _ := filepath.Glob(filepath.Join(s.bucket, "etcd", "*.json")) // the pattern is valid
	return strings.Join(files, " ")
}

// stores fails unless both places get a new backup, without a notice.
func (s *story) stores(do func()) {
	s.t.Helper()
	const list = "ls " + nasFolder + "/etcd/*.json || true"
	onDisk, inBucket := s.shell(nas, list), s.inBucket()
	do()
	if len(s.notices) > 0 {
		s.t.Fatalf("a notice: %s", (<-s.notices).Text)
	}
	if s.shell(nas, list) == onDisk || s.inBucket() == inBucket {
		s.t.Fatalf("a place has no new backup:\n%s", s.shell(nas, "journalctl -n 60 -u "+nightly))
	}
}

func (s *story) byHand() {
	s.t.Helper()
	s.stores(func() { s.etcdplay(0, "run", "backup", "--yes") })
}

func (s *story) goodNight() {
	s.t.Helper()
	s.stores(func() {
		if state := s.passNight(nas, nightly); state != "inactive" {
			s.t.Errorf("the service is %s:\n%s", state, s.shell(nas, "journalctl -n 60 -u "+nightly))
		}
	})
}

// badNight returns the one notice of a night that fails.
func (s *story) badNight(want string) notice {
	s.t.Helper()
	if state := s.passNight(nas, nightly); state != "failed" || len(s.notices) != 1 {
		s.t.Fatalf("the service is %s, with %d notices:\n%s", state, len(s.notices), s.shell(nas, "journalctl -n 60 -u "+nightly))
	}
	n := <-s.notices
	s.t.Log(n.Text)
	s.says(n.Text, want)
	return n
}

// TestStoryHere has an operator who is not root schedule backups on the own machine, into a directory that
// they go on using by hand; and then a fleet run that takes longer than its interval.
func TestStoryHere(t *testing.T) {
	l := newLab(t, "3.6", 2)
	l.bootstrap(1, "")
	l.shell(2, `cp /var/lib/etcdplay/bin/*/etcdplay /usr/local/bin && chmod 755 /usr/local/bin/etcdplay && install -d -o core -m 0700 /srv/backups
cat >/srv/inventory.hcl <<END
inventory {
  language = 1
}
connection "none" {}
cluster "lab" {
  members = ["demo-etcd-1"]
}
host "demo-etcd-1" {
  address = "10.240.0.1"
}
backup "here" {
  directory = "backups"
}
END
chmod 644 /srv/inventory.hcl`)
	asOperator := func(command string) string { return l.shell(2, "runuser -l core -c 'cd /srv && "+command+"' 2>&1") }
	asOperator("etcdplay run backup --yes")
	if out := asOperator("sudo etcdplay schedule backup --on here --at 04:00 --yes"); !strings.Contains(out, "as user core") {
		t.Errorf("the user of the service: %s", out)
	}
	if state := l.passNight(2, "etcdplay-backup-lab"); state != "inactive" {
		t.Errorf("the service is %s", state)
	}
	asOperator("etcdplay run backup --yes")

	l.shell(2, "cd /srv && etcdplay fleet run backup --cron '0 4 * * *'")
	unit := strings.TrimSpace(l.shell(2, "basename /etc/systemd/system/etcdplay-fleet-*.timer .timer"))
	if out := asOperator("etcdplay schedule"); !regexp.MustCompile(`backup +\(fleet\) .* timer is off +` + unit).MatchString(out) {
		t.Errorf("the list: %s", out)
	}
	// The second time passes while the service runs. The first round shows what systemd does by itself.
	for _, c := range []struct{ more, want string }{{"ExecStopPost=", "xx"}, {"", "x"}} {
		l.shell(2, fmt.Sprintf(`cd /etc/systemd/system && mkdir -p %[1]s.timer.d %[1]s.service.d && systemctl stop %[1]s.timer && : >/srv/runs
printf '[Service]\nExecStart=\nExecStart=/bin/sh -c "printf x >>/srv/runs; sleep 5"\n%[2]s\n' >%[1]s.service.d/test.conf
printf '[Timer]\nAccuracySec=10ms\nOnCalendar=%%s\nOnCalendar=%%s\n' "$(date -d '6 sec' '+%%F %%T')" "$(date -d '9 sec' '+%%F %%T')" >%[1]s.timer.d/test.conf
systemctl daemon-reload && systemctl enable --now %[1]s.timer`, unit, c.more))
		time.Sleep(20 * time.Second)
		l.prints(2, "cat /srv/runs", c.want)
	}
	if out := asOperator("etcdplay schedule"); !regexp.MustCompile(`backup +\(fleet\) .* ok +\d.*` + unit).MatchString(out) {
		t.Errorf("the list: %s", out)
	}
}
