package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// completions is where each shell looks for a package's completions.
var completions = map[string]string{
	"bash": "/usr/share/bash-completion/completions/etcdplay",
	"zsh":  "/usr/share/zsh/vendor-completions/_etcdplay",
	"fish": "/usr/share/fish/vendor_completions.d/etcdplay.fish",
}

// collectExtras returns the files beside the program: README and licences, and what the
// program itself writes, for which it is built for this machine.
func (r *release) collectExtras(work string) ([]file, error) {
	manual, err := collectManual(os.DirFS("."))
	if err != nil {
		return nil, err
	}
	licences, err := collectLicences()
	if err != nil {
		return nil, err
	}
	files := append(manual, licences...)
	if _, err := r.compile(runtime.GOOS, runtime.GOARCH, work); err != nil {
		return nil, err
	}
	program := programPath(work, runtime.GOOS, runtime.GOARCH)
	for _, shell := range []string{"bash", "fish", "zsh"} {
		text, err := output(program, "completion", shell)
		if err != nil {
			return nil, err
		}
		files = append(files, file{name: "completions/" + shell + "/" + filepath.Base(completions[shell]), install: completions[shell], mode: 0o644, data: []byte(text)})
	}
	pages := filepath.Join(work, "man")
	if err := os.Mkdir(pages, 0o755); err != nil {
		return nil, err
	}
	man := exec.Command(program, "man", pages)
	man.Env = append(os.Environ(), fmt.Sprintf("SOURCE_DATE_EPOCH=%d", r.time.Unix()))
	if out, err := man.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("manual pages: %w: %s", err, out)
	}
	entries, err := os.ReadDir(pages)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		data, err := os.ReadFile(filepath.Join(pages, e.Name()))
		if err != nil {
			return nil, err
		}
		files = append(files, file{name: "man/" + e.Name(), install: "/usr/share/man/man1/" + e.Name(), mode: 0o644, data: data})
	}
	return files, nil
}

// licenceFile matches the names under which modules keep their terms.
var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|copyright)([.-].*)?$`)

// collectLicences returns this project's licence, and those of every module that is linked
// into the program. A module without one is an error: it must not be published.
func collectLicences() ([]file, error) {
	var out strings.Builder
	for _, system := range []string{"linux", "darwin"} {
		more, err := output("env", "GOOS="+system, "go", "list", "-deps", "-json=Module", "./cmd/etcdplay", "./cmd/etcdplay-fleet")
		if err != nil {
			return nil, err
		}
		out.WriteString(more)
	}
	type mod struct {
		Path, Version, Dir string
		Main               bool
	}
	modules := map[string]mod{}
	for dec := json.NewDecoder(strings.NewReader(out.String())); dec.More(); {
		var p struct{ Module *mod }
		if err := dec.Decode(&p); err != nil {
			return nil, err
		}
		if p.Module != nil {
			modules[p.Module.Path] = *p.Module
		}
	}
	goroot, err := output("go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	modules["go"] = mod{Path: "go", Version: runtime.Version(), Dir: strings.TrimSpace(goroot)}
	var files []file
	for _, path := range slices.Sorted(maps.Keys(modules)) {
		m, found := modules[path], false
		entries, err := os.ReadDir(m.Dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !e.Type().IsRegular() || !licenceFile.MatchString(e.Name()) {
				continue
			}
			data, err := os.ReadFile(filepath.Join(m.Dir, e.Name()))
			if err != nil {
				return nil, err
			}
			found = true
			name := "licences/" + strings.ReplaceAll(m.Path+"@"+m.Version, "/", "_") + "/" + e.Name()
			if m.Main {
				name = e.Name()
			}
			files = append(files, file{name: name, install: "/usr/share/doc/etcdplay/" + name, mode: 0o644, data: data})
		}
		if !found {
			return nil, fmt.Errorf("module %s %s has no licence file in %s", m.Path, m.Version, m.Dir)
		}
	}
	return files, nil
}
