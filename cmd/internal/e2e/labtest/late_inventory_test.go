package labtest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// These tests are about operators who first meet etcdplay when their cluster is broken.

// lateLab is three hosts with a plain unit, whose cluster has lateKeys keys.
type lateLab struct {
	packagedLab
	id string
}

const (
	lateKeys = 20
	lateData = "/var/lib/etcd"
	lateEnv  = "/etc/etcd.env"
)

// lateFaults break one host each.
var lateFaults = map[string]func(l *lateLab, host int){
	"reinstalled": func(l *lateLab, host int) {
		l.startPackage(host)
		l.configure(host)
	},
	"reinstalled-and-used": func(l *lateLab, host int) {
		l.startPackage(host)
		l.greet(host, "hello")
		l.configure(host)
	},
	"unconfigured":  (*lateLab).startPackage,
	"stopped":       func(l *lateLab, host int) { l.whileStopped(host, "exit") },
	"wiped":         func(l *lateLab, host int) { l.whileStopped(host, "rm -r "+lateData+"/member") },
	"wal-lost":      func(l *lateLab, host int) { l.whileStopped(host, "rm -r "+lateData+"/member/wal") },
	"owned-by-root": func(l *lateLab, host int) { l.whileStopped(host, "chown -R root: "+lateData) },
	"mistyped-data-dir": func(l *lateLab, host int) {
		l.whileStopped(host, "install -d -o etcd -g etcd -m 700 /var/lib/ectd && sed -i s,"+lateData+",/var/lib/ectd, "+lateEnv)
	},
	"forced": func(l *lateLab, host int) {
		l.shell(host, "echo ETCD_FORCE_NEW_CLUSTER=true >>"+lateEnv+" && systemctl restart etcd && sed -i /FORCE/d "+lateEnv)
	},
}

// TestLabLateInventory has the incidents that have gone wrong. Each fault is on the next host, from the first on.
func TestLabLateInventory(t *testing.T) {
	l := newLateLab(t)
	for faults, want := range map[string]bool{
		"reinstalled":  true,
		"wiped":        true,
		"unconfigured": false, // nothing on that host shows its old cluster, so init asks for another host
		"owned-by-root+owned-by-root+owned-by-root": true,
		"reinstalled-and-used":                      true,
		"forced":                                    false, // the other hosts are no longer members
	} {
		t.Run(faults, func(t *testing.T) {
			if got := l.in(t).drill(strings.Split(faults, "+"), 1); got != want {
				t.Errorf("repaired without a person: got %t, want %t", got, want)
			}
		})
	}
}

// TestLabDrawnLateInventory draws faults, and the host whose inventory is used. A question is no failure.
func TestLabDrawnLateInventory(t *testing.T) {
	l := newLateLab(t)
	var kinds []string
	for kind := range lateFaults {
		kinds = append(kinds, kind)
	}
	slices.Sort(kinds)
	for round := range 4 {
		draw := func(choice string, n int) int { return sample.Draw(t, fmt.Sprint(round, choice), n) }
		faults := []string{kinds[draw("first", len(kinds))], kinds[draw("second", len(kinds))]}[:1+draw("count", 2)]
		from := 1 + draw("host", 3)
		t.Run(fmt.Sprint(strings.Join(faults, "+"), "@", from), func(t *testing.T) { t.Logf("repaired: %t", l.in(t).drill(faults, from)) })
	}
}

func newLateLab(t *testing.T) *lateLab {
	l := &lateLab{packagedLab: packagedLab{newLab(t, "3.5", 3)}}
	l.prepareOperator()
	for host := 1; host <= 3; host++ {
		l.shell(host, `rm -rf /{etc,lib}/systemd/system/etcd{,2,-member}.service /etc/systemd/system/*.wants/etcd.service /etc/init.d/etcd /etc/default/etcd /usr/bin/etcd*
cp /opt/etcd/etcd /usr/local/bin/ && touch `+lateEnv+`
printf '%s\n' [Service] Type=notify User=etcd EnvironmentFile=`+lateEnv+` ExecStart=/usr/local/bin/etcd [Install] WantedBy=multi-user.target >/etc/systemd/system/etcd.service`)
	}
	return l
}

func (l *lateLab) in(t *testing.T) *lateLab {
	return &lateLab{packagedLab: packagedLab{l.with(t)}}
}

// reset makes a new cluster, and forgets all runs.
func (l *lateLab) reset() {
	if err := os.RemoveAll(filepath.Join(l.state, "etcdplay", "runs")); err != nil {
		l.t.Fatal(err)
	}
	for host := 1; host <= 3; host++ {
		l.shell(host, `systemctl kill -s KILL etcd; systemctl stop etcd; rm -rf /var/lib/e[ct][ct]d* /etc/systemd/system/etcd.service.d
install -d -o etcd -g etcd -m 700 `+lateData+` && systemctl daemon-reload && systemctl enable -q etcd`)
	}
	for host := 1; host <= 3; host++ {
		l.configure(host)
	}
	for n := range lateKeys {
		l.eventually("a key is written", func() bool {
			_, err := l.try(1, "put", fmt.Sprint("/late/", n), "v")
			return err == nil
		})
	}
	for host := 1; host <= 3; host++ {
		l.eventually("the member has all keys", func() bool { return l.serves(host) })
	}
	var status []struct {
		Status struct {
			Header struct {
				ID uint64 `json:"cluster_id"`
			}
		}
	}
	if err := json.Unmarshal([]byte(l.etcdctl(1, "endpoint", "status", "-w", "json")), &status); err != nil {
		l.t.Fatal(err)
	}
	l.id = fmt.Sprintf("%x", status[0].Status.Header.ID)
}

func (l *lateLab) configure(host int) {
	initial := lists.Map([]int{1, 2, 3}, func(host int) string { return hostName(host) + "=" + l.url(host, "2380") })
	settings := packagedPeers + " DATA_DIR=" + lateData + " NAME=" + hostName(host) + " INITIAL_CLUSTER=" + strings.Join(initial, ",")
	l.shell(host, "printf 'ETCD_%s\\n' "+strings.ReplaceAll(settings, "@", address(host))+" >"+lateEnv+" && systemctl restart --no-block etcd")
}

func (l *lateLab) startPackage(host int) {
	l.shell(host, "systemctl stop etcd; rm -r "+lateData+"/member && echo ETCD_DATA_DIR="+lateData+" >"+lateEnv+" && systemctl start etcd")
}

func (l *lateLab) whileStopped(host int, command string) {
	l.shell(host, "systemctl stop etcd; "+command+"; systemctl start --no-block etcd")
}

// serves reports whether a host serves all keys, with a quorum.
func (l *lateLab) serves(host int) bool {
	out, _ := l.try(host, "get", "/late/", "--prefix", "--keys-only", "--command-timeout=2s", "--dial-timeout=1s") // an error has no keys
	return len(strings.Fields(out)) == lateKeys
}

func (l *lateLab) isServed() bool { return slices.ContainsFunc([]int{1, 2, 3}, l.serves) }

// drill applies the faults, runs init on each host, and follows the advice with the inventory from one of them. It
// reports whether all hosts then serve the keys. Otherwise etcdplay has asked for a person, or the test has failed.
func (l *lateLab) drill(faults []string, from int) (isRepaired bool) {
	l.reset()
	for i, fault := range faults {
		lateFaults[fault](l, i+1)
	}
	time.Sleep(2 * time.Second) // as an operator takes at least, so that members have started or failed
	var isUsable bool
	for _, host := range append(lists.Without([]int{1, 2, 3}, from), from) {
		isUsable = l.initFrom(host)
	}
	if !isUsable {
		return false
	}
	l.followCheck()
	screen, _, err := l.tryAtTerminal("repair", "-i", filepath.Join(l.files, "inventory.hcl"))
	served := lists.Count([]int{1, 2, 3}, l.serves)
	switch {
	case err == nil && served == 0:
		l.t.Errorf("repair has succeeded, and no host serves the keys:\n%s", screen)
	case served < 3:
		l.t.Logf("%d hosts serve:\n%s", served, screen)
	}
	return served == 3
}

// lateRemoval matches the notices with which init explains why a host is not in the inventory.
var lateRemoval = regexp.MustCompile(`because they are not members|but no member of cluster|because the other cluster is stopped.*For the other cluster, run`)

var lateQuestion = regexp.MustCompile(`Cannot determine which cluster|name another host of that cluster|Name the host of another member`)

// initFrom reports whether init has written the inventory of the cluster with the keys. Otherwise it must have asked.
func (l *lateLab) initFrom(host int) bool {
	shell := *l.lab
	shell.exe = "sh"
	said, _ := shell.attempt(nil, "-c", "cd && bin/etcdplay init ssh://core@"+address(host)+" >inventory.hcl")
	inventory := readText(l.t, filepath.Join(l.files, "inventory.hcl"))
	hasAllHosts := lists.Count([]int{1, 2, 3}, func(host int) bool { return strings.Contains(inventory, hostName(host)) }) == 3
	namesRemoved := lateRemoval.MatchString(prose.OneLine(said))
	isRight := strings.Contains(inventory, `"`+l.id+`"`) && (hasAllHosts || namesRemoved) && !strings.Contains(inventory, `"root"`)
	hasAsked := lateQuestion.MatchString(prose.OneLine(said))
	if !isRight && !hasAsked {
		l.t.Errorf("init on host %d does not have cluster %s, and does not ask:\n%s\n%s", host, l.id, said, inventory)
	}
	l.t.Logf("init on host %d: right %t, asks %t", host, isRight, hasAsked)
	return isRight
}

// followCheck runs each playbook that check prints, with --yes and no typed confirmation. None may take the keys away.
func (l *lateLab) followCheck() {
	inventory := filepath.Join(l.files, "inventory.hcl")
	out, _ := l.attempt(nil, "check", "-i", inventory)
	for _, printed := range regexp.MustCompile(`(?m)^ +etcdplay (run .*)$`).FindAllStringSubmatch(out, -1) {
		wasServed, copies := l.isServed(), l.countCopies()
		said, _ := l.attempt(nil, append(strings.Fields(printed[1]), "--yes", "-i", inventory)...)
		if (wasServed && !l.isServed()) || (copies > 0 && l.countCopies() == 0) {
			l.t.Fatalf("etcdplay %s has taken the keys away:\n%s\n%s", printed[1], out, said)
		}
	}
}

// countCopies returns how many hosts have the last key in the database of their data directory.
func (l *lateLab) countCopies() int {
	return lists.Count([]int{1, 2, 3}, func(host int) bool {
		_, err := l.tryShell(host, fmt.Sprintf("grep -q /late/%d %s/member/snap/db", lateKeys-1, lateData))
		return err == nil
	})
}
