package program

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
)

// item is one program of the new version on the host.
type item struct {
	Name string `json:"name"` // etcd, etcdctl or etcdutl
	Old  string `json:"old"`  // its path, which has the old program until Path is switched
	Path string `json:"path"` // what is switched to the new program: its path, or a link in that
	Link string `json:"link"` // what the link then leads to; "" if File gets the name Path
	File string `json:"file"` // the new program

	// Of a link to a directory, the new directory begins as a copy of the old one.
	Dir, DirLike string

	There  bool   `json:"there"` // File exists already
	Kept   string `json:"kept"`  // the host's own copy of the new version, of which File becomes a second name; else ""
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"` // of a program that is sent; else ""
}

// place determines where a program of the new version is installed. A link on the way to the old
// one that has its version in its target is led to the same place for the new version.
func (s state) place(name, version string) item {
	i := item{Name: name, Old: path.Join(path.Dir(s.Program), name)}
	if name == "etcd" {
		i.Old = s.Program
	}
	for _, l := range s.links[path.Base(i.Old)] {
		if s.From == "" || !strings.Contains(l.target, s.From) {
			continue
		}
		i.Path, i.Link = l.path, strings.ReplaceAll(l.target, s.From, version)
		from, to := l.target, i.Link
		if !path.IsAbs(to) {
			from, to = path.Join(path.Dir(l.path), from), path.Join(path.Dir(l.path), to)
		}
		rest := strings.TrimPrefix(i.Old, l.path)
		if i.File = to + rest; rest != "" {
			i.Dir, i.DirLike = to, from
		}
		return i
	}
	i.Path, i.File = i.Old, i.Old+"-"+version+".new"
	return i
}

// spot is what is at a path, and the room for a file there.
type spot struct {
	exists         bool
	version        string // of the etcd there; else ""
	writable, root bool   // the login may write to the directory; the login is root
	free           uint64 // in bytes
	system         string // the type of the file system
}

// spotsScript prints what is at each of its arguments but the first, and the room in its directory,
// or in the nearest one that exists. The first is a program whose version is known.
var spotsScript = installed.EtcdVersion + `
program=$1 me=$(id -u)
shift
for f do
  e= w= v= d=$f
  [ ! -e "$r$f" ] || e=yes
  while d=${d%/*}; [ ! -d "$r$d/" ]; do :; done
  [ ! -w "$r$d/" ] || w=yes
  case $f in "$program" | *.new | */etcdctl | */etcdutl) ;; *) v=$(version "$r$f") ;; esac
  printf 'spot\t%s\t%s\t%s\t%s\t%s\t%s\n' "$f" "$e" "$v" "$w" "$me" "$(stat -f -c '%a	%S	%T' "$r$d/")"
done
`

// readSpots finds out what is at the paths. It leaves out the versions of s.Program, of tools and of files that were sent.
func (s state) readSpots(ctx context.Context, r conn.Reader, files []string) (map[string]spot, error) {
	said, err := installed.Ask(ctx, r, true, spotsScript, append([]string{s.Program}, files...)...)
	if err != nil {
		return nil, err
	}
	spots := map[string]spot{}
	for _, line := range said["spot"] {
		f := strings.Split(line, "\t")
		if len(f) != 8 {
			return nil, fmt.Errorf("looking at the file systems of %s: unexpected answer %q", r.Name(), line)
		}
		blocks, err1 := strconv.ParseUint(f[5], 10, 64)
		block, err2 := strconv.ParseUint(f[6], 10, 64)
		if err := cmp.Or(err1, err2); err != nil {
			return nil, fmt.Errorf("looking at the file systems of %s: %w", r.Name(), err)
		}
		spots[f[0]] = spot{exists: f[1] != "", version: f[2], writable: f[3] != "", root: f[4] == "0", free: blocks * block, system: f[7]}
	}
	return spots, nil
}

// networks are the beginnings of the types of file systems that several hosts can share.
var networks = []string{"nfs", "cifs", "smb", "ceph", "afs", "v9fs", "gfs", "ocfs", "lustre", "gpfs"}

// checkRoom refuses a host that cannot take the items.
// otherPath replaces the advice to change the unit, unless it is empty.
func (s state) checkRoom(host string, spots map[string]spot, otherPath string) state {
	for _, i := range s.Items {
		at := spots[i.Path]
		if slices.ContainsFunc(networks, func(n string) bool { return strings.HasPrefix(at.system, n) }) {
			return s.refuse(cmp.Or(otherPath, "change the unit to start a binary on a local file system"),
				"%s on %s is on a file system of the type %s, so other hosts may start etcd from there too", i.Path, host, at.system)
		}
		for _, file := range []string{i.Path, i.File} {
			dir := path.Dir(file)
			switch at := spots[file]; {
			case !at.writable && at.root:
				return s.refuse(cmp.Or(otherPath, "change the unit to start etcd from a writable directory, such as /opt/bin, or from a container"),
					"%s on %s is read-only", dir, host)
			case !at.writable:
				return s.refuse("log in as root, or set become in the inventory's connection", "the login user has no permission to write to %s on %s", dir, host)
			}
		}
	}
	need := uint64(0)
	for _, i := range s.Items {
		if !i.There {
			need += uint64(i.Size)
		}
	}
	for _, i := range s.Items {
		if free := spots[i.File].free; free < need+need/10 {
			return s.refuse("free some space there", "%s on %s has %s free, and the new binaries need %s", path.Dir(i.File), host, size.Format(int64(free)), size.Format(int64(need)))
		}
	}
	return s
}

// describe says what becomes of the old programs, of the version from.
func (s state) describe(from string) (details []engine.Detail) {
	for _, i := range s.Items {
		text := "replaced; the old one is kept as " + path.Base(installed.KeptName(i.Path, from, ""))
		links := s.links[path.Base(i.Old)]
		switch {
		case i.Link != "":
			text = "a link, which then points to " + i.Link
		case len(links) > 0 && links[0].path == i.Path:
			text = "a link to " + links[0].target + ", which stays; the binary replaces the link"
		case from == "":
			text = "created"
		}
		details = lists.AppendNew(details, engine.Detail{Name: i.Path, Value: text})
	}
	return details
}
