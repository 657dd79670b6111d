package killtest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// TestKillUpgrade kills an upgrade through two releases at some of its points, and a downgrade.
// Undisturbed or not, they end with the same version, settings and kept program everywhere.
func TestKillUpgrade(t *testing.T) {
	t.Parallel()
	for playbook, c := range map[string]struct {
		from, to string
		kept     string // the version of the old program that stays on the hosts
		set      string // in the file of etcd's variables
		points   int    // in a sample
	}{
		// The log still has requests of 3.5 that 3.7 refuses, so each member is restarted once
		// more in between, with another setting.
		"upgrade": {
			from: "3.5", to: "3.7", kept: "3.6",
			set: "ETCD_EXPERIMENTAL_WARNING_APPLY_DURATION", points: 3,
		},
		"downgrade": {
			from: "3.7", to: "3.6", kept: "3.7",
			set: "ETCD_WARNING_APPLY_DURATION", points: 2,
		},
	} {
		t.Run(playbook, func(t *testing.T) {
			t.Parallel()
			programtest.Etcd(t, "3.7")
			folder := filepath.Join(t.TempDir(), "releases")
			versions, err := programtest.LinkReleases(folder)
			if err != nil {
				t.Fatal(err)
			}
			s := newScenarioOn(t, sandbox.Options{Members: 3, Debian: true, Etcd: filepath.Join(folder, versions[c.from], "etcd")})
			s.args = []string{playbook, "--var", "snapshot=false", "--var", "to=" + versions[c.to], "--var", "source=" + folder + "/{version}/etcd"}
			s.size, s.usual = 3, c.points
			s.keepHosts(fmt.Sprintf("%s=\"200ms\"\n", c.set))
			s.more = (*scenario).versions
			minor := c.to + ".0"
			for _, host := range s.voters() {
				s.want = append(s.want,
					fmt.Sprintf("%s runs %s in a cluster of %s with data of %s, downgrade under way: false", host, versions[c.to], minor, minor),
					fmt.Sprintf("%s has [etcd etcd-%s.old] and [etcd]", host, versions[c.kept]),
					host+` has the setting ETCD_WARNING_APPLY_DURATION="200ms"`,
				)
			}
			slices.Sort(s.want)
			s.killAtPoints()
		})
	}
}

// keepHosts adds the settings to those of each member, and lets every run begin with a new
// cluster on hosts that have the same programs and settings as now.
func (s *scenario) keepHosts(settings string) {
	s.t.Helper()
	original := s.t.TempDir()
	parts := []string{"usr/bin", "etc/default"}
	for _, host := range s.voters() {
		for _, part := range parts {
			if err := os.CopyFS(filepath.Join(original, host, part), os.DirFS(s.file(host, part))); err != nil {
				s.t.Fatal(err)
			}
		}
		f, err := os.OpenFile(filepath.Join(original, host, "etc/default/etcd"), os.O_APPEND|os.O_WRONLY, 0)
		if err == nil {
			_, err = f.WriteString(settings)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			s.t.Fatal(err)
		}
	}
	s.prepare = func(s *scenario) {
		for _, host := range s.voters() {
			if err := s.box.StopHost(s.context(), host); err != nil {
				s.t.Fatal(err)
			}
		}
		for _, host := range s.voters() {
			for _, part := range append(parts, s.box.DataDir()) {
				if err := os.RemoveAll(s.file(host, part)); err != nil {
					s.t.Fatal(err)
				}
			}
			for _, part := range parts {
				if err := os.CopyFS(s.file(host, part), os.DirFS(filepath.Join(original, host, part))); err != nil {
					s.t.Fatal(err)
				}
			}
			if err := s.box.StartHost(s.context(), host); err != nil {
				s.t.Fatal(err)
			}
		}
		s.writeData()
		s.lead("demo-etcd-1") // else there are more points or fewer, since the leadership is moved
	}
}

// file is the path on this machine of a file on a host.
func (s *scenario) file(host, path string) string {
	return filepath.Join(s.box.Dir, "hosts", host, path)
}

// versions is what an upgrade has changed on each host.
func (s *scenario) versions() (all []string) {
	s.t.Helper()
	for _, host := range s.voters() {
		all = append(all, host+" "+s.version(host))
		var names [2][]string
		for i, dir := range []string{"usr/bin", "etc/default"} {
			entries, err := os.ReadDir(s.file(host, dir))
			if err != nil {
				s.t.Fatal(err)
			}
			for _, e := range entries {
				names[i] = append(names[i], e.Name())
			}
		}
		all = append(all, fmt.Sprintf("%s has %v and %v", host, names[0], names[1]))
		text, err := os.ReadFile(s.file(host, "etc/default/etcd"))
		if err != nil {
			s.t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, "DURATION") || strings.Contains(line, "SNAPSHOT") {
				all = append(all, host+" has the setting "+strings.TrimSpace(line))
			}
		}
	}
	return all
}

// version is what a member says of its program, its cluster and its data.
func (s *scenario) version(host string) string {
	s.t.Helper()
	response, err := http.Get(s.clientURL(host) + "/version")
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	var v struct{ Etcdserver, Etcdcluster, Storage string }
	text, err := io.ReadAll(response.Body)
	if err == nil {
		err = json.Unmarshal(text, &v)
	}
	if err != nil {
		s.t.Fatalf("%v\n%s", err, text)
	}
	status, err := s.client.Status(s.context(), s.clientURL(host))
	if err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprintf("runs %s in a cluster of %s with data of %s, downgrade under way: %v",
		v.Etcdserver, v.Etcdcluster, v.Storage, status.DowngradeInfo.GetEnabled())
}
