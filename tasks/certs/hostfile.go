package certs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// The endings of the files that are made beside one in use.
const (
	newEnding    = ".etcdplay-new"    // staged; the next staging replaces it
	oldEnding    = ".etcdplay-old"    // only during a switch
	tempEnding   = ".etcdplay-tmp"    // as well
	switchEnding = ".etcdplay-switch" // as well; a folder
	undoneEnding = ".etcdplay-undone" // only on the way back
)

// keptName is where a run keeps the file that it replaces.
func keptName(file, run string) string { return file + ".before-" + run }

// hostFile is what may be known of a file on a host: never a key.
type hostFile struct {
	exists bool
	isLink bool
	chain  chain // nil if it has no certificate, or a damaged one
}

// readScript prints the time, and for each file its state and its certificates.
const readScript = `date +%s
for f do
  p=.$f kind=plain
  [ ! -L "$p" ] || kind=link
  if [ -d "${p%/*}" ] && [ ! -x "${p%/*}" ] || { [ -e "$p" ] && [ ! -r "$p" ]; }; then echo "@denied $kind"
  elif [ ! -f "$p" ]; then echo "@missing $kind"
  else echo "@read $kind"; sed -n '/^-----BEGIN CERTIFICATE-----/,/-----/p' "$p"; echo
  fi
done`

// readFiles reads files in one round trip, and the host's clock. In a plan, it ignores planned changes.
func readFiles(ctx context.Context, r conn.Reader, files ...string) (map[string]hostFile, time.Time, error) {
	result, err := r.Query(ctx, conn.Command{Argv: append([]string{"/bin/sh", "-c", readScript, "sh"}, files...), Unaffected: true})
	if err != nil {
		return nil, time.Time{}, err
	}
	answers := strings.Split(string(result.Stdout), "\n@")
	seconds, err := strconv.ParseInt(strings.TrimSpace(answers[0]), 10, 64)
	if err != nil || result.Truncated || len(answers) != len(files)+1 {
		return nil, time.Time{}, fmt.Errorf("cannot read %s on %s: %s", strings.Join(files, ", "), r.Name(), cmp.Or(lastLine(result.Stderr), "the files are too large"))
	}
	found := map[string]hostFile{}
	for i, answer := range answers[1:] {
		head, text, _ := strings.Cut(answer, "\n")
		state, kind, _ := strings.Cut(head, " ")
		if state == "denied" {
			return nil, time.Time{}, fmt.Errorf(`the user of the login cannot read %s on %s; write become = "sudo" in the connection`, files[i], r.Name())
		}
		all, _ := parseChain([]byte(text)) // the caller knows whether there has to be one
		if r.Name() == localhost && state == "read" {
			all, _ = readChain("", files[i]) // it may be in an encoding that only this program reads
		}
		found[files[i]] = hostFile{exists: state == "read", isLink: kind == "link", chain: all}
	}
	return found, time.Unix(seconds, 0), nil
}

// resolve returns the path of the file itself, without links. Those of an interrupted switch do not count.
func resolve(ctx context.Context, r conn.Reader, file string) (string, error) {
	if _, err := conn.Follow(ctx, r, file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	target, err := conn.Resolve(ctx, r, file)
	return strings.TrimSuffix(strings.TrimSuffix(target, newEnding), oldEnding), err
}

// runScript runs a script that changes the host. Paths in it begin with a dot, since the root of a
// sandbox's host is its working directory.
func runScript(ctx context.Context, h conn.Host, stdin []byte, script string, args ...string) error {
	result, err := h.Run(ctx, conn.Command{Argv: append([]string{"/bin/sh", "-ec", script, "sh"}, args...), Stdin: stdin})
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("on %s: %s", h.Name(), cmp.Or(lastLine(result.Stderr), fmt.Sprint("exit code ", result.ExitCode)))
	}
	return err
}

func lastLine(b []byte) string {
	lines := strings.Split(strings.TrimSpace(strings.ToValidUTF8(string(b), "?")), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}

// createScript writes the output of a command to the new file $1, which only its owner can read.
const createScript = `f=.$1; shift; umask 077; set -C; rm -f "$f"; "$@" >"$f"`

// writeStaged writes what is to replace a file. conn.Host.WriteFile would pass the checksum of a key around.
func writeStaged(ctx context.Context, h conn.Host, file string, text []byte) error {
	return runScript(ctx, h, text, createScript, file+newEnding, "cat")
}

// extrasScript gives $2 the access control list and the SELinux label of $1, and writes it to disk.
const extrasScript = `acl=$(getfacl -cs ".$1" 2>/dev/null) || :
[ -z "$acl" ] || printf '%s\n' "$acl" | setfacl -P --set-file=- ".$2"
chcon -h --reference=".$1" ".$2" 2>/dev/null || :
sync ".$2" ".${2%/*}"`

// giveRights gives the staged file the rights of the one in use; first if there is none.
func giveRights(ctx context.Context, h conn.Host, file string, first conn.Attr) error {
	switch old, err := h.Stat(ctx, file); {
	case err == nil:
		first = conn.Attr{Mode: old.Mode.Perm(), Owner: old.Owner, Group: old.Group}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := h.SetAttr(ctx, file+newEnding, first, false); err != nil {
		return err
	}
	return runScript(ctx, h, nil, extrasScript, file, file+newEnding)
}

// makeFolders creates the missing folders above the files, so that everybody can enter them.
func makeFolders(ctx context.Context, h conn.Host, files ...string) error {
	var made []string
	for _, file := range files {
		above := conn.GlancesTo(path.Dir(file))
		conn.LookAt(ctx, h, above...)
		for _, g := range above {
			if !errors.Is(g.Err, fs.ErrNotExist) || slices.Contains(made, g.Path) {
				continue
			}
			if err := h.Mkdir(ctx, g.Path, conn.Attr{Mode: 0o755}); err != nil {
				return err
			}
			made = append(made, g.Path)
		}
	}
	return nil
}
