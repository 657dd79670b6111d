package labtest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// sprayedCluster is one of the two clusters that kubespray installs. Its name is that of its unit, its environment file and its
// data directory.
type sprayedCluster struct {
	packagedLab
	name, clientPort, peerPort string
}

var sprayedHosts = []int{1, 2, 3}

// newSprayedLab starts both clusters on the first three hosts.
func newSprayedLab(t *testing.T, hosts int) (main, events sprayedCluster) {
	l := packagedLab{newLab(t, "3.5", hosts)}
	defer rig.SetUp(t)()
	l.prepareOperator()
	for host := 1; host <= hosts; host++ {
		l.shell(host, "rm -rf /{etc,lib}/systemd/system/etcd{,2,-member}.service /etc/systemd/system/*.wants/etcd.service "+
			"/etc/init.d/etcd /etc/default/etcd /usr/bin/etcd* /usr/lib/coreos && cp /opt/etcd/etcd /usr/local/bin/")
	}
	main, events = sprayedCluster{l, "etcd", "2379", "2380"}, sprayedCluster{l, "etcd-events", "2383", "2382"}
	for _, c := range []sprayedCluster{main, events} {
		for _, host := range sprayedHosts {
			c.installMember(host, host)
			l.shell(host, "systemctl start --no-block "+c.name)
		}
		l.eventually(c.name+" serves", func() bool {
			_, err := l.tryShell(1, c.ctl(1)+" put owner "+c.name)
			return err == nil
		})
	}
	return main, events
}

func (c sprayedCluster) memberName(host int) string {
	return fmt.Sprint("etcd", host, strings.TrimPrefix(c.name, "etcd"))
}

func (c sprayedCluster) ctl(host int) string {
	return "/opt/etcd/etcdctl --command-timeout=30s --endpoints=" + c.url(host, c.clientPort)
}

// installMember gives a host the unit and the settings for the member of the host like.
func (c sprayedCluster) installMember(host, like int) {
	peers := lists.Map(sprayedHosts, func(h int) string { return c.memberName(h) + "=" + c.url(h, c.peerPort) })
	c.shell(host, fmt.Sprintf(`set -e
printf 'ETCD_%%s\n' NAME=%[2]s DATA_DIR=/var/lib/%[1]s INITIAL_CLUSTER=%[3]s INITIAL_CLUSTER_STATE=new INITIAL_CLUSTER_TOKEN=%[1]s \
  {LISTEN,INITIAL_ADVERTISE}_PEER_URLS=%[4]s {LISTEN,ADVERTISE}_CLIENT_URLS=%[5]s >/etc/%[1]s.env
printf '%%s\n' '[Service]' Type=notify User=root EnvironmentFile=/etc/%[1]s.env ExecStart=/usr/local/bin/etcd Restart=always RestartSec=10s \
  '[Install]' WantedBy=multi-user.target >/etc/systemd/system/%[1]s.service
install -d -m 700 -o etcd -g etcd /var/lib/%[1]s
systemctl enable -q %[1]s`, c.name, c.memberName(like), strings.Join(peers, ","), c.url(like, c.peerPort), c.url(like, c.clientPort)))
}

// play types a command with the cluster's inventory.
func (c sprayedCluster) play(code int, command string, wanted ...string) string {
	c.t.Helper()
	return c.typeLine(code, "etcdplay "+command+" -i "+c.name+".hcl", wanted...)
}

func (c sprayedCluster) loseData(host int) {
	c.shell(host, fmt.Sprintf("systemctl stop %s && rm -r /var/lib/%[1]s/member", c.name))
}

func (c sprayedCluster) checkKey() {
	c.t.Helper()
	for _, host := range sprayedHosts {
		if got := c.shell(host, c.ctl(host)+" get owner --print-value-only"); got != c.name+"\n" {
			c.t.Errorf("%s serves %q, want %q", c.memberName(host), got, c.name)
		}
	}
}

// watch returns a function that fails the test if the cluster's processes, files or keys have changed since.
func (c sprayedCluster) watch() (checkUntouched func()) {
	describe := func() string {
		return fmt.Sprint(lists.Map(sprayedHosts, func(host int) string {
			return c.shell(host, fmt.Sprintf(`shopt -s nullglob; systemctl show -p InvocationID -p ActiveState -p UnitFileState %s
stat -c '%%n %%i %%z' /etc/%[1]s.env* /etc/systemd/system/%[1]s.service* /usr/local/bin/etcd
stat -c '%%n %%i %%U %%a' /var/lib/%[1]s{,.*,/member/snap/db,/member/wal}
%[2]s get owner -w fields | grep -v Term`, c.name, c.ctl(host)))
		}))
	}
	before := describe()
	return func() {
		c.t.Helper()
		if after := describe(); after != before {
			c.t.Errorf("%s was touched: got\n%s\nwant\n%s", c.name, after, before)
		}
	}
}

// TestLabTwoClusters: the jobs work for each of two clusters on the same hosts, and leave the other one alone.
func TestLabTwoClusters(t *testing.T) {
	main, events := newSprayedLab(t, 3)
	ways := prose.OneLine(main.typeLine(0, "etcdplay init ssh://core@"+address(1), "more than one etcd"))
	var timers []string
	for _, pair := range [][2]sprayedCluster{{events, main}, {main, events}} {
		c, other := pair[0], pair[1]
		checkUntouched := other.watch()
		file := c.name + ".hcl"
		c.typeLine(0, c.findPrinted(ways, "`(etcdplay init [^`]* "+c.name+".service)`")+" >"+file)
		c.typeLine(0, `printf 'backup "nas" {\n directory = "/srv/backups"\n host = "`+c.memberName(1)+`"\n}\n' >>`+file)
		timer := "etcdplay-backup-" + c.findPrinted(readText(t, filepath.Join(c.files, file)), `cluster "(.*)"`)
		schedule := "schedule backup --yes --on " + c.memberName(1)
		c.play(0, schedule)
		timers = append(timers, timer)
		out := checkWithBackups(func() string { return c.typeLine(0, "etcdplay check --json -i "+file+"; echo exit code $?.") })
		c.expectTexts(out, "exit code 0.", "Another cluster is installed", other.name+".service (cluster ")

		c.loseData(3)
		c.play(0, "repair --yes")
		c.shell(2, "systemctl stop "+c.name)
		c.play(0, "run replace-member --yes --var failed="+c.memberName(2))
		c.checkKey()

		c.shell(1, c.ctl(1)+" del owner")
		const restore = " restore-v3 --var snapshot=latest --var even_if_healthy=true"
		typed := c.findPrinted(c.play(0, "plan"+restore), `to be typed += (.*)`)
		c.play(0, "run"+restore+" --yes --confirm '"+typed+"'")
		id := c.shell(1, "printf %x $("+c.ctl(1)+" get owner -w fields | awk '/ClusterID/ { print $3 }')")
		c.typeLine(0, `sed -i -E 's/^( +id +=).*/\1 "`+id+`"/' `+file)
		c.play(0, schedule) // the timer needs the new cluster ID
		c.checkKey()
		checkUntouched()
	}
	for _, timer := range timers {
		list := "ls /srv/backups/" + strings.TrimPrefix(timer, "etcdplay-backup-")
		before := main.shell(1, list)
		main.shell(1, fmt.Sprintf("systemctl is-active %s.timer && systemctl start %[1]s || ! journalctl -u %[1]s", timer))
		if main.shell(1, list) == before {
			t.Errorf("%s has made no backup", timer)
		}
	}
}

// TestLabTwoClustersShare: a plan names the other cluster if it changes what both use, and only then.
func TestLabTwoClustersShare(t *testing.T) {
	_, events := newSprayedLab(t, 3)
	events.typeLine(0, "etcdplay init ssh://core@"+address(1)+" --unit etcd-events >etcd-events.hcl")
	const named = "etcd2-events also has etcd.service, a member of cluster"
	events.play(0, "plan rolling-reboot", named, "The reboot stops that member too")
	events.publish()
	events.play(0, "plan upgrade --var to="+events.releases["3.6"]+" --var 'source="+events.source+"'", named, "the same binary")
	if out := events.play(0, "plan rolling-restart"); strings.Contains(out, "Another cluster") {
		t.Errorf("a restart does not affect the other cluster:\n%s", out)
	}
	events.typeLine(2, "etcdplay init ssh://core@"+address(1)+" --unit etcd-typo", "has no unit etcd-typo.service")
}

// stopLater names the unit only during the run, so that no plan can refuse it.
const stopLater = `playbook "later" { language = 1 }
task "exec" "name" {
  on    = host.etcd1-events
  shell = "printf etcd.service"
}
task "systemd_unit" "stop" {
  on    = host.etcd1-events
  unit  = task.name.stdout
  state = "stopped"
}`

// TestLabTwoClustersMistaken: neither init, nor a wrong inventory, nor a playbook leads to the other cluster's unit.
func TestLabTwoClustersMistaken(t *testing.T) {
	main, events := newSprayedLab(t, 3)
	defer main.watch()()
	events.loseData(3)
	events.typeLine(0, "etcdplay init ssh://core@"+address(3), "--unit etcd-events.service")
	events.typeLine(0, "etcdplay init "+events.url(1, events.clientPort)+" --user core >etcd-events.hcl", "--unit etcd.service")
	const replace = "run replace-member --yes --var failed=etcd3-events"

	// This inventory has the other cluster's unit.
	events.typeLine(0, "sed s/etcd-events/etcd/ etcd-events.hcl >wrong.hcl")
	events.typeLine(3, "etcdplay "+replace+" -i wrong.hcl", "the inventory's unit is etcd.service", `unit = "etcd-events.service"`)
	if out := events.typeLine(1, "etcdplay repair --yes -i wrong.hcl", "the inventory's unit is etcd.service"); strings.Contains(out, "replace-member") {
		t.Errorf("repair advises a job that is refused:\n%s", out)
	}
	events.typeLine(3, "echo '"+stopLater+"' >later.hcl && etcdplay run later.hcl --yes -i etcd-events.hcl", "other-cluster")

	// The peer URLs are enough to find the unit.
	events.typeLine(0, `sed -E '/ (unit|data_dir|env_file) /d' etcd-events.hcl >short.hcl && etcdplay plan replace-member --var failed=etcd3-events -i short.hcl`, "/var/lib/etcd-events")
	events.play(0, replace)
	events.checkKey()

	// The other cluster is also safe where it is the only etcd.
	events.shell(3, "systemctl disable -q --now etcd-events && rm /etc/systemd/system/etcd-events.service && systemctl daemon-reload")
	events.typeLine(3, "etcdplay "+replace+" -i wrong.hcl", "the inventory's unit is etcd.service")
}

// TestLabClone: init and check say that a host with a copy of a member's data is not in the cluster that they find.
func TestLabClone(t *testing.T) {
	c, _ := newSprayedLab(t, 4)
	c.shell(1, "systemctl stop etcd")
	const ssh = "ssh -i .ssh/id_ed25519 -o UserKnownHostsFile=.ssh/known_hosts core@"
	c.typeLine(0, ssh+address(1)+" sudo tar -C /var/lib -cz etcd | "+ssh+address(4)+" sudo tar -C /var/lib -xz")
	const outside = "has an etcd, but no member of"
	if out := c.typeLine(1, "etcdplay check ssh://core@"+address(1)+" --unit etcd"); strings.Contains(prose.OneLine(out), outside) {
		t.Errorf("a member that is down is taken for a copy:\n%s", out)
	}
	c.shell(1, "systemctl start etcd")
	for _, like := range []int{4, 1} { // with its own addresses, and with those of the original
		c.installMember(4, like)
		c.typeLine(0, "etcdplay init ssh://core@"+address(4)+" >clone.hcl && ! grep -F "+address(4)+" clone.hcl", address(4)+" "+outside)
		c.typeLine(1, "etcdplay check ssh://core@"+address(4), address(4)+" "+outside)
	}
}
