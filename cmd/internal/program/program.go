// Package program builds etcdplay as it is released: for Linux with its companion program inside,
// see cmd/companion. It knows nothing of archives and packages. Begin reading with Build.
package program

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// Target says what to build.
type Target struct {
	GOOS, GOARCH string   // "" for this machine's
	LDFlags      string   // of the linker
	Tags         []string // for tests
	Flags        []string // further ones of go build
	Small        bool     // takes some seconds longer, and saves a megabyte
}

// Build writes the program to a file. root is the folder of the module. A plain go build makes a
// program with the same commands that starts more slowly; for macOS, this is all there is, since
// that system runs no program from memory.
func Build(root, file string, t Target) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	if file, err = filepath.Abs(file); err != nil {
		return err
	}
	system, err := t.system(root)
	if err != nil {
		return err
	}
	if system != "linux" {
		return t.run(root, file, "./cmd/etcdplay", t.Tags)
	}
	work, err := os.MkdirTemp("", "etcdplay-build")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	companion, packed, overlay := filepath.Join(work, "companion"), filepath.Join(work, "companion.zst"), filepath.Join(work, "overlay.json")
	if err := t.run(root, companion, "./cmd/companion", t.Tags); err != nil {
		return err
	}
	if err := t.pack(companion, packed); err != nil {
		return err
	}
	// The sources stay as they are, since several builds may run at once.
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(root, "engine/onhost/companion.zst"): packed}})
	if err != nil {
		return err
	}
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		return err
	}
	return t.run(root, file, "./cmd/etcdplay", append([]string{"companion"}, t.Tags...), "-overlay", overlay)
}

// BuildFleet writes the program that speaks to Temporal to a file, which is absolute or begins at root.
func BuildFleet(root, file string, t Target) error {
	return t.run(root, file, "./cmd/etcdplay-fleet", t.Tags)
}

func (t Target) system(root string) (string, error) {
	if t.GOOS != "" {
		return t.GOOS, nil
	}
	cmd := exec.Command("go", "env", "GOOS")
	cmd.Dir = root
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), err
}

// run runs go build.
func (t Target) run(root, file, pkg string, tags []string, more ...string) error {
	args := append([]string{"build", "-ldflags", t.LDFlags, "-tags", strings.Join(tags, ","), "-o", file}, t.Flags...)
	cmd := exec.Command("go", append(append(args, more...), pkg)...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if t.GOOS != "" {
		cmd.Env = append(cmd.Env, "GOOS="+t.GOOS, "GOARCH="+t.GOARCH)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, out)
	}
	return nil
}

// pack writes a program as engine/onhost expects it: its SHA-256, and then itself, compressed.
func (t Target) pack(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(data)
	packed := bytes.NewBuffer(sum[:])
	level := zstd.SpeedDefault
	if t.Small {
		level = zstd.SpeedBestCompression
	}
	w, err := zstd.NewWriter(packed, zstd.WithEncoderLevel(level), zstd.WithEncoderConcurrency(1)) // the same bytes on every machine
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	if err := cmp.Or(err, w.Close()); err != nil {
		return err
	}
	return os.WriteFile(to, packed.Bytes(), 0o600)
}
