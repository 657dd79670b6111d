package sandbox

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/releases"
)

// versionMark stands for the version in the path of an etcd binary, archMark for the processor.
const (
	versionMark = "{version}"
	archMark    = "{arch}"
)

// etcdBinary is an etcd that hosts run.
type etcdBinary struct {
	command []string // that runs it: its path, or the etcd that is part of etcdplay
	version string   // that it prints; "" if it prints none
	builtIn bool
	// others is the path with versionMark in place of the version; "" if the path has none.
	others string
}

// findEtcds returns the etcd of each host, by name.
func (s *Sandbox) findEtcds(ctx context.Context, o Options) (map[string]etcdBinary, error) {
	found, byPath := map[string]etcdBinary{}, map[string]etcdBinary{}
	for _, host := range o.hostNames() {
		path := o.Etcd
		if own, ok := o.Etcds[host]; ok {
			path = own
		}
		etcd, ok := byPath[path]
		if !ok {
			var err error
			if path == "" {
				etcd = etcdBinary{builtIn: true, command: []string{s.Program(), "sandbox", "etcd", "--"}}
				if s.layout().Image {
					etcd.version = printedVersion(ctx, []string{o.Exe, "sandbox", "etcd", "--"})
				}
			} else if etcd, err = findEtcd(ctx, path, o.Since); err != nil {
				return nil, err
			}
			byPath[path] = etcd
		}
		found[host] = etcd
	}
	return found, nil
}

// findEtcd returns the etcd at path, which may have versionMark: of several versions, the oldest
// counts that is not older than since, which may be "".
func findEtcd(ctx context.Context, path, since string) (etcdBinary, error) {
	path, err := filepath.Abs(strings.ReplaceAll(path, archMark, runtime.GOARCH))
	if err != nil {
		return etcdBinary{}, err
	}
	b := etcdBinary{command: []string{path}}
	if strings.Contains(path, versionMark) {
		switch b.version = oldestVersion(path, since); {
		case b.version == "" && since != "":
			return b, fmt.Errorf("there is no etcd %s or later at %s", since, path)
		case b.version == "":
			return b, fmt.Errorf("there is no etcd of any version at %s", path)
		}
		b.others, b.command = path, []string{strings.ReplaceAll(path, versionMark, b.version)}
	}
	if info, err := os.Stat(b.command[0]); err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o111 == 0 {
		return b, fmt.Errorf("%s is not an executable file", b.command[0])
	}
	if b.others == "" {
		b.version = printedVersion(ctx, b.command)
		if b.version != "" && strings.Contains(path, b.version) {
			b.others = strings.ReplaceAll(path, b.version, versionMark)
		}
	}
	return b, nil
}

// oldestVersion returns the oldest version from since on of which there is a file at pattern, a
// path with versionMark; "" if there is none.
func oldestVersion(pattern, since string) string {
	before, after, _ := strings.Cut(pattern, versionMark)
	after, _, _ = strings.Cut(after, versionMark)
	// The pattern is an absolute path, so it can only be malformed by a bracket: no file is found.
	files, _ := filepath.Glob(strings.ReplaceAll(pattern, versionMark, "*"))
	var found []string
	for _, f := range files {
		v := f[len(before):]
		if after != "" {
			v, _, _ = strings.Cut(v, after)
		}
		isVersion := len(releases.Numbers(v)) == 3 && !strings.HasPrefix(v, "v")
		if isVersion && releases.Compare(v, since) >= 0 && strings.ReplaceAll(pattern, versionMark, v) == f {
			found = append(found, v)
		}
	}
	if len(found) == 0 {
		return ""
	}
	return slices.MinFunc(found, releases.Compare)
}

// printedVersion returns the version that an etcd prints; "" if it prints none.
func printedVersion(ctx context.Context, etcd []string) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	// If the program does not work, its unit will fail with the reason.
	out, _ := exec.CommandContext(ctx, etcd[0], slices.Concat(etcd[1:], []string{"--version"})...).Output()
	if found := etcdVersion.FindSubmatch(out); found != nil {
		return string(found[1])
	}
	return ""
}

var etcdVersion = lazyregexp.New(`(?m)^etcd Version: (\S+)`)
