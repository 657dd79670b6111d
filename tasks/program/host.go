package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// The ways to install a version, as the result how has them.
const (
	binary   = "binary"
	packaged = "package"
	image    = "image"
)

// state is what the host has, and what would be changed there.
type state struct {
	Problem string `json:"problem"` // why the version cannot be installed
	Help    string `json:"help"`
	How     string `json:"how"`
	From    string `json:"from"`    // the version of the program that the unit starts; "" if unknown or none
	Running string `json:"running"` // the version that runs; "" if unknown
	Active  bool   `json:"active"`  // the unit

	Program string   `json:"program"` // the path that the unit starts
	Tools   []string `json:"tools"`   // which of etcdctl and etcdutl are beside it
	Owner   pkg      `json:"owner"`   // the package that the program belongs to

	Image   string `json:"image"`   // of the unit's container; "" if it cannot be fetched in advance
	Present bool   `json:"present"` // the image is on the host

	Missing []string `json:"missing,omitempty"` // the images that etcd_program_send fetches

	Items   []item            `json:"items"`
	Source  string            `json:"source"` // in words
	Details []engine.Detail   `json:"details"`
	Sums    map[string]string `json:"sums"` // see results

	start      etcdunit.Start
	unitFile   string // of a unit that starts a container
	container  etcdunit.Image
	kept       []kept
	unfinished []string // files with new programs that were not installed
	arch       string   // as in GOARCH
	linux      bool
	sandbox    bool
	links      map[string][]link // of each program, the nearest first
}

// link is a symbolic link in the path of a program.
type link struct{ path, target string }

// needed reports whether anything has to be done for the version.
func (s state) needed(a args) bool {
	if s.How == image {
		return s.Image != "" && !s.Present
	}
	return s.From != a.Version
}

func (s state) refuse(help, text string, args ...any) state {
	s.Problem, s.Help = fmt.Sprintf(text, args...), help
	return s
}

// tools are the programs of a release beside etcd.
var tools = []string{"etcdctl", "etcdutl"}

// etcdVersion is a shell function that prints the version of the etcd in a file. It does not run
// a script, which may do more than that. In a sandbox, a script takes etcd's place. On other
// processors than amd64, 3.4 says nothing without ETCD_UNSUPPORTED_ARCH.
var etcdVersion = hostshell.Owner + `
r=$SANDBOX_ROOT
case $(uname -m) in
aarch64 | arm64) export ETCD_UNSUPPORTED_ARCH=arm64 ;;
s390x) export ETCD_UNSUPPORTED_ARCH=s390x ;;
esac
is_script() { head -c 2 "$1" 2>/dev/null | grep -q '#!'; }
version() {
  [ -f "$1" ] && [ -x "$1" ] || return 0
  [ "$r" ] || ! is_script "$1" || return 0
  [ "$r" ] || ! head -c 4096 "$1" | grep -qI . || return 0 # a shell also runs a text without #!
  find_owner "$1"
  timeout 20 $as_owner "$1" --version 2>/dev/null </dev/null | sed -n 's/^etcd Version: *//p'
}
`

// observeScript prints what is known of the program $1 and of the processes of the unit with the
// main process $2, one value a line. $3 is the PATH for a program without a slash. If $4 is not
// empty, it runs no program for its version.
var observeScript = etcdVersion + `
say() { printf '%s\t%s\n' "$1" "$2"; }
[ -z "$4" ] || version() { :; }
p=$1
case $p in */*) ;; *) p=$(PATH=$3 command -v "$1") || p=$1 ;; esac
say system "$(uname -sm)"
say sandbox "$r"
say program "$p"
[ ! -f "$r$p" ] || say exists yes
! is_script "$r$p" || say script yes
installed=$(version "$r$p")
say version "$installed"
left() {
  for k in "$r$1"-[0-9]*.old* "$r$1"-[0-9]*.new; do
    [ ! -e "$k" ] && [ ! -L "$k" ] || say kept "$1	${k#"$r$1-"}"
  done
}
real=
[ "$r" ] || real=$(readlink -f "$p")
[ -z "$real" ] || [ "$real" = "$p" ] || left "$real" # of a package
for name in "${p##*/}" etcdctl etcdutl; do
  c=${p%/*}/$name
  [ "$name" = "${p##*/}" ] || { [ -f "$r$c" ] && say tool "$name"; } || continue
  while [ "$c" ]; do
    [ ! -L "$r$c" ] || say link "$name	$c	$(readlink "$r$c")"
    [ ! -L "$r$c" ] && [ -d "$r$c" ] || left "$c"
    c=${c%/*}
  done
done
[ "$2" -gt 0 ] || exit 0
say command "$(tr '\0\n' '  ' <"/proc/$2/cmdline")"
for q in "$2" $(cat "/proc/$2/task/"*/children 2>/dev/null); do
  e=$(readlink "/proc/$q/exe") || continue
  case ${e##*/} in etcd | etcd[-.\ ]*) ;; *) continue ;; esac
  if [ "/proc/$q/exe" -ef "$r$p" ]; then say running "$installed"; else say running "$(version "/proc/$q/exe")"; fi
done 2>/dev/null
exit 0
`

// observeHost reads which etcd the unit starts, and which one runs. version is the wanted one, or
// "" to find out what the run has replaced, which a plan that has changed the host cannot see. With
// filesOnly, no program is run, so that From and Running are empty.
func observeHost(ctx context.Context, l engine.Look, unit *string, version string, filesOnly bool) (s state, err error) {
	name := plans.ValueOr(unit, l.Cluster.Unit)
	u, start, err := readStart(ctx, l.Host, name)
	if err != nil {
		return s, err
	}
	if len(start.Argv) == 0 || etcdunit.TraitsOf(name).IsManaged && version != "" {
		m, err := etcdunit.FindManager(ctx, l.Host)
		if m.Name != "" {
			return s.refuse("upgrade "+m.Name+", which brings its own etcd", "%s runs etcd on %s (%s), and only it may change the version", m.Name, l.Host.Name(), m.At), err
		}
		return s.refuse("install a unit for etcd there first", "%s does not exist on %s, or starts nothing", name, l.Host.Name()), err
	}
	img, inContainer := start.Image()
	if inContainer {
		s.How, s.unitFile, s.container = image, u.FragmentPath, img // also if a plan cannot know the rest
	}
	// A plan cannot see the tag that it has changed before.
	said, err := askAboutProgram(ctx, l.Host, u, start, version != "" && !inContainer, filesOnly)
	if err != nil {
		return s, err
	}
	s.start, s.Active = start, u.ActiveState == "active"
	s.How, s.Program, s.From, s.Running, s.Tools = binary, said.get("program"), said.get("version"), said.get("running"), said["tool"]
	system, arch, _ := strings.Cut(said.get("system"), " ")
	s.linux, s.arch, s.sandbox = system == "Linux", architectures[arch], said.get("sandbox") != ""
	if inContainer {
		return s.observeImage(ctx, l, img, version, cmp.Or(etcdunit.ImageVersion(said.get("command")), s.Running))
	}
	s.kept, s.unfinished = parseKept(said["kept"])
	s.links = map[string][]link{}
	for _, words := range said["link"] {
		if f := strings.SplitN(words, "\t", 3); len(f) == 3 {
			s.links[f[0]] = append(s.links[f[0]], link{f[1], f[2]})
		}
	}
	switch {
	case said.get("script") != "" && !s.sandbox:
		return s.refuse("manually install the binary that the script starts",
			"%s on %s is a script, which does not show the etcd that it starts", s.Program, l.Host.Name()), nil
	case said.get("exists") != "" && s.From == "" && !filesOnly:
		return s.refuse("find out with `"+s.Program+" --version` what it is", "%s on %s does not print its version like etcd does", s.Program, l.Host.Name()), nil
	case !path.IsAbs(s.Program):
		return s.refuse("correct the unit", "%s on %s starts %s, which does not exist", name, l.Host.Name(), s.Program), nil
	}
	return s, nil
}

// readStart reads what a unit starts, also behind a mask. A missing unit starts nothing.
func readStart(ctx context.Context, r conn.Reader, unit string) (conn.Unit, etcdunit.Start, error) {
	u, err := r.Unit(ctx, unit)
	if err == nil {
		u, err = etcdunit.Unmasked(ctx, r, u, unit)
	}
	if err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return u, etcdunit.Start{}, err
	}
	start, err := etcdunit.Read(ctx, r, u)
	return u, start, err
}

// askAboutProgram runs observeScript. See ask for unaffected. With filesOnly, no program is run for its version.
func askAboutProgram(ctx context.Context, r conn.Reader, u conn.Unit, start etcdunit.Start, unaffected, filesOnly bool) (observation, error) {
	words := []string{start.Program(), fmt.Sprint(u.MainPID), etcdunit.SystemdPath}
	if filesOnly {
		words = append(words, "files only")
	}
	return ask(ctx, r, unaffected, observeScript, words...)
}

// architectures maps the names of uname -m to those in the names of etcd's releases.
var architectures = map[string]string{"x86_64": "amd64", "aarch64": "arm64", "arm64": "arm64", "ppc64le": "ppc64le", "s390x": "s390x"}

// observation is the lines that a script prints, by their first word.
type observation map[string][]string

func (f observation) get(name string) string {
	return cmp.Or(f[name]...)
}

// ask runs a script that changes nothing, and prints lines of a word, a tab and a value. See
// conn.Command for unaffected.
func ask(ctx context.Context, r conn.Reader, unaffected bool, script string, args ...string) (observation, error) {
	result, err := r.Query(ctx, conn.Command{Argv: append([]string{"/bin/sh", "-c", script, "sh"}, args...), Unaffected: unaffected})
	if err != nil {
		return nil, err
	}
	if result.ExitCode != 0 {
		return nil, fmt.Errorf("looking at etcd on %s: %s", r.Name(), lastLines(result))
	}
	f := observation{}
	for line := range strings.Lines(string(result.Stdout)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		f[name] = append(f[name], value)
	}
	return f, nil
}

// lastLines returns the end of what a program said before it failed.
func lastLines(result conn.Result) string {
	if result.ExitCode > 128 {
		return fmt.Sprintf("it was killed by signal %d", result.ExitCode-128)
	}
	text := cmp.Or(strings.TrimSpace(string(result.Stderr)), strings.TrimSpace(string(result.Stdout)))
	if text == "" {
		return fmt.Sprintf("exit code %d", result.ExitCode)
	}
	lines := strings.Split(strings.ToValidUTF8(text, "?"), "\n")
	return strings.Join(slices.DeleteFunc(lines[max(0, len(lines)-4):], func(l string) bool { return strings.TrimSpace(l) == "" }), "; ")
}
