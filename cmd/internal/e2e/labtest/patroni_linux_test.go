package labtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// patroniHosts run PostgreSQL. The hosts before them run etcd.
var patroniHosts = []int{4, 5}

// TestPatroniRestarts holds that no rolling restart demotes PostgreSQL, if the site is set up as
// docs/how-to/patroni.md says. Each test here prints its rows of the table in
// docs/developers/benchmarks.md.
func TestPatroniRestarts(t *testing.T) {
	s := newPatroniSite(t)
	restart := func() { s.run("rolling-restart") }

	// Without a demotion here, the zeros below would prove nothing. Patroni may log in again in time, by luck.
	control := 0
	for try := 0; try < 3 && control == 0; try++ {
		control = s.measure("rolling-restart, simple tokens", 1, restart).demotions
	}
	if control == 0 {
		t.Error("no demotion was counted with simple tokens")
	}

	s.enableJWT()
	if got := s.measure("rolling-restart", 10, restart); got.demotions > 0 || got.stuck > 0 {
		t.Errorf("rolling restarts with JWT: got %+v, want no demotion", got)
	}
}

// TestPatroniJobs measures reboots, a replacement and upgrades.
func TestPatroniJobs(t *testing.T) {
	s := newPatroniSite(t)
	s.enableJWT()
	s.startFirmware(3)
	s.measure("rolling-reboot", 1, func() { s.run("rolling-reboot") })
	s.run("move-leader", "--var", "to="+hostName(1)) // the death of a leader is not the job's doing
	s.measure("replace-member", 1, func() {
		s.wreck(2)
		s.run("replace-member", "--var", "failed="+hostName(2))
	})
	for _, release := range []string{"3.6", "3.7"} {
		s.measure("upgrade to "+s.releases[release], 1, func() { s.upgrade(0, release, s.inventory) })
	}
	s.measure("rolling-restart after that", 1, func() { s.run("rolling-restart") })
	s.runs("3.7", 1, 2, 3)
}

// TestPatroniRestore holds that Patroni works again by itself after a restore and its undo, even with simple tokens.
func TestPatroniRestore(t *testing.T) {
	s := newPatroniSite(t)
	snapshot := filepath.Join(s.files, "backup.db")
	s.etcdctl(1, "snapshot", "save", snapshot)
	var out string
	restore := s.measure("restore-v3, simple tokens", 1, func() {
		out = s.run("restore-v3", "--var", "snapshot="+snapshot, "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
	})
	run := regexp.MustCompile(`--var\s+run=([\w-]+)`).FindStringSubmatch(out)[1]
	undo := s.measure("undo-restore, simple tokens", 1, func() {
		s.run("undo-restore", "--var", "run="+run, "--confirm", "lose the writes since the restore")
	})
	if restore.stuck > 0 || undo.stuck > 0 {
		t.Errorf("got %+v and %+v, want that Patroni needs no restart", restore, undo)
	}
}

// TestPatroniTokens measures what ends a JWT: a change of users, a restore, and its ttl.
func TestPatroniTokens(t *testing.T) {
	s := newPatroniSite(t)
	s.enableJWT()
	s.measure("a new user of etcd", 1, func() { s.etcdctl(1, "user", "add", "other:"+labPassword) })
	s.measure("restore-v3", 1, func() {
		snapshot := filepath.Join(s.files, "backup.db")
		s.etcdctl(1, "snapshot", "save", snapshot)
		s.run("restore-v3", "--var", "snapshot="+snapshot, "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
	})
	s.inventory = s.initialize("core") // the cluster has another ID now
	s.measure("a new key, and ttl=1m", 1, func() {
		s.typeCommands(strings.Replace(s.block("sh", "enable-jwt"), "ttl=87600h", "ttl=1m", 1))
	})
	s.measure("a minute with ttl=1m", 2, func() { time.Sleep(time.Minute) })
}

// patroniSite is etcd 3.5 with authentication, Patroni, and a client that writes to PostgreSQL.
type patroniSite struct {
	*lab
	inventory string
	page      string
	table     *tabwriter.Writer
}

// harm is what PostgreSQL's clients have noticed.
type harm struct {
	demotions, failed, writes int
	stuck                     int // how often Patroni had to be restarted
}

func newPatroniSite(t *testing.T) *patroniSite {
	layer := os.Getenv("ETCDPLAY_LAB_PATRONI")
	if layer == "" {
		t.Skip("ETCDPLAY_LAB_PATRONI is not set: this test is for make test-all ONLY=patroni")
	}
	s := &patroniSite{lab: bootLab(t, "3.5", 5, true, layer)}
	s.page, s.hosts = s.read("docs/how-to/patroni.md"), 3
	var table strings.Builder
	s.table = tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(s.table, "job\truns\tdemotions\tfailed writes\tall writes\trestarts of Patroni")
	t.Cleanup(func() {
		_ = s.table.Flush() // a Builder takes everything
		t.Logf("\n%s", &table)
	})

	s.installation = &programtest.Layouts[slices.IndexFunc(programtest.Layouts, func(l programtest.Layout) bool { return l.Name == "rhel" })]
	s.install("etcd")
	s.etcdctl(1, "put", "greeting", "hello")
	s.publish()
	s.lock()
	s.env = append(s.env, "LAB_ETCD_PASSWORD="+labPassword, "ETCDPLAY_VAR_password=example")
	s.inventory = s.initialize("core")
	s.run("configure", "--var", "set=election-timeout=5000,heartbeat-interval=1000")
	user := filepath.Join(s.files, "patroni-user.hcl")
	if err := os.WriteFile(user, []byte(s.block("hcl", "etcd_user")), 0o600); err != nil {
		t.Fatal(err)
	}
	s.run(user)
	s.startPatroni()
	return s
}

// read returns a file of the repository.
func (s *patroniSite) read(name string) string {
	text, err := os.ReadFile(filepath.Join("../../../..", name))
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// block returns the page's first block of a language that has this word.
func (s *patroniSite) block(language, word string) string {
	for part := range strings.SplitSeq(s.page, "```") {
		if text, ok := strings.CutPrefix(part, language+"\n"); ok && strings.Contains(text, word) {
			return text
		}
	}
	s.t.Fatalf("docs/how-to/patroni.md has no block of %s with %s", language, word)
	return ""
}

func (s *patroniSite) run(playbook string, args ...string) string {
	s.t.Helper()
	return s.etcdplay(0, append([]string{"run", playbook, "--yes", "-i", s.inventory}, args...)...)
}

func (s *patroniSite) enableJWT() {
	s.t.Helper()
	s.measure("enable-jwt", 1, func() { s.typeCommands(s.block("sh", "enable-jwt")) })
}

// typeCommands runs a shell's commands in the folder of the inventory, and answers yes.
func (s *patroniSite) typeCommands(commands string) {
	s.t.Helper()
	cmd := exec.Command(s.script, s.inHub("sh", "-ec", `etcdplay() { "$0" "$@" --yes; }; `+commands, s.exe)...)
	cmd.Dir, cmd.Env = s.files, s.command(s.t.Context()).Env
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s%v\n%s", commands, err, out)
	}
}

// startPatroni starts a primary, a replica, and the writer.
func (s *patroniSite) startPatroni() {
	var addresses []string
	defer func() {
		if s.t.Failed() {
			s.t.Log(s.readLog(patroniHosts[len(addresses)-1]))
		}
	}()
	for _, host := range patroniHosts {
		addresses = append(addresses, address(host))
		s.shell(host, fmt.Sprintf(`systemctl stop 'postgresql*' && cat >/etc/patroni/config.yml <<END && systemctl restart patroni
%[1]sname: pg-%[2]d
restapi: {listen: "%[3]s:8008", connect_address: "%[3]s:8008"}
postgresql:
  listen: %[3]s:5432
  connect_address: %[3]s:5432
  data_dir: /var/lib/postgresql/patroni
  bin_dir: $(echo /usr/lib/postgresql/*/bin)
  pgpass: /var/lib/postgresql/pgpass
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  pg_hba: [host all all 10.240.0.0/24 trust, host replication all 10.240.0.0/24 trust]
END`, s.block("yaml", "etcd3:"), host, address(host)))
		s.eventually(fmt.Sprintf("Patroni on host %d has started PostgreSQL", host), func() bool { return strings.Contains(s.readLog(host), "no action") })
	}
	s.shell(patroniHosts[1], "cat >/root/writer.py <<'END' && systemd-run --quiet -p StandardOutput=append:/root/writes python3 /root/writer.py "+
		strings.Join(addresses, ",")+"\n"+s.read("testdata/lab/pg-writer.py")+"END")
	if !s.awaitCalm() {
		s.t.Fatal("PostgreSQL accepts no writes")
	}
}

func (s *patroniSite) readLog(host int) string {
	return s.shell(host, "journalctl -q -u patroni -o cat")
}

// count returns how often the logs of Patroni have this text.
func (s *patroniSite) count(text string) (n int) {
	for _, host := range patroniHosts {
		n += strings.Count(s.readLog(host), text)
	}
	return n
}

// readHarm returns the totals since the start.
func (s *patroniSite) readHarm() harm {
	writes := s.shell(patroniHosts[1], "cat /root/writes")
	return harm{demotions: s.count("Demoting self ("), failed: strings.Count(writes, "failed\n"), writes: strings.Count(writes, "\n")}
}

// awaitCalm reports whether, within 90 seconds, the primary renews its lock and writes succeed. Patroni
// notices only at a renewal what a job has done.
func (s *patroniSite) awaitCalm() bool {
	const renewed = "the leader with the lock"
	before := s.count(renewed)
	for limit := time.Now().Add(90 * time.Second); time.Now().Before(limit); {
		time.Sleep(2 * time.Second)
		if s.count(renewed) > before && s.shell(patroniHosts[1], "tail -n 2 /root/writes") == "ok\nok\n" {
			return true
		}
	}
	return false
}

// measure does a job so many times, and adds a row to the table. After harm, it logs what Patroni has logged.
func (s *patroniSite) measure(name string, runs int, job func()) (h harm) {
	s.t.Helper()
	before, since := s.readHarm(), time.Now()
	for range runs {
		if job(); s.awaitCalm() {
			continue
		}
		h.stuck++
		for _, host := range patroniHosts {
			s.shell(host, "systemctl restart patroni")
		}
		if !s.awaitCalm() {
			s.t.Fatalf("after %s, PostgreSQL accepts no writes:\n%s", name, s.readLog(patroniHosts[0]))
		}
	}
	after := s.readHarm()
	h.demotions, h.failed, h.writes = after.demotions-before.demotions, after.failed-before.failed, after.writes-before.writes
	fmt.Fprintf(s.table, "%s\t%d\t%d\t%d\t%d\t%d\n", name, runs, h.demotions, h.failed, h.writes, h.stuck)
	s.t.Logf("%s: %+v", name, h)
	if h.demotions+h.failed+h.stuck > 0 {
		for _, host := range patroniHosts {
			s.t.Logf("host %d:\n%s", host, s.shell(host, fmt.Sprintf(
				`journalctl -q -u patroni -o cat --since @%d | grep -E 'ERROR|Error|[Dd]emot|promot|^patroni\.' | cut -c 1-200 | head -n 20`, since.Unix())))
		}
	}
	return h
}
