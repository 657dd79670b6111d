package rehearsecmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"

	etcd "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/twin"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// chooseTwinEtcds has each host of the sandbox run the version of its real one: the built-in etcd, a
// program of --etcd, or else a copy of that of the real host.
func (r *realHosts) chooseTwinEtcds(ctx context.Context, state string, look engine.Look, o *sandbox.Options) error {
	common := etcd.Version
	if first := r.cluster.FirstWithEtcd(); first != nil && r.versionOn(first) != "" {
		common = r.versionOn(first)
	}
	for _, name := range o.Names {
		h := r.cluster.Host(name)
		if _, given := o.Etcds[name]; given || h == nil || o.Etcd != "" && !strings.Contains(o.Etcd, "{version}") {
			continue
		}
		program, err := r.findOwnEtcd(ctx, state, look, h, cmp.Or(r.versionOn(h), common), o.Etcd)
		if err != nil {
			return err
		}
		if program != "" {
			o.Etcds[name] = program
		}
	}
	return nil
}

// versionOn returns the version of etcd that a host has, or of its running member; "" if it is not
// known.
func (r *realHosts) versionOn(h *twin.Host) string {
	if m := r.members.OnHost(h.Spec.Name); h.Version == "" && m != nil {
		return m.Version
	}
	return h.Version
}

// findOwnEtcd returns the path of an etcd of this version on this machine; "" means the built-in one.
// pattern is that of --etcd, or "".
func (r *realHosts) findOwnEtcd(ctx context.Context, state string, look engine.Look, h *twin.Host, wanted, pattern string) (string, error) {
	if file := strings.NewReplacer("{version}", wanted, "{arch}", runtime.GOARCH).Replace(pattern); file != "" {
		if _, err := os.Stat(file); err == nil {
			return file, nil
		}
	}
	if wanted == etcd.Version {
		return "", nil
	}
	missing := exit.Usagef("Put the etcd binaries in one directory per version, and pass the path: --etcd '/srv/etcd/{version}/etcd'",
		"%s runs etcd %s, and the rehearsal has no binary of that version.", h.Spec.Name, wanted)
	from, program := r.locateProgram(h, wanted)
	if from == "" {
		return "", missing
	}
	host, err := look.At(ctx, from)
	if err != nil {
		return "", missing
	}
	file, err := copyProgram(ctx, host, program, filepath.Join(state, "programs"))
	if errors.Is(err, errNoProgram) {
		return "", missing
	}
	return file, err
}

// locateProgram returns the real host that has the program of this version for h, and its path; "" if there is
// none. That of a container can be read only where it runs.
func (r *realHosts) locateProgram(h *twin.Host, wanted string) (host, program string) {
	if etcdunit.TraitsOf(r.cluster.Spec.Unit).IsUnit {
		if h.Version != wanted || path.Base(h.Start.Program()) != "etcd" {
			return "", ""
		}
		return h.Spec.Name, h.Start.Program()
	}
	for _, other := range r.cluster.Hosts {
		if other.Unit.MainPID != 0 && r.versionOn(other) == wanted {
			return other.Spec.Name, fmt.Sprintf("/proc/%d/exe", other.Unit.MainPID)
		}
	}
	return "", ""
}

// errNoProgram says that a file is not a program that could run on this machine.
var errNoProgram = errors.New("not a binary for this machine")

// copyProgram copies a program of a host into a folder on this machine, unless it is there, and
// returns its path.
func copyProgram(ctx context.Context, host conn.Reader, program, folder string) (string, error) {
	machine, err := host.Query(ctx, conn.Command{Argv: []string{"sh", "-c", `uname -sm; head -c 4 "$SANDBOX_ROOT$1"; sha256sum <"$SANDBOX_ROOT$1"`, "sh", program}})
	if err != nil {
		return "", err
	}
	architecture := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
	rest, ok := strings.CutPrefix(string(machine.Stdout), "Linux "+architecture+"\n\x7fELF")
	if words := strings.Fields(rest); !ok || len(words) == 0 || len(words[0]) != 2*sha256.Size {
		return "", errNoProgram
	}
	sum := strings.Fields(rest)[0]
	file := filepath.Join(folder, sum, "etcd")
	if _, err := os.Stat(file); err == nil {
		return file, nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return "", err
	}
	return file, journal.ReplaceFileWith(file, 0o700, func(copied *os.File) error {
		content, hash := conn.Stream(ctx, host, program), sha256.New()
		_, err := io.Copy(io.MultiWriter(copied, hash), content)
		if err := errors.Join(err, content.Close()); err != nil {
			return err
		}
		if got := hex.EncodeToString(hash.Sum(nil)); got != sum {
			return fmt.Errorf("%s on %s has changed while it was copied", program, host.Name())
		}
		return nil
	})
}
