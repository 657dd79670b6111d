package file

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/capacity"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Upload copies a file to a host.
func Upload() *engine.Type {
	return engine.Define(engine.Spec[uploadArgs, uploadState, uploadResults]{
		Name: "upload",
		Doc: "Copies a file to a host, from the machine that etcdplay runs on, or with from_host from another host. " +
			"The file is read once for all hosts that get it at the same time, and over SSH it is compressed if that is faster. The file gets its name only once it is complete and its checksum is correct. An existing file is replaced. " +
			"A file that etcd reads at startup is validated first, and the old file is kept. " +
			"A copy with the run's ID in its name is a staged copy if it is named after the data directory, or is an etcd database on the host of a member: abort removes it if its source still exists.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Timeout: 2 * time.Hour, Thorough: true, Writes: []string{"path"},
		Usual:   engine.Usual{Seconds: 1, PerGiB: 6},
		Observe: observeUpload, Plan: plans.Saying("copy a file", planUpload), Guard: guardUpload, Apply: applyUpload,
		Settle: settleUpload, Verify: verifyUpload, Advance: advanceUpload, Staged: listStagedUpload,
		Footprint: atPath[uploadArgs, uploadState](func(a uploadArgs) string { return a.Path }),
	})
}

type uploadArgs struct {
	From     string  `play:"from,required,abspath,nosecret" doc:"The file to copy."`
	FromHost *string `play:"from_host,nosecret" doc:"The name of the host that has the file." default:"the machine that etcdplay runs on"`
	SHA256   *string `play:"sha256,sha256" doc:"The expected SHA-256. A file with a different checksum is refused." default:"not compared"`
	Path     string  `play:"path,required,abspath,nosecret" doc:"The path to copy the file to. Its directory must exist."`
	Mode     *string `play:"mode,mode" doc:"Its permission bits." default:"0600 for a new file, else unchanged"`

	Sensitive *bool `play:"sensitive" doc:"Whether the file contains a secret. Its size and checksum are then not shown or recorded, so a saved plan does not notice changed content." default:"true for a small file with what looks like a secret, or with a single word if other users cannot read the file or its name suggests a secret"`
}

type uploadResults struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	Path    string `play:"path" doc:"The path of the file."`
	SHA256  string `play:"sha256" doc:"The SHA-256 of the file."`
}

type uploadState struct {
	pathState
	Parent pathState  `json:"parent"`
	SHA256 secret.Sum `json:"sha256"` // of the existing file
	Want   string     `json:"-"`      // of the file to copy
	Bytes  int64      `json:"-"`      // of the file to copy
	Secret bool       `json:"-"`      // it has one
	Free   uint64     `json:"free"`   // bytes on the target's file system

	start startFile
}

func (s uploadState) matches(a uploadArgs) bool {
	sameContent := s.Exists && s.SHA256 != "" && string(s.SHA256) == s.Want
	return sameContent && (a.Mode == nil || s.Mode&permissions == parseMode(a.Mode))
}

func observeUpload(ctx context.Context, l engine.Look, a uploadArgs) (s uploadState, err error) {
	l.Say("reading %s", a.From)
	s.Want, s.Bytes, err = a.readSourceSum(ctx, l)
	if errors.Is(err, fs.ErrNotExist) && a.SHA256 != nil { // such as a backup that a resume could not fetch again
		if sent, err := observeWithoutSource(ctx, l, a); err == nil && sent.matches(a) {
			return sent, nil
		}
	}
	if err != nil {
		return s, err
	}
	if s.Secret, err = a.hasSecret(ctx, l, s.Bytes); err != nil {
		return s, err
	}
	if a.SHA256 != nil && *a.SHA256 != s.Want && s.Secret {
		return s, fmt.Errorf("%s does not have the expected sha256; nothing was sent", a.From)
	}
	if a.SHA256 != nil && *a.SHA256 != s.Want {
		return s, fmt.Errorf("%s has sha256 %s, expected %s; nothing was sent", a.From, s.Want, *a.SHA256)
	}
	capacity.NoteUpload(l, a.Path, s.Bytes)
	if s.pathState, err = statPath(ctx, l.Host, a.Path); err != nil {
		return s, err
	}
	if s.Parent, err = followPath(ctx, l.Host, path.Dir(a.Path)); err != nil {
		return s, err
	}
	if s.Exists && s.Mode.IsRegular() && s.Size == s.Bytes {
		sum, _, err := sumOnHost(ctx, l, l.Host, a.Path)
		if err != nil {
			return s, err
		}
		s.SHA256 = secret.Sum(sum)
	}
	if s.Secret {
		s.Size = 0 // it would be recorded
	}
	if !s.matches(a) {
		if s.start, err = a.observeStartFile(ctx, l, s); err != nil {
			return s, err
		}
	}
	s.Free, err = l.Host.FreeBytes(ctx, a.Path)
	return s, err
}

func (a uploadArgs) observeStartFile(ctx context.Context, l engine.Look, s uploadState) (startFile, error) {
	read := sync.OnceValues(func() ([]byte, error) {
		content, err := readAll(a.openSource(ctx, l, 0))
		if err == nil && conn.HashText(string(content)) != s.Want {
			err = fmt.Errorf("%s has changed while it was read", a.describeSource())
		}
		return content, err
	})
	start, err := observeStartFile(ctx, l, a.Path, read)
	if s.Bytes <= largestSecret && l.Began.IsZero() {
		if content, err := read(); err == nil { // else the run judges it
			startfile.Expect(l, a.Path, content)
		}
	}
	return start, err
}

// largestSecret is the size in bytes up to which a file is searched for secrets.
const largestSecret = 16 << 10

// hasSecret reports whether the file to copy has a secret, which could be guessed from its checksum.
func (a uploadArgs) hasSecret(ctx context.Context, l engine.Look, size int64) (bool, error) {
	if a.Sensitive != nil || size > largestSecret {
		return a.Sensitive != nil && *a.Sensitive, nil
	}
	content, err := readAll(a.openSource(ctx, l, 0))
	isPassword := len(bytes.Fields(content)) == 1 && (passwordFile.MatchString(path.Base(a.From)) || a.isPrivate(ctx, l))
	return isPassword || secret.InFile(string(content)), err
}

var passwordFile = lazyregexp.New(`(?i)pw|pass|secret|key|token|credential`)

// isPrivate reports whether the file to copy is hidden from other users, or whether that cannot be seen.
func (a uploadArgs) isPrivate(ctx context.Context, l engine.Look) bool {
	if a.FromHost == nil {
		info, err := os.Stat(a.From)
		return err != nil || info.Mode()&0o004 == 0
	}
	r, err := l.At(ctx, *a.FromHost)
	if err != nil {
		return true
	}
	info, err := r.Stat(ctx, a.From)
	return err != nil || info.Mode&0o004 == 0
}

// readSourceSum returns the checksum and size of the file to copy.
func (a uploadArgs) readSourceSum(ctx context.Context, l engine.Look) (sum string, size int64, err error) {
	if a.FromHost != nil {
		r, err := l.At(ctx, *a.FromHost)
		if err != nil {
			return "", 0, err
		}
		return sumOnHost(ctx, l, r, a.From)
	}
	stamp := memo.Stamp(ctx, nil, a.From)
	f, err := os.Open(a.From)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return "", 0, errors.Join(err, fmt.Errorf("%s is not a file", filepath.Clean(a.From)))
	}
	if known, ok := memo.Get[memo.SHA256](l.Kept, stamp); ok {
		return string(known), info.Size(), nil
	}
	h := sha256.New()
	if size, err = io.Copy(h, f); err != nil {
		return "", 0, err
	}
	sum = hex.EncodeToString(h.Sum(nil))
	memo.Put(l.Kept, stamp, memo.SHA256(sum))
	return sum, size, nil
}

// sumOnHost returns the SHA-256 and size of a file, computed on its host. A large file is read once, unless
// it changes.
func sumOnHost(ctx context.Context, l engine.Look, r conn.Reader, file string) (string, int64, error) {
	i, err := r.Stat(ctx, file)
	if err != nil {
		return "", 0, err
	}
	sum, err := memo.SumOnHost(ctx, l.Kept, r, file, memo.StampOf(r.Name(), i), false)
	return sum, i.Size, err
}

func (a uploadArgs) describeSource() string {
	if a.FromHost != nil {
		return a.From + " on " + *a.FromHost
	}
	return a.From + " on this machine"
}

func planUpload(p engine.Planning, a uploadArgs, s uploadState) (engine.Planned, uploadResults) {
	r := uploadResults{Changed: true, Path: a.Path, SHA256: s.Want}
	needed := engine.Planned{Needed: true, Summary: plans.ShowArg(p, "path", a.Path) + " from " + a.describeSource()}
	if s.Secret {
		needed.Secrets = []string{s.Want}
	}
	if p.Unknown["from"] || p.Unknown["from_host"] {
		needed.Summary = plans.ShowArg(p, "path", a.Path) + " from " + plans.KnownLater
	}
	switch {
	case !p.Observed:
		needed.Unknown = append(unknownResults(p, "changed", "path"), "sha256")
	case s.Imagined():
		needed.Unknown = []string{"changed"}
	case s.matches(a):
		r.Changed = false
		return engine.Planned{Summary: fmt.Sprintf("%q: already up to date", a.Path), Secrets: needed.Secrets}, r
	case !s.Secret:
		needed.Details = []engine.Detail{{Name: "size", Value: fmt.Sprintf("%d bytes", s.Bytes)}, {Name: "sha256", Value: s.Want}}
	}
	return s.start.describe(a.Path, nameCopy(p, a.Path, s.Exists, needed)), r
}

func guardUpload(host string, a uploadArgs, s uploadState, _ *world.World) world.Verdict {
	v := guardTarget(a.Path, s.pathState, s.Parent)
	if s.Looked && !s.matches(a) && s.Free > 0 && !s.Secret {
		v.Checks = append(v.Checks, plans.Check("enough-space", s.Free >= uint64(s.Bytes),
			"free some space, or use a path on another file system", "%d bytes are needed at %q, %d are free", s.Bytes, a.Path, s.Free))
	}
	return s.start.guard(host, a.Path, v)
}

func applyUpload(ctx context.Context, h engine.Hands, a uploadArgs, s uploadState) (uploadResults, error) {
	r := uploadResults{Changed: !s.matches(a), Path: a.Path, SHA256: s.Want}
	if !r.Changed {
		return r, nil
	}
	content := a.joinSource(ctx, h, s)
	defer content.Close()
	attr := conn.Attr{Mode: parseMode(a.Mode)}
	if attr.Mode == 0 && !s.Exists {
		attr.Mode = 0o600
	}
	h.Say("sending %s", a.From)
	f := conn.File{
		Content: content, Size: s.Bytes, SHA256: s.Want, Attr: attr,
		Progress: func(written int64) {
			if !s.Secret {
				h.Progress(written, s.Bytes)
			}
		},
	}
	if s.Bytes < memo.Large {
		return r, s.start.write(ctx, h, a.Path, f)
	}
	if a.isFromHost(h.Host) {
		f.Original = a.From
	} else {
		f.Unpacker = onhost.Unpacker(ctx, h.Host)
	}
	if err := s.start.write(ctx, h, a.Path, f); err != nil {
		return r, err
	}
	memo.Put(h.Kept, memo.Stamp(ctx, h.Host, a.Path), memo.SHA256(s.Want)) // the host has just compared it
	return r, nil
}

func (a uploadArgs) isFromHost(r conn.Reader) bool {
	return a.FromHost != nil && *a.FromHost == r.Name()
}

// joinSource returns the content, which is read once for all targets. A host that has the file shares no reader, since
// the others would wait for it while it makes a local copy.
func (a uploadArgs) joinSource(ctx context.Context, h engine.Hands, s uploadState) io.ReadCloser {
	key := fmt.Sprint(a.describeSource(), s.Want, a.isFromHost(h.Host))
	open := func(ctx context.Context, offset int64) (io.ReadCloser, error) {
		return a.openSource(ctx, h.Look, offset)
	}
	return memo.Shared[sharedSources](h.Kept).join(ctx, key, s.Bytes, open)
}

func (a uploadArgs) openSource(ctx context.Context, l engine.Look, offset int64) (io.ReadCloser, error) {
	if a.FromHost == nil {
		return openAt(a.From, offset)
	}
	r, err := l.At(ctx, *a.FromHost)
	if err != nil {
		return nil, err
	}
	return conn.StreamFrom(ctx, r, a.From, offset), nil
}

func openAt(file string, offset int64) (io.ReadCloser, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// settleUpload relies on WriteFile writing the whole file or nothing.
func settleUpload(ctx context.Context, l engine.Look, a uploadArgs, before uploadState) (engine.Settlement, uploadResults, error) {
	now, err := observeUpload(ctx, l, a)
	if err != nil && a.SHA256 != nil { // the source may be gone or changed, and does not matter here
		now, err = observeWithoutSource(ctx, l, a)
	}
	r := uploadResults{Changed: true, Path: a.Path, SHA256: now.Want}
	switch {
	case err != nil:
		return "", r, err
	case now.matches(a):
		return engine.Done, r, nil
	case now.Exists == before.Exists && before.SHA256.Is(now.SHA256):
		return engine.NotDone, r, nil
	}
	return engine.Conflict, r, nil
}

// observeWithoutSource compares the file on the host with the expected checksum alone.
func observeWithoutSource(ctx context.Context, l engine.Look, a uploadArgs) (s uploadState, err error) {
	s.Want = *a.SHA256
	if s.pathState, err = statPath(ctx, l.Host, a.Path); err != nil || !s.Exists || !s.Mode.IsRegular() {
		return s, err
	}
	sum, _, err := sumOnHost(ctx, l, l.Host, a.Path)
	s.SHA256, s.Bytes = secret.Sum(sum), s.Size
	return s, err
}

func verifyUpload(ctx context.Context, l engine.Look, a uploadArgs, r uploadResults) error {
	sum, _, err := sumOnHost(ctx, l, l.Host, a.Path)
	if sum != r.SHA256 {
		if s, err := observeUpload(ctx, l, a); err == nil && s.start.awaits() {
			return nil
		}
	}
	if err == nil && sum != r.SHA256 {
		return fmt.Errorf("the sha256 of %s differs from that of the file that was sent", a.Path)
	}
	return err
}

func advanceUpload(host, _ string, a uploadArgs, _ uploadResults, w *world.World) {
	if a.Path != "" { // in a plan it may be unknown
		w.Host(host).Write(a.Path, nil)
	}
}
