package twin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Host is what was read of one real host.
type Host struct {
	Spec   engine.HostSpec
	Unread error // why nothing could be read; nil if it was

	Unit    conn.Unit      // of etcd; no name if the host has none
	Start   etcdunit.Start // what the unit starts with
	Version string         // of the etcd that the unit starts; "" if it is unknown

	files       []etcdunit.File
	paths       []conn.Info // of what else the unit names, as far as it exists
	programs    []string    // that the unit runs beside etcd and that exist
	users       []string    // of the unit, that exist
	fileSystems []sandbox.FileSystem
	certificates
}

// HasEtcd reports whether the host has a unit that starts something.
func (h *Host) HasEtcd() bool { return len(h.Start.Argv) > 0 }

// FileSystems returns those of the host that a playbook may write to.
func (h *Host) FileSystems() []sandbox.FileSystem { return h.fileSystems }

// Place returns the file and the line of a command in the host's unit, in parentheses after a blank;
// "" if it is not found.
func (h *Host) Place(command string) string {
	for _, f := range slices.Backward(h.files) {
		n := 0
		for line := range strings.Lines(f.Before) {
			if n++; strings.Contains(line, command) && !strings.HasPrefix(strings.TrimSpace(line), "#") {
				return fmt.Sprintf(" (%s:%d)", f.Path, n)
			}
		}
	}
	return ""
}

// Read reads what decides how etcd runs on a host.
func Read(ctx context.Context, r conn.Reader, spec engine.HostSpec, c engine.Cluster) *Host {
	h := &Host{Spec: spec}
	h.Unread = h.read(ctx, r, c)
	return h
}

func (h *Host) read(ctx context.Context, r conn.Reader, c engine.Cluster) (err error) {
	if h.Unit, err = r.Unit(ctx, c.Unit); err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return err
	}
	configuration, err := etcdunit.ReadConfiguration(ctx, r, c.Unit, c.Dropin)
	if err != nil {
		return err
	}
	if h.files, err = configuration.Files(ctx); err != nil {
		return err
	}
	h.Start = configuration.Start()
	h.replaceManifest()
	if h.HasEtcd() {
		if h.Version, _, err = h.Start.Version(ctx, r, nil); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := h.readPaths(ctx, r, c); err != nil {
		return err
	}
	if err := h.readFileSystems(ctx, r, c); err != nil {
		return err
	}
	return h.readCertificates(ctx, r)
}

// absolute matches a path in a setting of a unit.
var absolute = lazyregexp.New(`(?:^|[\s"'=:])(/[\w.@+-][\w./@+-]*)`)

// existing prints those of its arguments that exist, each with its type: d, x for a program, f. In a
// sandbox, programs may be those of this machine.
const existing = `for p do
  case $p in /*) q=$SANDBOX_ROOT$p; [ -e "$q" ] || [ ! -x "$p" ] || [ -d "$p" ] || q=$p ;; *) q=$(command -v "$p") || continue ;; esac
  if [ -d "$q" ]; then echo "d $p"; elif [ -x "$q" ]; then echo "x $p"; elif [ -e "$q" ]; then echo "f $p"; fi
done
exit 0`

// readPaths finds out which of the paths, programs and users exist that the unit names.
func (h *Host) readPaths(ctx context.Context, r conn.Reader, c engine.Cluster) error {
	var named, users []string
	add := func(p string) {
		if p != "" && !slices.Contains(named, p) {
			named = append(named, p)
		}
	}
	for _, f := range h.files {
		if f.Kind != etcdunit.UnitFile && f.Kind != etcdunit.Dropin {
			continue
		}
		settings, _ := unittext.Parse(f.Before) // systemd skips lines that cannot be parsed
		for _, s := range settings {
			if s.Name == "User" && s.Value != "" {
				users = append(users, s.Value)
			}
			if strings.HasPrefix(s.Name, "Exec") {
				program, _, _ := strings.Cut(strings.TrimLeft(s.Value, "-@:+!|"), " ")
				add(strings.Trim(program, `"'`))
			}
			for _, found := range absolute.FindAllStringSubmatch(s.Value, -1) {
				add(path.Clean(found[1]))
			}
		}
	}
	if variable := h.Start.Env["ETCD_USER"]; variable != "" {
		users = append(users, variable)
	}
	for _, u := range users {
		if result, err := r.Query(ctx, conn.Command{Argv: []string{"id", "-u", u}}); err != nil {
			return err
		} else if result.ExitCode == 0 {
			h.users = append(h.users, u)
		}
	}
	if !slices.Contains(c.Members, h.Spec.Name) {
		add(path.Join(c.DataDir, "member")) // of a member that was here before
	}
	if len(named) == 0 {
		return nil
	}
	result, err := r.Query(ctx, conn.Command{Argv: append([]string{"sh", "-c", existing, "sh"}, named...)})
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(result.Stdout)) {
		kind, p, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch kind {
		case "d":
			h.paths = append(h.paths, conn.Info{Path: p, Mode: fs.ModeDir | 0o755})
		case "f":
			h.paths = append(h.paths, conn.Info{Path: p, Mode: 0o644})
		case "x":
			h.programs = append(h.programs, p)
		}
	}
	return nil
}

// readFileSystems reads the free space where a playbook may write.
func (h *Host) readFileSystems(ctx context.Context, r conn.Reader, c engine.Cluster) error {
	dirs := []string{"/", "/tmp", "/var/tmp", "/var/lib", "/opt", "/usr", "/usr/local/bin", path.Dir(c.DataDir), c.DataDir}
	if data, _ := h.Start.DataDir(); path.IsAbs(data.Value) {
		dirs = append(dirs, path.Clean(data.Value))
	}
	if log, _ := h.Start.LogOutside(c.DataDir); path.IsAbs(log.Value) {
		dirs = append(dirs, path.Clean(log.Value))
	}
	if program := h.Start.Program(); path.IsAbs(program) {
		dirs = append(dirs, path.Dir(path.Clean(program)))
	}
	for _, b := range c.Backups {
		if path.IsAbs(b.Directory) && (b.Host == h.Spec.Name || b.Host == "") {
			dirs = append(dirs, path.Clean(b.Directory))
		}
	}
	dirs = lists.Union(dirs)
	reads := lists.Map(dirs, func(dir string) *conn.Glance { return &conn.Glance{What: conn.Stat, Path: dir} })
	conn.LookAt(ctx, r, reads...)
	known := map[uint64]int{}
	for i, l := range reads {
		switch {
		case errors.Is(l.Err, fs.ErrNotExist), errors.Is(l.Err, fs.ErrPermission):
			continue // it is on the file system of the directory above
		case l.Err != nil:
			return l.Err
		case l.Info.Mode&fs.ModeSymlink != 0:
			continue
		}
		at, ok := known[l.Info.Device]
		if !ok {
			free, err := r.FreeBytes(ctx, dirs[i])
			if err != nil {
				return err
			}
			at = len(h.fileSystems)
			known[l.Info.Device] = at
			h.fileSystems = append(h.fileSystems, sandbox.FileSystem{Free: int64(free)})
		}
		h.fileSystems[at].Dirs = append(h.fileSystems[at].Dirs, dirs[i])
	}
	return nil
}

// memberName is the name of the host's member in etcd.
func (h *Host) memberName() string {
	name, _ := h.Start.Setting("name")
	return cmp.Or(name.Value, h.Spec.Member.Name, h.Spec.Name)
}
