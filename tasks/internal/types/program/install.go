package program

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// Why an interrupted task can begin again: a new program is written under another name. It is run
// there, then the old one gets a second name, and a rename, which cannot be seen half done, gives
// the new one its place. The tools go first, so the version of etcd says whether all is done.

// copyScript makes the directory $2 as a copy of $1, unless it exists.
const copyScript = `
[ ! -e ".$2" ] || exit 0
rm -rf ".$2.new" && cp -a ".$1" ".$2.new" && mv -T ".$2.new" ".$2"
`

// switchScript checks that the program $2 is etcd $1, and puts items in place. Each has seven
// words: the fields Old, Path, Link, File and Kept, the name to keep Path under, and whether File
// was sent.
var switchScript = installed.EtcdVersion + `
each() {
  action=$1
  shift
  while [ $# -gt 0 ]; do
    "$action" "$r$1" "$r$2" "$3" "$r$4" "$5" "$r$6" "$7" || exit 3
    shift 7
  done
}
prepare() {
  if [ "$5" ]; then
    rm -f "$4" && ln -P "$r$5" "$4"
  elif [ "$7" ] && [ -f "$1" ]; then
    # Owner, mode, capabilities and the SELinux context, without the content.
    chown --reference="$1" "$4" 2>/dev/null # only root can
    copy_attributes "$(readlink -f "$1")" "$4" && drop_signatures "$4"
  fi
}
replace() {
  if [ -e "$2" ] || [ -L "$2" ]; then
    [ -e "$6" ] || [ -L "$6" ] || ln -P "$2" "$6" || return
  fi
  if [ "$3" ]; then
    rm -f "$2-$etcd.new" && ln -s "$3" "$2-$etcd.new" && mv -fT "$2-$etcd.new" "$2"
  else
    mv -fT "$4" "$2"
  fi && sync "${2%/*}"
}
etcd=$1 program=$2
shift 2
each prepare "$@"
found=$(version "$r$program")
if [ "$found" != "$etcd" ]; then
  is_script "$r$program" || "$r$program" --version 2>&1 >/dev/null | head -n 2 >&2
  echo "the new binary reports the version ${found:-none}, not $etcd; it was not installed" >&2
  exit 3
fi
each replace "$@"
`

func apply(ctx context.Context, h engine.Hands, a args, s state) (results, error) {
	r := s.results(a)
	switch {
	case !s.needed(a):
		return r, nil
	case s.How == image:
		return r, s.fetchImage(ctx, h, s.Image)
	case s.How == packaged:
		return r, s.installPackage(ctx, h, a.Version)
	}
	if err := s.send(ctx, h, a); err != nil {
		return r, err
	}
	words := []string{a.Version, s.Items[0].File}
	for _, i := range slices.Backward(s.Items) { // etcd is the first item
		sent := ""
		if i.SHA256 != "" {
			sent = "yes"
		}
		words = append(words, i.Old, i.Path, i.Link, i.File, i.Kept, s.keepAs(i.Path, h.RunID), sent)
	}
	return r, runScript(ctx, h.Host, "installing etcd "+a.Version, switchScript, words...)
}

// runScript runs a script that changes the host. doing is for the error.
func runScript(ctx context.Context, h conn.Host, doing, script string, args ...string) error {
	result, err := h.Run(ctx, conn.Command{Argv: append([]string{"/bin/sh", "-c", hostshell.Sync + hostshell.Attributes + script, "sh"}, args...)})
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("%s on %s: %s", doing, h.Name(), installed.LastLines(result))
	}
	return err
}

// send writes the new programs to the host, under names that nothing starts.
func (s state) send(ctx context.Context, h engine.Hands, a args) error {
	if s.Items[0].SHA256 == "" {
		return nil // the host has them
	}
	r, closeIt, err := openRelease(ctx, h.Look, a, s.arch)
	if err != nil {
		return engine.Definite(err)
	}
	defer closeIt()
	for _, i := range s.Items {
		if i.There {
			continue
		}
		if i.Dir != "" {
			if err := runScript(ctx, h.Host, "copying "+i.DirLike+" to "+i.Dir, copyScript, i.DirLike, i.Dir); err != nil {
				return err
			}
		}
		if err := sendProgram(ctx, h, r.programs[i.Name].Path, i); err != nil {
			return err
		}
		memo.Put(h.Kept, memo.Stamp(ctx, h.Host, i.File), memo.SHA256(i.SHA256)) // the host has just compared it
	}
	return nil
}

func sendProgram(ctx context.Context, h engine.Hands, file string, i item) error {
	f, err := os.Open(file)
	if err != nil {
		return engine.Definite(err)
	}
	defer f.Close()
	if i.Link != "" {
		if err := h.Host.Mkdir(ctx, path.Dir(i.File), conn.Attr{Mode: 0o755}); err != nil {
			return err
		}
	}
	h.Say("sending %s", i.Name)
	return h.Host.WriteFile(ctx, i.File, conn.File{
		Content: f, Size: i.Size, SHA256: i.SHA256, Mode: 0o755,
		Progress: func(written int64) { h.Progress(written, i.Size) },
	})
}
