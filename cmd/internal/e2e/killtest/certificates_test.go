package killtest

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// TestKillCertificates runs a playbook under load, and then kills it at some points. All hosts boot after each
// kill. The run is resumed, or aborted and begun anew.
func TestKillCertificates(t *testing.T) {
	t.Parallel()
	for _, playbook := range []string{"renew-certificates", "rotate-ca"} {
		t.Run(playbook, func(t *testing.T) {
			onReleases(t, releases, func(t *testing.T, etcd string, aborts bool) { newSigning(t, playbook, etcd).killAtPoints(aborts) })
		})
	}
}

func (s *signing) killAtPoints(aborts bool) {
	t := s.t
	points := filepath.Join(t.TempDir(), "points")
	stop := s.keepWriting()
	s.finish([]string{"ETCDPLAY_KILL_COUNT=" + points}, s.nextRun()...)
	stop()
	s.expectEnd("undisturbed")
	names := strings.Split(strings.TrimSpace(s.read(points)), "\n")
	for _, n := range sample.Points(t, 1, len(names)) {
		run := s.nextRun()
		before := len(s.runs())
		if code, out := s.etcdplay([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(n)}, run...); code == 0 {
			continue // this run has fewer points: this machine trusts both authorities by now
		} else if code != -int(syscall.SIGKILL) {
			t.Fatalf("point %d (%s): exit code %d, want to be killed\n%s", n, names[n-1], code, out)
		}
		if err := programtest.Reboot(s.box); err != nil {
			t.Fatalf("point %d (%s): %v", n, names[n-1], err)
		}
		if len(s.runs()) == before {
			s.finish(nil, run...)
		} else if aborts {
			s.finish(nil, "abort", s.lastRun(), "--yes")
			s.finish(nil, run...)
		} else if out := s.finish(nil, "resume", "--yes", "--confirm", clientsAreReady); strings.Contains(out, "was never started:") {
			s.finish(nil, run...)
		}
		s.expectEnd(fmt.Sprintf("point %d (%s)", n, names[n-1]))
	}
	s.expectNoKeys()
}

const clientsAreReady = "clients are ready"

// signing is a cluster with TLS, and two authorities of the same name.
type signing struct {
	*scenario
	playbook    string
	authorities [2]string // paths without endings; the first is the one that the members end with
	last        map[string]string
	printed     string
}

func newSigning(t *testing.T, playbook, etcd string) *signing {
	dir := t.TempDir()
	s := &signing{scenario: &scenario{t: t, exe: programtest.Program(t, "faultinject"), state: filepath.Join(dir, "state")}, playbook: playbook}
	var err error
	s.box, err = sandbox.Up(s.context(), sandbox.Options{Dir: filepath.Join(dir, "box"), Exe: s.exe, Members: 3, TLS: true, Etcd: etcd})
	rig.CheckSetUp(t, err)
	t.Cleanup(func() {
		if err := s.box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	s.authorities = [2]string{filepath.Join(s.box.PKI(), "first"), filepath.Join(s.box.PKI(), "second")}
	cmd := exec.Command("sh", "-ec", `cp ca.pem first.pem; cp ca-key.pem first-key.pem
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout second-key.pem -out second.pem -subj '/CN=CA of sandbox box' -days 900`)
	cmd.Dir = s.box.PKI()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return s
}

func (s *signing) read(file string) string {
	s.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// pairs returns the files of all certificates, without endings.
func (s *signing) pairs() []string {
	stems := []string{filepath.Join(s.box.PKI(), "client")}
	for _, h := range s.box.Hosts() {
		dir := filepath.Join(s.box.HostRoot(h.Name), sandbox.CertDir)
		stems = append(stems, filepath.Join(dir, "server"), filepath.Join(dir, "peer"))
	}
	return stems
}

// nextRun notes the present keys, and returns the command that replaces them.
func (s *signing) nextRun() []string {
	s.last = map[string]string{}
	for _, stem := range s.pairs() {
		s.last[stem] = s.read(stem + "-key.pem")
	}
	run := []string{"run", s.playbook, "--yes"}
	if s.playbook == "rotate-ca" {
		s.authorities[0], s.authorities[1] = s.authorities[1], s.authorities[0]
		run = append(run, "--var", "stop_after=3", "--confirm", clientsAreReady)
	}
	return append(run, "--var", "ca_file="+s.authorities[0]+".pem", "--var", "ca_key_file="+s.authorities[0]+"-key.pem")
}

func (s *signing) lastRun() string { return filepath.Base(filepath.Dir(slices.Max(s.runs()))) }

func (s *signing) finish(env []string, args ...string) string {
	s.t.Helper()
	code, out := s.etcdplay(env, args...)
	if s.printed += out; code != 0 && !strings.Contains(out, "was never started:") {
		s.t.Fatalf("etcdplay %s: exit code %d\n%s", strings.Join(args, " "), code, out)
	}
	return out
}

func (s *signing) expectEnd(when string) {
	s.t.Helper()
	authority := s.read(s.authorities[0] + ".pem")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(authority))
	for i, stem := range s.pairs() {
		pair, err := tls.LoadX509KeyPair(stem+".pem", stem+"-key.pem")
		if err == nil {
			_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
		}
		left, _ := filepath.Glob(stem + "*.etcdplay-*") // the pattern is right
		if isOld := s.read(stem+"-key.pem") == s.last[stem]; err != nil || isOld || left != nil {
			s.t.Fatalf("%s: %s: got %v, old key %t, left over %v", when, stem, err, isOld, left)
		}
		if i > 0 && s.read(filepath.Join(filepath.Dir(stem), "ca.pem")) != authority {
			s.t.Fatalf("%s: %s has other authorities than the new one", when, filepath.Dir(stem))
		}
	}
	if code, out := s.etcdplay(nil, "check", "-i", s.box.Inventory()); code > 1 || strings.Contains(out, "authority-not-loaded") {
		s.t.Fatalf("%s: check ends with %d:\n%s", when, code, out)
	}
}

// keepWriting writes as Patroni does, through etcd's JSON gateway, but with a new connection each time. It
// retries once, at the next member. It trusts both authorities, and has the present certificate of this machine.
func (s *signing) keepWriting() (stop func()) {
	_, cert, key := s.box.ClientFiles()
	config := &tls.Config{RootCAs: x509.NewCertPool(), GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(cert, key)
		return &pair, err
	}}
	config.RootCAs.AppendCertsFromPEM([]byte(s.read(s.authorities[0]+".pem") + s.read(s.authorities[1]+".pem")))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	put := func(i int) error {
		answer, err := client.Post(s.box.Hosts()[i%3].ClientURL()+"/v3/kv/put", "application/json", strings.NewReader(`{"key":"YQ=="}`))
		if err == nil && answer.StatusCode != http.StatusOK {
			text, err := io.ReadAll(answer.Body)
			return errors.Join(fmt.Errorf("%s: %s", answer.Status, text), err, answer.Body.Close())
		} else if err != nil {
			return err
		}
		return answer.Body.Close()
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan struct{})
	var failures []error
	writes, retries := 0, 0
	go func() {
		defer close(ended)
		for ; ctx.Err() == nil; writes++ {
			first := put(writes)
			if first != nil && strings.Contains(first.Error(), "request timed out") {
				// etcd drops a write while leadership is handed over, and says so 7 s later. The next member may be down by then.
				first = put(writes)
			}
			if first != nil {
				retries++
				if second := put(writes + 1); second != nil {
					failures = append(failures, fmt.Errorf("%w, then %w", first, second))
				}
			}
			time.Sleep(50 * time.Millisecond)
		}
	}()
	return func() {
		cancel()
		<-ended
		if s.t.Logf("%d writes, %d retried", writes, retries); failures != nil || writes == 0 {
			s.t.Errorf("%d of %d writes have failed twice: %v", len(failures), writes, failures)
		}
	}
}

// expectNoKeys searches all that etcdplay has stored and printed for each line of each key that there has been.
func (s *signing) expectNoKeys() {
	s.t.Helper()
	s.finish(nil, "report", s.lastRun(), "--html", filepath.Join(s.state, "page.html"))
	s.finish(nil, "reproduce", s.lastRun(), "--export", filepath.Join(s.state, "bug.tar.gz"))
	if out, err := exec.Command("gunzip", filepath.Join(s.state, "bug.tar.gz")).CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	keys, stored := map[string]string{}, map[string][]byte{"the output": []byte(s.printed)}
	for _, dir := range []string{s.box.Dir, s.state} {
		err := filepath.WalkDir(dir, func(file string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() && dir == s.state {
				stored[file] = []byte(s.read(file))
			} else if err == nil && e.Type().IsRegular() && strings.Contains(e.Name(), "-key.pem") {
				// The first line of such a key ends with the beginning of its secret.
				keys[regexp.MustCompile(`(?m)^[\w+/]{64}$`).FindString(s.read(file))[48:]] = file
			}
			return err
		})
		if err != nil {
			s.t.Fatal(err)
		}
	}
	for name, text := range stored {
		for part, file := range keys {
			if bytes.Contains(text, []byte(part)) || bytes.Contains(text, []byte("PRIVATE KEY")) {
				s.t.Fatalf("%s has a key, perhaps %s", name, file)
			}
		}
	}
}
