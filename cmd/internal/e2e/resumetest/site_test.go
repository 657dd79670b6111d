package resumetest

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// site is where playbooks run, one at a time: a sandbox without etcd, a web server and a directory.
// Hosts with a local connection would share their run lock with every other etcdplay on this machine.
type site struct {
	program   string
	script    string // step.sh
	url       string
	sandbox   string
	inventory string // the text of the sandbox's inventory

	// dir has the playbook, and three directories: work for the effects of tasks, state
	// for all that etcdplay stores, and control for what the test and step.sh tell each other.
	dir string
}

// proxyUnit is a unit that playbooks can reload. It counts its reloads.
const proxyUnit = "[Service]\nExecStart=/bin/sleep 86400\nExecReload=/bin/sh -c 'test ! -e tmp/broken && echo >>tmp/reloads'\n"

func newSite(t *testing.T) *site {
	var tags []string
	if conntest.WantsSlow() {
		tags = []string{"faultinject"} // a test process has only one binary, and TestKillPoints needs this tag
	}
	script, err := filepath.Abs("testdata/step.sh")
	must(t, err)
	s := &site{
		program: programtest.Program(t, tags...), script: script,
		dir: filepath.Join(makeFastDir(t), "site"), sandbox: filepath.Join(t.TempDir(), "box"),
	}
	defer rig.SetUp(t)()
	s.runSandbox(t, "up", "--members", "0", "--spares", "3")
	t.Cleanup(func() { s.runSandbox(t, "down") })
	s.inventory = readFile(t, filepath.Join(s.sandbox, "inventory.hcl"))
	for _, host := range s.findInSandbox(t, "hosts/*") {
		must(t, os.WriteFile(filepath.Join(host, "etc/systemd/system/proxy.service"), []byte(proxyUnit), 0o600))
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/{kind}/{step}", s.answer)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// makeFastDir returns a directory in memory if possible, because a run calls fsync several times for each task.
func makeFastDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "etcdplay-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

func (s *site) path(parts ...string) string { return filepath.Join(s.dir, filepath.Join(parts...)) }

func (s *site) environment() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + os.TempDir(), "HOME=" + s.path("state"), "XDG_STATE_HOME=" + s.path("state"), "ETCDPLAY_PROGRESS=off"}
}

func (s *site) runSandbox(t *testing.T, args ...string) {
	cmd := exec.Command(s.program, append([]string{"sandbox"}, append(args, "--dir", s.sandbox)...)...)
	cmd.Env = s.environment()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// answer runs step.sh, so that requests have the same effects and faults as commands.
func (s *site) answer(w http.ResponseWriter, r *http.Request) {
	input, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	cmd := exec.Command("/bin/sh", s.script, s.dir, r.PathValue("kind"), r.PathValue("step"))
	cmd.Env = append(s.environment(), "INPUT="+string(input))
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.WriteHeader(http.StatusConflict)
	}
	_, _ = w.Write(out) // the step may have killed the client
}

// install removes all that an earlier run has left, and writes the playbook.
func (s *site) install(t *testing.T, p playbook) {
	left := append(s.findInSandbox(t, "hosts/*/tmp/*"), s.findInSandbox(t, "leases/*/*")...)
	for _, path := range append(left, s.dir) {
		must(t, os.RemoveAll(path))
	}
	must(t, os.MkdirAll(s.path("work/files"), 0o700))
	must(t, os.MkdirAll(s.path("state"), 0o700))
	s.write(t, "inventory.hcl", s.inventory+p.hooks)
	s.write(t, "control/secret", strongSecret+"\n")
	s.write(t, "control/generation", oldGeneration)
	for name, text := range p.files {
		s.write(t, name, text)
	}
}

func (s *site) findInSandbox(t *testing.T, pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(s.sandbox, pattern))
	must(t, err)
	return paths
}

func (s *site) write(t *testing.T, name, text string) {
	must(t, os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	must(t, os.WriteFile(s.path(name), []byte(text), 0o600))
}

func (s *site) readLines(t *testing.T, name string) []string {
	return strings.FieldsFunc(readFile(t, s.path(name)), func(r rune) bool { return r == '\n' })
}

// readFile returns "" if the file does not exist.
func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	if !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
	return string(text)
}

// readTrees returns the content of all files below the roots, by path.
func readTrees(t *testing.T, roots ...string) map[string]string {
	files := map[string]string{}
	for _, root := range roots {
		must(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				files[path] = readFile(t, path)
			}
			return err
		}))
	}
	return files
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
