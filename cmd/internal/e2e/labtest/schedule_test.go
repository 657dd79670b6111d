package labtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/s3test"
)

// gateway starts an S3 server on the operator's machine, with the bucket backups, and returns the
// folder of that.
func (l *lab) gateway(at string) string {
	l.t.Helper()
	dir, attributes := l.t.TempDir(), l.t.TempDir()
	bucket := filepath.Join(dir, "backups")
	if err := os.Mkdir(bucket, 0o700); err != nil {
		l.t.Fatal(err)
	}
	cmd := exec.Command(l.script, l.inHub(os.Getenv(s3test.Variable), "--port", at, "--quiet", "posix", "--sidecar", attributes, dir)...)
	cmd.Env = append(os.Environ(), "ROOT_ACCESS_KEY=lab", "ROOT_SECRET_KEY=lab-secret")
	if err := cmd.Start(); err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() {
		_ = cmd.Process.Kill() // it has no state of its own
		_ = cmd.Wait()
	})
	return bucket
}

// passNight has systemd start the service of a timer, for a time that it has missed. It returns the state of the
// service at its end.
func (l *lab) passNight(host int, unit string) (state string) {
	l.t.Helper()
	show := func(property string) string {
		return strings.TrimSpace(l.shell(host, "systemctl show --value -p "+property+" "+unit))
	}
	// A night also ends systemd's limit of five starts in ten seconds. A unit that is not loaded has no count.
	l.shell(host, "systemctl reset-failed "+unit+" "+unit+".timer || true")
	before := show("InactiveExitTimestampMonotonic")
	l.ageTimer(host, unit)
	l.eventually("the timer starts the service", func() bool { return show("InactiveExitTimestampMonotonic") != before })
	l.eventually("the service ends", func() bool {
		state = show("ActiveState")
		return state == "inactive" || state == "failed"
	})
	return state
}

// ageTimer makes it two days ago that a timer has last started its service.
func (l *lab) ageTimer(host int, unit string) {
	l.t.Helper()
	l.shell(host, "systemctl stop "+unit+".timer && touch -d '2 days ago' /var/lib/systemd/timers/stamp-"+unit+".timer && systemctl start "+unit+".timer")
}

// TestLabSchedule has a host that is no member make backups regularly, to its own disk and to S3. It
// can log in to no host.
func TestLabSchedule(t *testing.T) {
	if os.Getenv(s3test.Variable) == "" && os.Getenv("ETCDPLAY_LAB") != "" {
		conntest.Skip(t, s3test.Variable+" is not set")
	}
	l := newLab(t, "3.5", 2)
	const storage = "10.240.0.254:7070"
	bucket := l.gateway(storage)
	l.certificates()
	l.bootstrapTLS(1)
	l.etcdctl(1, "put", "greeting", "hello")
	l.lock()

	inventory := l.inventory("core", 1, nil)
	text, err := os.ReadFile(inventory)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(l.files, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(filepath.Base(inventory), string(text)+`
backup "nas" {
  directory = "/srv/backups"
  host      = "demo-etcd-2"
}

backup "s3" {
  encrypt = false
  s3 {
    bucket           = "backups"
    endpoint         = "http://`+storage+`"
    region           = "us-east-1"
    credentials_file = "aws"
    profile          = "lab"
  }
}

approval {
  required        = 2
  allowed_signers = "nobody has to approve a backup"
}
`)
	write("aws", "[default]\naws_access_key_id = not-needed\n[lab]\naws_access_key_id = lab\naws_secret_access_key = lab-secret\n")

	const name, metrics = "etcdplay-backup-lab", "/var/lib/prometheus/node-exporter"
	l.shell(2, "mkdir -p "+metrics)
	files := "find / -xdev -name '*etcdplay-*' -not -path '/proc/*' -not -path '/tmp/*' -not -path '/run/*' | sort"
	before := l.shell(2, files)
	schedule := func(code int, more ...string) string {
		return l.etcdplay(code, append([]string{"schedule", "backup", "--on", hostName(2), "-i", inventory, "--yes"}, more...)...)
	}
	backup := func() string { return l.shell(2, "ls /srv/backups/lab") }

	if out := schedule(2); !strings.Contains(out, "is in the variable LAB_ETCD_PASSWORD") {
		t.Errorf("a password in the environment: %s", out)
	}
	text, err = os.ReadFile(inventory)
	if err != nil {
		t.Fatal(err)
	}
	write(filepath.Base(inventory), strings.Replace(string(text), `password_env = "LAB_ETCD_PASSWORD"`, `password_file = "password"`, 1))
	write("password", labPassword)

	// A backup by hand creates the place, for root alone. The trial is the service's first backup.
	byHand := func() string {
		l.etcdplay(0, "run", "backup", "--yes", "-i", inventory, "--var", "places=nas")
		return backup()
	}
	own := byHand()
	out := schedule(0, "--at=2099-01-01")
	if backup() == own {
		t.Error("the trial has made no backup")
	}
	if strings.Contains(out, "lab-secret") || strings.Contains(out, labPassword) {
		t.Errorf("the plan shows a secret: %s", out)
	}
	if found, _ := exec.Command("grep", "-rlE", "lab-secret|"+labPassword, l.state).Output(); len(found) > 0 { // it fails if it finds nothing
		t.Errorf("the records have a secret: %s", found)
	}
	if found, err := l.tryShell(2, "grep -rlE 'not-needed|PRIVATE KEY' /etc/"+name); err != nil || strings.TrimSpace(found) != "/etc/"+name+"/etcd-client-key.pem" {
		t.Errorf("files with more than the host needs: %s, %v", found, err)
	}
	if before := backup(); byHand() == before {
		t.Error("beside the timer, there is no backup by hand")
	}
	if _, err := l.tryShell(2, "systemctl start "+name); err != nil {
		t.Fatalf("%v\n%s", err, l.shell(2, "journalctl -u "+name))
	}
	first := backup()
	if strings.Count(first, ".json") != 4 {
		t.Errorf("there should be four backups: %s", first)
	}
	if stored, err := filepath.Glob(filepath.Join(bucket, "lab", "*.json")); err != nil || len(stored) != 2 {
		t.Errorf("the bucket has %v, %v", stored, err)
	}
	if out := l.shell(2, "runuser -u nobody cat "+metrics+"/"+name+".prom"); !strings.Contains(out, `etcdplay_backup_newest_tried{cluster="lab",place="s3"} 1`) {
		t.Errorf("metrics: %s", out)
	}
	if out := schedule(0, "--at=2099-01-01"); !strings.Contains(out, "make no changes") {
		t.Errorf("the second time: %s", out)
	}

	// Another time starts nothing, although it has passed since the last run. A key that is no longer needed
	// does not stay.
	l.ageTimer(2, name)
	l.shell(2, "touch /etc/"+name+"/ssh-key")
	if out := schedule(0, "--at=daily"); !strings.Contains(out, "+ OnCalendar=daily") {
		t.Errorf("another time: %s", out)
	}
	if out := l.shell(2, "ls /etc/"+name); strings.Contains(out, "ssh-key") {
		t.Errorf("the host still has %s", out)
	}
	if state := l.shell(2, "systemctl show --value -p ActiveState "+name); state != "inactive\n" || backup() != first {
		t.Errorf("another time has started the service: %s", state)
	}
	// A run that was missed while the host was off is caught up.
	if state := l.passNight(2, name); state != "inactive" || backup() == first {
		t.Errorf("the missed run is %s", state)
	}
	last := backup()

	// Another playbook, by the host itself. The service cannot write to its usual directory.
	here := "XDG_STATE_HOME=/tmp/state /opt/" + name + "/etcdplay schedule snapshot-v3 --on here --yes -i /etc/" + name + "/inventory.hcl --var to_controller=true"
	if _, err := l.tryShell(2, here); err == nil || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("the trial has not the limits of the service: %v", err)
	}
	l.shell(2, here+" --var try=false --var backup_dir=/var/lib/etcdplay-snapshot-v3-lab/snapshots")
	if out := l.shell(2, "/opt/"+name+"/etcdplay schedule"); !strings.Contains(out, "etcdplay-snapshot-v3-lab") || !strings.Contains(out, name) {
		t.Errorf("the list: %s", out)
	}
	l.shell(2, here+" --remove")

	// Another cluster of the same name, whose timer has no origin.
	l.shell(2, "rm /opt/"+name+"/origin.json && sed -i.old 's/10.240.0.1/10.240.0.77/' /etc/"+name+"/inventory.hcl")
	if out := schedule(2); !strings.Contains(out, "for another cluster") {
		t.Errorf("another cluster: %s", out)
	}

	l.shell(1, "systemctl stop etcd-member")
	if _, err := l.tryShell(2, "systemctl start "+name); err == nil {
		t.Error("a backup without a member succeeded")
	}
	if out := l.shell(2, "systemctl --failed; journalctl -p err -u "+name); !strings.Contains(out, name+".service loaded failed") || !strings.Contains(out, "To run it again: systemctl start "+name) {
		t.Errorf("after a failure: %s", out)
	}
	if out := l.etcdplay(0, "schedule", "--on", hostName(2), "-i", inventory); !strings.Contains(out, "failed") {
		t.Errorf("the list after a failure: %s", out)
	}

	// The cluster need not exist any more.
	schedule(0, "--remove")
	if after := l.shell(2, files); after != before {
		t.Errorf("left on the host:\n%s", after)
	}
	if now := backup(); now != last {
		t.Errorf("backups are now %s, and were %s", now, last)
	}
}

// TestLabScheduleCredentialsCommand has a timer that gets its S3 keys from a command, whose argument is a secret.
func TestLabScheduleCredentialsCommand(t *testing.T) {
	if os.Getenv(s3test.Variable) == "" && os.Getenv("ETCDPLAY_LAB") != "" {
		conntest.Skip(t, s3test.Variable+" is not set")
	}
	l := newLab(t, "3.6", 2)
	const storage, unit, token = "10.240.0.254:7070", "etcdplay-backup-lab", "vault token's-4711"
	bucket := l.gateway(storage)
	l.bootstrap(1, "")
	dir, err := os.MkdirTemp("/var/cache", "etcdplay-test") // the path is the same on both machines, and the service sees no /tmp
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // it has only the stub
	command, inventory := dir+"/keys", l.inventory("core", 1, nil)
	stub := func(secret string) string {
		return fmt.Sprintf(`#!/bin/sh
test ${#1} = %d || exit 9
id -un >>"$XDG_STATE_HOME/callers"
echo '{"Version": 1, "AccessKeyId": "lab", "SecretAccessKey": "%s"}'
`, len(token), secret)
	}
	block := fmt.Sprintf("backup \"s3\" {\nencrypt = false\ns3 {\nbucket = \"backups\"\nendpoint = \"http://%s\"\nregion = \"us-east-1\"\ncredentials_command = [%q, %q]\n}\n}\n", storage, command, token)
	if err := errors.Join(os.WriteFile(command, []byte(stub("lab-secret")), 0o700), os.WriteFile(inventory, []byte(readText(t, inventory)+block), 0o600)); err != nil {
		t.Fatal(err)
	}
	schedule := func(code int) string {
		return l.etcdplay(code, "schedule", "backup", "--on", hostName(2), "-i", inventory, "--at=2099-01-01", "--yes")
	}
	install := func(secret string) {
		l.shell(2, "mkdir -p "+dir+" && cat >"+command+" <<'END' && chmod 755 "+command+"\n"+stub(secret)+"END")
	}

	l.expectTexts(schedule(2), "has no "+command)
	install("wrong")
	schedule(1)
	l.shell(2, "! systemctl is-active "+unit+".timer")
	install("lab-secret")
	out := schedule(0)
	l.shell(2, "systemctl start "+unit+" && test $(sort -u /var/lib/"+unit+"/callers) = etcdplay")
	if stored, _ := filepath.Glob(bucket + "/lab/*.json"); len(stored) == 0 { // the pattern is valid
		t.Error("the bucket has no backup")
	}
	// The directory sources has the copy of the operator's own inventory.
	if found, _ := exec.Command("grep", "-rl", "--exclude-dir=sources", "s-4711", l.state).Output(); len(found) > 0 || strings.Contains(out, "s-4711") { // it fails if it finds nothing
		t.Errorf("the argument is in %s or in the output:\n%s", found, out)
	}
	l.shell(2, "test $(grep -rls s-4711 /etc/"+unit+" /etc/systemd /opt/"+unit+"/*.* /var/lib/"+unit+") = /etc/"+unit+"/s3-s3-command && ! runuser -u nobody cat /etc/"+unit+"/s3-s3-command")
}
