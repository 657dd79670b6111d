package program

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
)

// pkg is the package of the system that etcd belongs to; its Name is "" if there is none.
type pkg struct {
	Tool      string   `json:"tool"` // apt or dnf
	Name      string   `json:"name"`
	Installed string   `json:"installed"` // its version
	Wanted    string   `json:"wanted"`    // the version to install
	Files     []string `json:"files"`     // etcd, and which of its tools belong to the package too

	available []string // versions
	whole     bool     // it is installed completely
	held      bool     // no update replaces it
	quiet     bool     // the system can keep the package from restarting etcd: see quietly
}

// quietly is the environment in which packages are installed. Debian's package restarts etcd, and
// starts it if it was stopped, and so may others. With SYSTEMD_OFFLINE, systemctl ignores such
// calls; nothing has to be removed after that, as a file policy-rc.d would. Needrestart, which
// Ubuntu runs after apt, is skipped.
var quietly = map[string]string{"DEBIAN_FRONTEND": "noninteractive", "SYSTEMD_OFFLINE": "1", "NEEDRESTART_SUSPEND": "1"}

// ownerScript prints which package the program $1 belongs to, and which versions of that are
// available. Where /bin is a link to /usr/bin, a package may have the program under either path.
const ownerScript = `
say() { printf '%s\t%s\n' "$1" "$2"; }
real=$(readlink -f "$1") || exit 0
dir=${real%/*}
if command -v dpkg-query >/dev/null && command -v apt-get >/dev/null; then
  owned() { dpkg-query -S "$1" "${1#/usr}" 2>/dev/null | sed -n '/^diversion by/d; s/[,:].*//p' | head -n 1; }
  name=$(owned "$real")
  [ "$name" ] || exit 0
  say tool apt
  dpkg-query -W -f '${db:Status-Want} ${db:Status-Status} ${Version}\n' "$name" | head -n 1 | {
    read -r want status version
    [ "$want" != hold ] || say held yes
    case $(ls /var/lib/dpkg/updates) in *[0-9]*) ;; *) say status "$status" ;; esac
    say installed "$version"
  }
  apt-cache madison "$name" | while IFS='| ' read -r _ version _; do say available "$version"; done
elif command -v rpm >/dev/null && command -v dnf >/dev/null; then
  owned() { rpm -qf --qf '%{NAME}\n' "$1" 2>/dev/null | grep -v ' ' | head -n 1; }
  name=$(owned "$real")
  [ "$name" ] || exit 0
  say tool dnf
  say status installed
  say installed "$(rpm -q --qf '%{VERSION}-%{RELEASE}\n' "$name" | head -n 1)"
  dnf -q list --showduplicates "$name" 2>/dev/null | while read -r package version _; do
    case $package in "$name".*) say available "$version" ;; esac
  done
else
  exit 0
fi
say name "$name"
say file "$real"
for tool in etcdctl etcdutl; do
  [ -f "$dir/$tool" ] && [ "$(owned "$dir/$tool")" = "$name" ] && say file "$dir/$tool"
done
case $(SYSTEMD_OFFLINE=1 systemctl is-active etcd.service 2>&1) in *ignoring*) say quiet yes ;; esac
`

// findOwner returns the package that a program belongs to.
func findOwner(ctx context.Context, r conn.Reader, program string) (pkg, error) {
	said, err := installed.Ask(ctx, r, true, ownerScript, program)
	return pkg{
		Tool: said.Get("tool"), Name: said.Get("name"), Installed: said.Get("installed"), Files: said["file"],
		available: said["available"], whole: said.Get("status") == "installed", held: said.Get("held") != "", quiet: said.Get("quiet") != "",
	}, err
}

var packageVersion = lazyregexp.New(`^(?:\d+:)?(\d+\.\d+\.\d+(?:~[^-+]*)?)`)

// releaseOf returns the version of etcd in the version of a package: 3.4.23 in 3.4.23-4+b4.
func releaseOf(version string) string {
	if m := packageVersion.FindStringSubmatch(version); m != nil {
		return m[1]
	}
	return version
}

// choosePackage takes the version from the system's packages.
func (s state) choosePackage(host, version string) state {
	var releases []string
	for _, v := range s.Owner.available { // apt lists the newest first, dnf last
		if releaseOf(v) == version && (s.Owner.Wanted == "" || s.Owner.Tool == "dnf") {
			s.Owner.Wanted = v
		}
		releases = lists.AppendNew(releases, releaseOf(v))
	}
	other := "set source to a release archive of etcd, such as " + official
	if s.Owner.Wanted == "" {
		refresh := map[string]string{"apt": "run apt-get update there if the version is new, or ", "dnf": ""}[s.Owner.Tool]
		available := ", but only in " + strings.Join(releases, ", ")
		if len(lists.Without(releases, "")) == 0 {
			available = ", or in any other: the host has no package list with it"
		}
		return s.refuse(refresh+other, "%s on %s belongs to the package %s, which is not available in version %s%s", s.Program, host, s.Owner.Name, version, available)
	}
	if !s.Owner.quiet {
		return s.refuse(other, "the package %s could restart etcd on %s: systemctl there does not know SYSTEMD_OFFLINE", s.Owner.Name, host)
	}
	s.How = packaged
	s.Source = fmt.Sprintf("the package %s %s", s.Owner.Name, s.Owner.Wanted)
	for _, f := range s.Owner.Files {
		s.Items = append(s.Items, item{Name: path.Base(f), Old: f, Path: f, File: f})
	}
	return s
}

// warn says what the next update of the package does to a program that did not come with it.
func (p pkg) warn() []engine.Detail {
	if p.Name == "" || p.held {
		return nil
	}
	hold := map[string]string{"apt": "apt-mark hold ", "dnf": "dnf versionlock add "}[p.Tool] + p.Name
	return []engine.Detail{{Name: p.Name, Value: "its next update puts its own etcd there; prevent that with " + hold}}
}

// packageScript installs the package $2 in version $3 with the tool $1. The rest is the version
// of etcd, the path of etcd, and pairs of a program and the name to keep it under. What the package
// does not replace is not kept.
var packageScript = installed.EtcdVersion + `
tool=$1 package=$2 wanted=$3 installed=$4 etcd=$5 program=$6
shift 6
each() {
  action=$1
  shift
  while [ $# -gt 0 ]; do
    "$action" "$1" "$2" || exit 4
    shift 2
  done
}
keep() { [ -e "$2" ] || ln -P "$1" "$2"; }
forget() { [ ! "$1" -ef "$2" ] || rm -f "$2"; }
restore() { mv -fT "$2" "$1"; }
install_package() {
  case $tool in
  apt)
    confold='--force-confdef --force-confold'
    case $(ls /var/lib/dpkg/updates) in *[0-9]*) dpkg $confold --configure -a || return ;; esac
    held=$(apt-mark showhold "$package")
    again=
    [ "$wanted" != "$installed" ] || again=--reinstall
    apt-get -q -y -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
      --allow-downgrades --allow-change-held-packages --no-remove --no-install-recommends $again install "$package=$wanted" || return
    [ -z "$held" ] || apt-mark hold "$package" >/dev/null
    ;;
  dnf)
    again=install
    [ "$wanted" != "$installed" ] || again=reinstall
    dnf -q -y $again "$package-$wanted"
    ;;
  esac
}
each keep "$@"
install_package
failed=$?
each forget "$@"
[ "$failed" = 0 ] || exit 3
found=$(version "$program")
[ "$found" = "$etcd" ] && exit
echo "the package $package $wanted has etcd ${found:-that does not run}, not $etcd; the old program was put back" >&2
each restore "$@"
exit 3
`

// installPackage installs the package, and lets systemd read its unit files.
func (s state) installPackage(ctx context.Context, h engine.Hands, version string) error {
	h.Say("installing %s %s", s.Owner.Name, s.Owner.Wanted)
	words := []string{"/bin/sh", "-c", packageScript, "sh", s.Owner.Tool, s.Owner.Name, s.Owner.Wanted, s.Owner.Installed, version, s.Program}
	for _, i := range s.Items {
		words = append(words, i.Path, s.keepAs(i.Path, h.RunID))
	}
	result, err := h.Host.Run(ctx, conn.Command{Argv: words, Env: quietly})
	if err != nil {
		return err
	}
	if err := h.Host.Units().Reload(ctx); err != nil {
		return fmt.Errorf("daemon-reload: %w", err)
	}
	if result.ExitCode != 0 {
		return fmt.Errorf("installing %s %s on %s: %s", s.Owner.Name, s.Owner.Wanted, h.Host.Name(), installed.LastLines(result))
	}
	return nil
}
