package onhost

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"syscall"

	"github.com/klauspost/compress/gzip"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// A plan must leave nothing on a host, but should not send the program for each question, nor its run
// once more. So the program is written to a file without a name, which a process of the host holds
// open until the connection ends. No crash can leave that file behind.

// holdScript runs a program that is sent over stdin. $1 is the directory for the file, $2 the command that
// unpacks the program and $3 its SHA-256; the rest are the program's arguments. The first line of its
// output is a heldProgram. The connection is the topmost of the shells above the script.
const holdScript = `
umask 077
t=$(mktemp "$1/.etcdplay.XXXXXXXXXX") || exit 2
chmod 0711 "$t" && exec 8>"$t" 9<"$t"
r=$?
rm -f -- "$t"
[ "$r" = 0 ] || exit 2
$2 >&8 || { echo "the program was not received completely" >&2; exit 2; }
exec 8>&- </dev/null
s=$(openssl dgst -sha256 -r </proc/self/fd/9 2>/dev/null)
[ "${#s}" -ge 64 ] || s=$(sha256sum </proc/self/fd/9)
[ "${s%% *}" = "$3" ] || { echo "the program was not received completely" >&2; exit 2; }
shift 3
connection=$PPID
read -r _ name _ above _ <"/proc/$PPID/stat"
while read -r _ other _ next _ 2>/dev/null <"/proc/$above/stat" && [ "$other" = "$name" ]; do
  connection=$above above=$next
done
while [ -d "/proc/$connection" ]; do sleep 1; done >/dev/null 2>&1 &
echo "$! $(stat -Lc ` + heldStamp + ` /proc/self/fd/9)"
` + execHeld

const (
	heldStamp = "%u:%d:%i:%h:%s:%.9Z"
	execHeld  = `exec /proc/self/fd/9 "$@"`

	// exitNotHeld is the exit code of a command whose program is no longer held. It has done nothing.
	exitNotHeld = 75
)

// heldProgram is the ID of the process that holds the program, a space, and the stamp of the file.
type heldProgram string

// command returns a command that opens the program as descriptor 9, and then runs the script. The stamp
// is compared after opening, since another process may have got the ID.
func (p heldProgram) command(script string, args ...string) []string {
	open := fmt.Sprintf(`command exec 9<"/proc/${1%%%% *}/fd/9" && [ "$(stat -Lc %s /proc/self/fd/9)" = "${1#* }" ] || exit %d; shift; `, heldStamp, exitNotHeld)
	return append([]string{"/bin/sh", "-c", open + script, "sh", string(p)}, args...)
}

// holders has the Tool with which each host was given a program to hold, by the name of the host.
var holders sync.Map

// held returns the program that the host was holding when it was last asked.
func (t *Tool) held() (heldProgram, bool) {
	v, _ := holders.Load(t.Host)
	last, ok := v.(Tool)
	return last.holder, ok && last.path == t.path
}

// findHeld returns that Tool if the host still holds its program; else nil. That takes a fraction of the time of findScript.
func findHeld(ctx context.Context, r conn.Reader) *Tool {
	v, _ := holders.Load(r.Name())
	if t, ok := v.(Tool); ok {
		if res, err := r.Query(ctx, conn.Command{Argv: t.holder.command(":")}); err == nil && res.ExitCode == 0 {
			return &t
		}
	}
	return nil
}

// askHeld runs a verb with the held program, which it sends if there is none.
func (t *Tool) askHeld(ctx context.Context, r conn.Reader, verb string, request []byte) (conn.Result, error) {
	if p, ok := t.held(); ok {
		res, err := r.Query(ctx, conn.Command{Argv: p.command(execHeld, Command, verb), Stdin: request})
		if err != nil || res.ExitCode != exitNotHeld {
			return res, err
		}
	}
	unpack, read := "cat", t.send.read
	if t.hasZstd && t.send.zstd != "" {
		unpack, read = "zstd -dcq", func() ([]byte, error) { return []byte(t.send.zstd), nil }
	} else if t.hasGzip {
		unpack, read = "gzip -dc", t.send.readCompressed
	}
	program, err := read()
	if err != nil {
		return conn.Result{}, err
	}
	res, err := r.Query(ctx, conn.Command{
		Argv:  []string{"/bin/sh", "-c", holdScript, "sh", t.parent, unpack, t.send.sum, Command, verb, string(request)},
		Stdin: program,
	})
	if line, rest, ok := bytes.Cut(res.Stdout, []byte("\n")); ok {
		holding := *t
		holding.holder = heldProgram(line)
		holders.Store(t.Host, holding)
		res.Stdout = rest
	}
	return res, err
}

// holdVerb is a verb that does nothing.
const holdVerb = "hold"

// Hold makes sure that the host has or holds the program, and changes nothing there.
func (t *Tool) Hold(ctx context.Context, r conn.Reader) error {
	if t.installed || t.holder != "" {
		return t.cannotRun
	}
	return t.Ask(ctx, r, holdVerb, struct{}{}, &struct{}{})
}

// AskWithSecrets is Ask for a request that must not be visible on the host. Call Hold first.
func (t *Tool) AskWithSecrets(ctx context.Context, r conn.Reader, verb string, q, a any) error {
	request, err := encodeRequest(q)
	if err != nil {
		return err
	}
	res, err := r.Query(ctx, conn.Command{Argv: t.commandFor(verb), Stdin: request})
	if err != nil {
		return err
	}
	return decodeAnswer(verb, res.ExitCode, res.Stdout, res.Stderr, a)
}

// commandFor returns the command for a verb of the program that the host has or holds.
func (t *Tool) commandFor(verb string) []string {
	if p, isHeld := t.held(); isHeld && !t.installed {
		return p.command(execHeld, Command, verb)
	}
	return []string{t.path, Command, verb}
}

// Provide makes sure that Do has a program to run. It installs one, unless the host holds it for this command.
func (t *Tool) Provide(ctx context.Context, h conn.Host, progress func(done, total int64)) error {
	if _, ok := t.held(); ok {
		return nil
	}
	return t.Install(ctx, h, progress)
}

func (p program) read() ([]byte, error) {
	file, err := p.path()
	if err != nil {
		return nil, err
	}
	return os.ReadFile(file)
}

// compressed has a function for each program that compresses it once, for all hosts.
var compressed sync.Map

func (p program) readCompressed() ([]byte, error) {
	once, _ := compressed.LoadOrStore(p, sync.OnceValues(p.compress))
	return once.(func() ([]byte, error))()
}

// compressedParts is how many parts of a program are compressed at the same time. gzip joins them.
const compressedParts = 4

func (p program) compress() ([]byte, error) {
	file, err := p.path()
	if err != nil {
		return nil, err
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var parts [compressedParts][]byte
	var errs [compressedParts]error
	var all sync.WaitGroup
	size := info.Size()/compressedParts + 1
	for i := range int64(compressedParts) {
		all.Go(func() {
			var out bytes.Buffer
			z, _ := gzip.NewWriterLevel(&out, 4) // the level is valid
			_, err := io.Copy(z, io.NewSectionReader(f, i*size, size))
			errs[i] = cmp.Or(err, z.Close())
			parts[i] = out.Bytes()
		})
	}
	all.Wait()
	if err := cmp.Or(errs[:]...); err != nil {
		return nil, err
	}
	if mapped, err := keepInFile(parts[:]); err == nil {
		return mapped, nil
	}
	return slices.Concat(parts[:]...), nil
}

// keepInFile joins the parts in a mapped file without a name. On the heap, they would take so much of a run's memory
// limit that a large transfer spends most of its time collecting garbage.
func keepInFile(parts [][]byte) ([]byte, error) {
	f, err := os.CreateTemp("", ".etcdplay-")
	if err != nil {
		return nil, err
	}
	defer f.Close() // the mapping stays
	if err := os.Remove(f.Name()); err != nil {
		return nil, err
	}
	size := 0
	for _, part := range parts {
		if _, err := f.Write(part); err != nil {
			return nil, err
		}
		size += len(part)
	}
	return syscall.Mmap(int(f.Fd()), 0, size, syscall.PROT_READ, syscall.MAP_SHARED)
}
