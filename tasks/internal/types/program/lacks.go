package program

import (
	"cmp"
	"context"
	"errors"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// usualBinary is where etcd is installed if no unit, no other member and no install block says otherwise.
const usualBinary = "/usr/local/bin/etcd"

// lacks is what a host does not have of an installation.
type lacks struct {
	Account bool   `json:"account"` // the user or the group
	Unit    bool   `json:"unit"`
	Binary  bool   `json:"binary"`
	Path    string `json:"path"`    // of the binary; "" if the unit starts a container, or a program that is not etcd
	Version string `json:"version"` // of a binary that is there

	unit    conn.Unit
	start   etcdunit.Start
	arch    string
	sandbox bool
}

func (k lacks) any() bool { return k.Account || k.Unit || k.Binary }

// binaryScript prints what is known of the binary $1. If that is not a path, it is looked for in $2, and then
// as any file in the directory $3.
var binaryScript = installed.EtcdVersion + `
say() { printf '%s\t%s\n' "$1" "$2"; }
p=$1
case $p in */*) ;; *) [ "$r" ] || p=$(PATH=$2 command -v "$1") || p=$3/$1 ;; esac
say machine "$(uname -m)"
say sandbox "$r"
case $p in /*) ;; *) exit 0 ;; esac
if [ -e "$r$p" ] || [ -L "$r$p" ] || [ -e "$p" ]; then say found "$p"; fi # a sandbox may start a binary of this machine
say version "$(version "$r$p")"
`

// readLacks takes the cluster as it is on the host. binary is for a host without a unit, and may be "".
func readLacks(ctx context.Context, r conn.Reader, c engine.Cluster, binary string) (k lacks, err error) {
	k.unit, err = r.Unit(ctx, c.Unit)
	if err == nil {
		k.start, err = etcdunit.ReadUnmasked(ctx, r, k.unit, c.Unit)
	}
	if err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return k, err
	}
	k.Unit = len(k.start.Argv) == 0 && k.unit.FragmentPath == ""
	missing, err := owner.FindMissing(ctx, r, c.User, c.Group)
	k.Account = len(missing) > 0
	if !k.Unit {
		binary = k.start.Program()
	} else if c.Install != nil {
		binary = cmp.Or(binary, c.Install.Binary)
	}
	isPlain := k.Unit || (!k.start.InContainer() && proc.HasEtcdName(binary))
	if err != nil || !isPlain {
		return k, err
	}
	said, err := installed.Ask(ctx, r, true, binaryScript, cmp.Or(binary, "etcd"), etcdunit.SystemdPath, path.Dir(usualBinary))
	k.Path = cmp.Or(said.Get("found"), binary, usualBinary)
	if !path.IsAbs(k.Path) {
		k.Path = path.Join(path.Dir(usualBinary), k.Path)
	}
	k.Binary = said.Get("found") == ""
	k.Version = said.Get("version")
	k.arch = architectures[said.Get("machine")]
	k.sandbox = said.Get("sandbox") != ""
	return k, err
}

// list names the parts, as in "the user etcd".
func (k lacks) list(c engine.Cluster) (parts []string) {
	if k.Account {
		parts = append(parts, "the user "+c.User)
	}
	if k.Binary {
		parts = append(parts, "the binary "+k.Path)
	}
	if k.Unit {
		parts = append(parts, "a unit for etcd")
	}
	return parts
}
