package textedit_test

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
)

const (
	unitFile      = "/etc/systemd/system/etcd.service"
	packagedUnit  = "/usr/lib/systemd/system/etcd.service"
	generatedUnit = "/run/systemd/generator/etcd.service"
	quadletFile   = "/etc/containers/systemd/etcd.container"
)

// files are texts by their paths.
type files map[string]string

// host has files, and stand-ins for Compose and Quadlet, because the real tools are too slow for fuzzing.
type host struct {
	conn.Reader
	files files
}

func (host) Name() string { return "host" }

func (h host) ReadFile(_ context.Context, name string) ([]byte, error) {
	if text, ok := h.files[quadletFile]; ok && name == generatedUnit {
		return generate(text), nil
	}
	if text, ok := h.files[name]; ok {
		return []byte(text), nil
	}
	return nil, fs.ErrNotExist
}

func (h host) Stat(ctx context.Context, name string) (conn.Info, error) {
	text, err := h.ReadFile(ctx, name)
	return conn.Info{Path: name, Mode: 0o755, Size: int64(len(text))}, err
}

func (h host) ReadDir(_ context.Context, dir string) (infos []conn.Info, err error) {
	for _, name := range slices.Sorted(maps.Keys(h.files)) {
		if path.Dir(name) == dir {
			infos = append(infos, conn.Info{Path: name})
		}
	}
	return infos, nil
}

func (h host) Unit(_ context.Context, name string) (conn.Unit, error) {
	u := conn.Unit{Name: name, LoadState: "loaded"}
	if h.files[quadletFile] != "" {
		u.FragmentPath = generatedUnit
	}
	return u, nil
}

func (h host) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	if c.Stdin == nil {
		return conn.Result{}, nil
	}
	if h.files[quadletFile] != "" {
		_, text, _ := strings.Cut(strings.ReplaceAll(string(c.Stdin), "\nL ", "\n"), "\n")
		return conn.Result{Stdout: generate(text)}, nil
	}
	// The Compose files of the test are already in the form that `compose config` prints.
	archive := tar.NewReader(bytes.NewReader(c.Stdin))
	if _, err := archive.Next(); err != nil {
		return conn.Result{}, err
	}
	text, err := io.ReadAll(archive)
	return conn.Result{Stdout: text}, err
}

// generate translates Environment=, Image= and Exec= of a .container file, which must be in that order.
func generate(text string) []byte {
	command := "/usr/bin/podman run"
	settings, _ := unittext.Parse(text) // Quadlet would skip or refuse the rest
	for _, s := range settings {
		switch s.Name {
		case "Environment":
			words, _ := unittext.Words(s.Value) // likewise
			for _, w := range words {
				command += " --env " + strconv.Quote(w)
			}
		case "Image", "Exec":
			command += " " + s.Value
		}
	}
	return []byte("[Unit]\nSourcePath=" + quadletFile + "\n[Service]\nExecStart=" + command + "\n")
}
