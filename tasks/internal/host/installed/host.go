// Package installed reads which etcd binary a unit starts, and which older binaries runs have kept beside it. It must not
// change a host. Begin reading at AskAboutProgram.
package installed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// EtcdVersion is a shell function that prints the version of the etcd in a file. It does not run
// a script, which may do more than that. In a sandbox, a script takes etcd's place. On other
// processors than amd64, 3.4 says nothing without ETCD_UNSUPPORTED_ARCH.
var EtcdVersion = hostshell.Owner + `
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
var observeScript = EtcdVersion + `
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

// ReadStart reads what a unit starts, also behind a mask. A missing unit starts nothing.
func ReadStart(ctx context.Context, r conn.Reader, unit string) (conn.Unit, etcdunit.Start, error) {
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

// AskAboutProgram runs observeScript. See ask for unaffected. With filesOnly, no program is run for its version.
func AskAboutProgram(ctx context.Context, r conn.Reader, u conn.Unit, start etcdunit.Start, unaffected, filesOnly bool) (observation, error) {
	words := []string{start.Program(), fmt.Sprint(u.MainPID), etcdunit.SystemdPath}
	if filesOnly {
		words = append(words, "files only")
	}
	return Ask(ctx, r, unaffected, observeScript, words...)
}

// observation is the lines that a script prints, by their first word.
type observation map[string][]string

func (f observation) Get(name string) string {
	return cmp.Or(f[name]...)
}

// Ask runs a script that changes nothing, and prints lines of a word, a tab and a value. See
// conn.Command for unaffected.
func Ask(ctx context.Context, r conn.Reader, unaffected bool, script string, args ...string) (observation, error) {
	result, err := r.Query(ctx, conn.Command{Argv: append([]string{"/bin/sh", "-c", script, "sh"}, args...), Unaffected: unaffected})
	if err != nil {
		return nil, err
	}
	if result.ExitCode != 0 {
		return nil, fmt.Errorf("looking at etcd on %s: %s", r.Name(), LastLines(result))
	}
	f := observation{}
	for line := range strings.Lines(string(result.Stdout)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		f[name] = append(f[name], value)
	}
	return f, nil
}

// LastLines returns the end of what a program said before it failed.
func LastLines(result conn.Result) string {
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
