package killtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest/load"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// TestKillTLS takes both runs of enable-tls: once under load, and then killed. A killed run is resumed, or
// aborted and run anew, after a reboot of all hosts. TLS cannot be turned off, so each point has its own cluster.
func TestKillTLS(t *testing.T) {
	t.Parallel()
	// The 3.4 of the tests is Debian's 3.4.23, which enable-tls refuses: see docs/how-to/tls.md.
	onReleases(t, releases[1:], func(t *testing.T, etcd string, aborts bool) {
		s := newTLSScenario(t, etcd)
		first := s.countUnderLoad("http", s.opening())
		s.followInventory()
		second := s.countUnderLoad("https", closing)
		s.requireTLS()
		s.stop()
		for _, n := range sample.Points(t, 1, first) {
			t.Run(strconv.Itoa(n), func(t *testing.T) {
				s := newTLSScenario(t, etcd)
				s.killTLS(n, aborts, s.opening())
				s.followInventory()
				s.killTLS(1+sample.Draw(t, "point of the second run", second), aborts, closing)
				s.requireTLS()
			})
		}
	})
}

var closing = []string{"run", "enable-tls", "--yes", "--confirm", "clients use https", "--var", "close_http=true"}

type tlsScenario struct {
	*scenario
	ca, key string
}

func newTLSScenario(t *testing.T, etcd string) tlsScenario {
	s := tlsScenario{scenario: newScenarioOn(t, sandbox.Options{Members: 3, Etcd: etcd})}
	s.ca, s.key = filepath.Join(s.box.Dir, "ca.pem"), filepath.Join(s.box.Dir, "ca-key.pem")
	out, err := exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN=test CA", "-days", "3650", "-keyout", s.key, "-out", s.ca).CombinedOutput()
	if err != nil {
		t.Fatalf("openssl: %v\n%s", err, out)
	}
	return s
}

func (s tlsScenario) opening() []string {
	return []string{"run", "enable-tls", "--yes", "--var", "ca_file=" + s.ca, "--var", "ca_key_file=" + s.key}
}

// followInventory edits the inventory as the first run says.
func (s tlsScenario) followInventory() {
	s.editInventory(map[string]string{
		`scheme += "http"`:                       fmt.Sprintf("tls { ca_file = %q }", s.ca),
		`(peer_urls += \["http)`:                 "${1}s",
		`(listen_client_urls = \["http)(:.*")\]`: `${1}${2}, "https${2}]`,
	})
}

// editInventory replaces what regular expressions match, in any order.
func (s tlsScenario) editInventory(edits map[string]string) {
	text, err := os.ReadFile(s.box.Inventory())
	for pattern, with := range edits {
		text = regexp.MustCompile(pattern).ReplaceAll(text, []byte(with))
	}
	if err != nil || os.WriteFile(s.box.Inventory(), text, 0o600) != nil {
		s.t.Fatal("the inventory cannot be changed: ", err)
	}
}

func (s tlsScenario) configs(scheme string) (all []clientv3.Config) {
	config, err := transport.TLSInfo{TrustedCAFile: s.ca, Logger: zap.NewNop()}.ClientConfig()
	if err != nil {
		s.t.Fatal(err)
	}
	for _, h := range s.box.Hosts() {
		all = append(all, clientv3.Config{Endpoints: []string{strings.Replace(h.ClientURL(), "http", scheme, 1)}, TLS: config, Logger: zap.NewNop()})
	}
	return all
}

// countUnderLoad returns the number of points of a run, during which clients that try twice have to be served.
func (s tlsScenario) countUnderLoad(scheme string, args []string) int {
	clients, err := load.Start(s.configs(scheme)...)
	if err != nil {
		s.t.Fatal(err)
	}
	points := filepath.Join(s.t.TempDir(), "points")
	code, out := s.etcdplay([]string{"ETCDPLAY_KILL_COUNT=" + points}, args...)
	report, err := clients.Stop()
	if code != 0 || err != nil {
		s.t.Fatalf("clients with %s: %v; exit code %d\n%s", scheme, err, code, out)
	}
	s.t.Logf("clients with %s: %s", scheme, report)
	raw, err := os.ReadFile(points)
	if err != nil {
		s.t.Fatal(err)
	}
	return len(strings.Split(strings.TrimSpace(string(raw)), "\n"))
}

// killTLS kills a run at a point, reboots the hosts, and brings the job to its end.
func (s tlsScenario) killTLS(point int, aborts bool, args []string) {
	before := len(s.runs())
	code, history := s.etcdplay([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(point)}, args...)
	if code != -int(syscall.SIGKILL) && code != 0 { // without clients, a run may have fewer points
		s.t.Fatalf("point %d: exit code %d, want to be killed\n%s", point, code, history)
	}
	s.rebootAll(history)
	commands := [][]string{{"resume", "--yes", "--confirm", "clients use https"}}
	switch {
	case code == 0 || len(s.runs()) == before:
		commands = [][]string{args}
	case aborts:
		commands = [][]string{{"abort", filepath.Base(filepath.Dir(s.runs()[before])), "--yes"}, args}
	}
	for _, command := range commands {
		code, out := s.etcdplay(nil, command...)
		if strings.Contains(out, "was never started:") {
			code, out = s.etcdplay(nil, args...)
		}
		if history += "\n----\n" + out; code != 0 {
			s.t.Fatalf("point %d: %s has exit code %d\n%s", point, command[0], code, history)
		}
	}
}

// rebootAll holds that check finds all members serving after a reboot, with the inventory as it is.
func (s tlsScenario) rebootAll(history string) (out string) {
	for _, h := range s.box.Hosts() {
		if err := s.box.StopHost(s.context(), h.Name); err != nil {
			s.t.Fatal(err)
		}
	}
	for _, h := range s.box.Hosts() {
		if err := s.box.StartHost(s.context(), h.Name); err != nil {
			s.t.Fatal(err)
		}
	}
	for limit := time.Now().Add(rig.Scale(time.Minute)); !strings.Contains(out, "3 of 3 members serve, 1 may fail"); time.Sleep(300 * time.Millisecond) {
		if time.Now().After(limit) {
			s.t.Fatalf("after a reboot:\n%s\n----\n%s", out, history)
		}
		_, out = s.etcdplay(nil, "check", "-i", s.box.Inventory())
	}
	return out
}

// requireTLS holds that the members have their data after a reboot, and no URL with http.
func (s tlsScenario) requireTLS() {
	s.editInventory(map[string]string{`"http://[^"]*", `: ""})
	s.editInventory(map[string]string{`"http://`: `"https://`})
	if out := s.rebootAll(""); strings.Contains(out, "http") && strings.Contains(out, "enable-tls") {
		s.t.Errorf("check advises enable-tls:\n%s", out)
	}
	for i, config := range s.configs("https") {
		client, err := clientv3.New(config)
		if err != nil {
			s.t.Fatal(err)
		}
		defer client.Close()
		keys, err := client.Get(s.context(), "kept/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil || keys.Count != 100 {
			s.t.Fatalf("%s has the keys %v: %v", config.Endpoints, keys, err)
		}
		list, err := client.MemberList(s.context())
		if all := fmt.Sprint(list, s.dropin(s.box.Hosts()[i].Name)); err != nil || strings.Contains(all, "http:") {
			s.t.Errorf("http is left: %v\n%s", err, all)
		}
	}
}

// stop ends the members of a cluster that is no longer needed.
func (s tlsScenario) stop() {
	for _, h := range s.box.Hosts() {
		_ = s.box.StopHost(s.context(), h.Name) // the end of the test does the rest
	}
}
