package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// TestInstall installs the program by `go install`, from a module proxy
// and from a git repository, and holds that it then knows its version.
func TestInstall(t *testing.T) {
	conntest.SkipSlow(t, "compiles the program twice")
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	const path = "github.com/etcdplay/etcdplay"
	// The go command remembers what a version contains, so each commit has its own.
	commit, err := exec.Command("git", "-C", root, "rev-parse", "HEAD").Output()
	if err != nil {
		t.Fatal(err)
	}
	version := "v0.9.0-x" + string(commit[:12])
	t.Cleanup(func() { forgetModule(t, path, version) })
	t.Run("proxy", func(t *testing.T) {
		proxy := makeProxy(t, root, path, version)
		goInstall(t, path, version, "GOPROXY=file://"+proxy+","+goEnv(t, "GOPROXY"), "GONOSUMDB="+path)
	})
	forgetModule(t, path, version)
	t.Run("git", func(t *testing.T) {
		repo := filepath.Join(t.TempDir(), "etcdplay")
		runGit(t, root, "clone", "-q", "--bare", root, repo)
		runGit(t, repo, "tag", "-f", version, "HEAD")
		goInstall(t, path, version, "GOPROXY="+goEnv(t, "GOPROXY"), "GOPRIVATE="+path,
			"GIT_CONFIG_COUNT=2", "GIT_CONFIG_KEY_0=url.file://"+repo+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+path,
			"GIT_CONFIG_KEY_1=safe.directory", "GIT_CONFIG_VALUE_1=*", "GIT_ALLOW_PROTOCOL=file")
	})
}

// TestFileNames holds that every file can be in a Go module and on Windows. Names such as
// nul.txt cannot, and then no version can be installed.
func TestFileNames(t *testing.T) {
	out, err := exec.Command("git", "-C", filepath.Join("..", ".."), "ls-files", "-z").Output()
	if err != nil {
		t.Skip("not a git repository: " + err.Error())
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(out), "\x00"), "\x00") {
		if err := module.CheckFilePath(name); err != nil {
			t.Error(err)
		}
	}
}

// goInstall installs the program with these settings, and looks at its version.
func goInstall(t *testing.T, path, version string, env ...string) {
	t.Helper()
	bin := t.TempDir()
	// Each version is compiled anew, which is faster without optimisation and debug information.
	cmd := exec.Command("go", "install", "-gcflags="+path+"/...=-N -l -dwarf=false", "-ldflags=-s -w", path+"/cmd/etcdplay@"+version)
	cmd.Dir = bin // outside of the module
	cmd.Env = append(os.Environ(), append(env, "GOBIN="+bin, "GOFLAGS=-trimpath")...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	out, err := exec.Command(filepath.Join(bin, "etcdplay"), "version").Output()
	if want := "etcdplay " + strings.TrimPrefix(version, "v") + ", "; err != nil || !strings.HasPrefix(string(out), want) {
		t.Errorf("version: got %q, %v, want %q", out, err, want)
	}
}

// makeProxy writes the commit that is checked out in the form in which a module proxy
// serves it. A file whose name no module may have fails here.
func makeProxy(t *testing.T, root, path, version string) string {
	t.Helper()
	proxy := t.TempDir()
	dir := filepath.Join(proxy, path, "@v")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(filepath.Join(dir, version+".zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := zip.CreateFromVCS(f, module.Version{Path: path, Version: version}, root, "HEAD", ""); err != nil {
		t.Fatal(err)
	}
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string]string{
		"list":            version + "\n",
		version + ".mod":  string(mod),
		version + ".info": fmt.Sprintf(`{"Version":%q,"Time":"2026-01-02T03:04:05Z"}`, version),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(data), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return proxy
}

// forgetModule removes what go has kept of the version that only this test has.
func forgetModule(t *testing.T, path, version string) {
	t.Helper()
	cache := goEnv(t, "GOMODCACHE")
	unpacked := filepath.Join(cache, path+"@"+version)
	// go makes these folders read-only.
	_ = filepath.WalkDir(unpacked, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			return os.Chmod(path, 0o755)
		}
		return err
	})
	if err := os.RemoveAll(unpacked); err != nil {
		t.Error(err)
	}
	files, err := filepath.Glob(filepath.Join(cache, "cache", "download", path, "@v", version+".*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if err := os.Remove(f); err != nil {
			t.Error(err)
		}
	}
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.Command("go", "env", name).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

func runGit(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.Command("git", args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("git %v: %v\n%s", args, err, out)
	}
}
