// Command dist builds what a release publishes: for each architecture of Linux an archive, a
// .deb and an .rpm with a static program, manual pages, completions and the licences of all
// linked modules. An archive for macOS has the programs for hosts as well. One file has the
// checksums. The same commit and the same Go give the same bytes.
//
// Begin reading with release.build.
package main

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/program"
)

func main() {
	var r release
	archs := flag.String("archs", "amd64,arm64", "architectures of Linux, in Go's names")
	macArchs := flag.String("mac-archs", "arm64", "architectures of macOS, in Go's names")
	flag.StringVar(&r.version, "version", "", "version of the release, without v")
	flag.StringVar(&r.dir, "out", "dist", "folder to write to; what it has is replaced")
	flag.StringVar(&r.nfpm, "nfpm", "", "program nfpm, which makes the packages")
	only := flag.String("program", "", "build only the programs for this machine, and write them to `FILE` and FILE-fleet; on macOS, also the Linux binaries for hosts")
	flag.Parse()
	var err error
	if *only != "" {
		err = buildForOperator(*only, cmp.Or(os.Getenv("GOOS"), runtime.GOOS), strings.Split(*archs, ","), program.Target{LDFlags: "-s -w -X " + versionVariable + "=" + r.version, Flags: []string{"-trimpath"}, Small: true})
	} else {
		err = r.build(strings.Split(*archs, ","), strings.Split(*macArchs, ","))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// release is one version with what is the same for all of its architectures.
type release struct {
	version string
	dir     string    // for the finished files
	nfpm    string    // path of the program
	time    time.Time // of the commit: the time of every file
	extras  []file    // licences, manual pages, completions
}

// file is one file of an archive and a package.
type file struct {
	name    string // in the archive
	install string // path in a package
	mode    int64
	data    []byte
}

func (r *release) build(archs, macArchs []string) error {
	if r.version == "" || r.nfpm == "" {
		return fmt.Errorf("-version and -nfpm are required")
	}
	when, err := commitTime()
	if err != nil {
		return err
	}
	r.time = when
	if err := os.RemoveAll(r.dir); err != nil {
		return err
	}
	if err := os.MkdirAll(r.dir, 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "dist")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if r.extras, err = r.collectExtras(work); err != nil {
		return err
	}
	var forHosts []file
	for _, arch := range archs {
		programs, err := r.compile("linux", arch, work)
		if err != nil {
			return err
		}
		forHosts = append(forHosts, file{name: "etcdplay-linux-" + arch, mode: 0o755, data: programs[0].data})
		files := append(programs, r.extras...)
		if err := r.writeArchive("linux", arch, files); err != nil {
			return err
		}
		if err := r.writePackages(work, arch, files); err != nil {
			return err
		}
	}
	for _, arch := range macArchs {
		programs, err := r.compile("darwin", arch, work)
		if err != nil {
			return err
		}
		files := append(programs, forHosts...)
		if err := r.writeArchive("darwin", arch, append(files, r.extras...)); err != nil {
			return err
		}
	}
	return writeChecksums(r.dir)
}

// commitTime is SOURCE_DATE_EPOCH, or else the time of the commit that is checked out.
func commitTime() (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		out, err := output("git", "log", "-1", "--format=%ct")
		if err != nil {
			return time.Time{}, err
		}
		text = strings.TrimSpace(out)
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
	}
	return time.Unix(seconds, 0).UTC(), nil
}

// compile builds the programs without anything of this machine in them, once for each system
// and architecture. Go adds the commit, by which the program for hosts of another
// architecture is known to be of the same version.
func (r *release) compile(system, arch, work string) ([]file, error) {
	to := programPath(work, system, arch)
	if programs, err := readBoth(to); err == nil {
		return programs, nil
	}
	err := buildBoth(to, program.Target{
		GOOS: system, GOARCH: arch, LDFlags: "-s -w -buildid= -X " + versionVariable + "=" + r.version, Flags: []string{"-trimpath"}, Small: true,
	})
	if err != nil {
		return nil, err
	}
	return readBoth(to)
}

// fleetSuffix ends the name of the second program.
const fleetSuffix = "-fleet"

func buildBoth(path string, t program.Target) error {
	if err := program.Build(".", path, t); err != nil {
		return err
	}
	return program.BuildFleet(".", path+fleetSuffix, t)
}

// buildForOperator builds the binaries for a machine with this system. Hosts cannot run a binary for macOS, so
// the Linux binaries are then put beside it, where etcdplay looks for them.
func buildForOperator(path, system string, hostArchs []string, t program.Target) error {
	if err := buildBoth(path, t); err != nil || system == "linux" {
		return err
	}
	for _, arch := range hostArchs {
		t.GOOS, t.GOARCH = "linux", arch
		if err := program.Build(".", programPath(filepath.Dir(path), t.GOOS, arch), t); err != nil {
			return err
		}
	}
	return nil
}

func readBoth(path string) (programs []file, err error) {
	for _, suffix := range []string{"", fleetSuffix} {
		data, err := os.ReadFile(path + suffix)
		if err != nil {
			return nil, err
		}
		programs = append(programs, file{name: "etcdplay" + suffix, install: "/usr/bin/etcdplay" + suffix, mode: 0o755, data: data})
	}
	return programs, nil
}

func programPath(work, system, arch string) string {
	return filepath.Join(work, "etcdplay-"+system+"-"+arch)
}

// output runs a program and returns what it prints.
func output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(cmd.Args, " "), err)
	}
	return string(out), nil
}

// writeChecksums writes the SHA-256 sums of all files in dir, in the form of sha256sum.
func writeChecksums(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, e := range entries { // sorted by name
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(data), e.Name())
	}
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), []byte(sums.String()), 0o644)
}

// versionVariable is the variable in which the linker writes the version.
const versionVariable = "github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site.version"
