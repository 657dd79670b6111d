package onhost

import (
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
)

// program is a file of this program that can be sent to a host.
type program struct {
	file string // "" for the one of hostFile
	sum  string // its SHA-256
	zstd string // itself, if it has come compressed
}

func (p program) path() (string, error) {
	if p.file == "" {
		return hostFile()
	}
	return p.file, nil
}

// runningProgram returns the running file. It cannot change while it runs, so the sum is
// computed once.
var runningProgram = sync.OnceValues(func() (program, error) {
	file, err := runningFile()
	if err != nil {
		return program{}, err
	}
	return newProgram(file)
})

func newProgram(file string) (program, error) {
	f, err := os.Open(file)
	if err != nil {
		return program{}, err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return program{}, err
	}
	return program{file: file, sum: hex.EncodeToString(h.Sum(nil))}, nil
}

// programFor returns the program for hosts of another kind than this machine: the file
// etcdplay-GOOS-GOARCH in the folder dir. The error says what to do if there is none.
func programFor(dir, goos, goarch string) (program, error) {
	file := filepath.Join(dir, "etcdplay-"+goos+"-"+goarch)
	info, err := buildinfo.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return program{}, fmt.Errorf("%s does not exist. Put an etcdplay binary of the same version for %s/%s there", file, goos, goarch)
	}
	if err != nil {
		return program{}, fmt.Errorf("%s is not an etcdplay binary: %w", file, err)
	}
	own, ok := debug.ReadBuildInfo()
	if !ok {
		return program{}, errors.New("this etcdplay does not know its own version. Build it as a Go module")
	}
	built := map[string]string{}
	for _, s := range info.Settings {
		built[s.Key] = s.Value
	}
	switch {
	case info.Path != own.Path:
		return program{}, fmt.Errorf("%s is a different binary, %s. Replace it with an etcdplay binary for %s/%s", file, info.Path, goos, goarch)
	case built["GOOS"] != goos || built["GOARCH"] != goarch:
		return program{}, fmt.Errorf("%s is built for %s/%s. Replace it with an etcdplay binary for %s/%s", file, built["GOOS"], built["GOARCH"], goos, goarch)
	case info.Main.Version != own.Main.Version:
		return program{}, fmt.Errorf("%s has version %s, but version %s is running. Replace it with an etcdplay binary of the same version", file, info.Main.Version, own.Main.Version)
	}
	return newProgram(file)
}
