package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/format/fetch"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Download downloads a file over HTTP and installs it on a host.
func Download() *engine.Type {
	return engine.Define(engine.Spec[downloadArgs, downloadState, downloadResults]{
		Name: "download",
		Doc: "Downloads a file over HTTP through the host's network, checks its checksum, and installs it on the host. " +
			"With member, only that file of a .tar.gz, .tgz or .zip archive is installed. No proxy is used. " +
			"With member, the archive is also downloaded in a plan if path exists, to compare the file. " +
			"A file that etcd reads at startup is validated first, and the old file is kept.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Timeout: downloadTimeout, Writes: []string{"path"},
		Usual: engine.Usual{Seconds: 1, Unsure: true},
		ReachOf: func(a downloadArgs) engine.Reach {
			return engine.Reach{Does: "downloads a file", Asked: a.InRehearsal, Replaceable: true}
		},
		Check: checkDownload, Observe: observeDownload, Plan: plans.Saying("download a file", planDownload), Guard: guardDownload, Apply: applyDownload,
		Settle: settleDownload, Verify: verifyDownload, Advance: advanceDownload,
		Footprint: atPath[downloadArgs, downloadState](func(a downloadArgs) string { return a.Path }),
	})
}

type downloadArgs struct {
	URL    string  `play:"url,required,url,nosecret" doc:"The URL to download, http or https."`
	SHA256 string  `play:"sha256,required,sha256" doc:"The SHA-256 of the download (with member, of the archive)."`
	Path   string  `play:"path,required,abspath,nosecret" doc:"The path to install the file at. Its directory must exist."`
	Mode   *string `play:"mode,mode" doc:"Its permission bits." default:"0644 for a new file, else unchanged"`
	Member *string `play:"member,nosecret" doc:"The path of one file in the archive." default:"the whole file"`

	InRehearsal bool `play:"in_rehearsal" doc:"Also download it in a rehearsal and in reproduce." default:"false"`
}

type downloadResults struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	Path    string `play:"path" doc:"The path of the file."`
}

type downloadState struct {
	pathState
	Parent pathState `json:"parent"`
	SHA256 string    `json:"sha256"` // of the existing file; "" if unknown
	Want   string    `json:"want"`   // of the wanted file; "" if a download is needed to know it

	start startFile
}

// contentMatches reports whether the file has the wanted content.
func (s downloadState) contentMatches() bool { return s.Exists && s.SHA256 != "" && s.SHA256 == s.Want }

// matches reports whether the file has the wanted content and mode.
func (s downloadState) matches(a downloadArgs) bool {
	return s.contentMatches() && (a.Mode == nil || s.Mode&permissions == parseMode(a.Mode))
}

func checkDownload(a downloadArgs) error {
	if a.Member != nil && fetch.ArchiveKind(a.URL) == "" {
		return &engine.ArgError{Arg: "member", Text: fmt.Sprintf("%q is not an archive. member requires a .tar.gz, .tgz or .zip file.", path.Base(a.URL))}
	}
	if a.Member != nil && *a.Member == "" {
		return &engine.ArgError{Arg: "member", Text: "Name a file in the archive, or remove member."}
	}
	return nil
}

func observeDownload(ctx context.Context, l engine.Look, a downloadArgs) (downloadState, error) {
	s, err := observeTarget(ctx, l, a)
	if err != nil || s.contentMatches() {
		return s, err
	}
	if err := route.CheckForwarding(ctx, l, a.URL); err != nil {
		return s, err
	}
	s.start, err = observeStartFile(ctx, l, a.Path, func() ([]byte, error) {
		f, err := fetchFile(ctx, l, a)
		if err != nil {
			return nil, err
		}
		defer f.Remove()
		return readAll(os.Open(f.Path))
	})
	return s, err
}

func observeTarget(ctx context.Context, l engine.Look, a downloadArgs) (s downloadState, err error) {
	if s.pathState, err = statPath(ctx, l.Host, a.Path); err != nil {
		return s, err
	}
	if s.Parent, err = followPath(ctx, l.Host, path.Dir(a.Path)); err != nil {
		return s, err
	}
	if a.Member == nil {
		s.Want = a.SHA256
	}
	if !s.Exists || !s.Mode.IsRegular() {
		return s, nil
	}
	if s.SHA256, err = hashOnHost(ctx, l, a.Path); err != nil {
		return s, err
	}
	if a.Member != nil {
		f, err := fetchFile(ctx, l, a)
		if err != nil {
			return s, err
		}
		s.Want = f.SHA256
		f.Remove()
	}
	return s, nil
}

func planDownload(p engine.Planning, a downloadArgs, s downloadState) (engine.Planned, downloadResults) {
	r := downloadResults{Changed: true, Path: a.Path}
	needed := engine.Planned{Needed: true, Summary: plans.ShowArg(p, "path", a.Path) + " from " + a.URL}
	if p.Unknown["url"] {
		needed.Summary = plans.ShowArg(p, "path", a.Path) + " from " + plans.KnownLater
	}
	if a.Member != nil {
		needed.Details = append(needed.Details, engine.Detail{Name: "member", Value: *a.Member})
	}
	switch {
	case !p.Observed:
		needed.Unknown = unknownResults(p, "changed", "path")
	case s.Imagined():
		needed.Unknown = []string{"changed"}
	case s.matches(a):
		return engine.Planned{Summary: fmt.Sprintf("%q: already up to date", a.Path)}, downloadResults{Path: a.Path}
	default:
		needed = s.start.describe(a.Path, nameCopy(p, a.Path, s.Exists, needed))
	}
	return needed, r
}

func guardDownload(host string, a downloadArgs, s downloadState, _ *world.World) world.Verdict {
	return s.start.guard(host, a.Path, guardTarget(a.Path, s.pathState, s.Parent))
}

func applyDownload(ctx context.Context, h engine.Hands, a downloadArgs, s downloadState) (downloadResults, error) {
	r := downloadResults{Changed: !s.matches(a), Path: a.Path}
	switch {
	case !r.Changed:
		return r, nil
	case s.contentMatches():
		return r, h.Host.SetAttr(ctx, a.Path, conn.Attr{Mode: parseMode(a.Mode)}, false)
	}
	f, err := fetchFile(ctx, h.Look, a)
	if err != nil {
		return r, engine.Definite(err)
	}
	defer f.Remove()
	content, err := os.Open(f.Path)
	if err != nil {
		return r, engine.Definite(err)
	}
	defer content.Close()
	attr := conn.Attr{Mode: parseMode(a.Mode)}
	if attr.Mode == 0 && !s.Exists {
		attr.Mode = 0o644
	}
	h.Say("writing %s", a.Path)
	return r, s.start.write(ctx, h, a.Path, conn.File{
		Content: content, Size: f.Size, SHA256: f.SHA256, Attr: attr,
		Progress: func(written int64) { h.Progress(written, f.Size) },
	})
}

// settleDownload relies on WriteFile writing the whole file or nothing.
func settleDownload(ctx context.Context, l engine.Look, a downloadArgs, before downloadState) (engine.Settlement, downloadResults, error) {
	r := downloadResults{Changed: true, Path: a.Path}
	now, err := observeDownload(ctx, l, a)
	switch {
	case err != nil:
		return "", r, err
	case now.matches(a):
		return engine.Done, r, nil
	case now.contentMatches():
		return engine.Partial, r, nil
	case now.Exists == before.Exists && now.SHA256 == before.SHA256:
		return engine.NotDone, r, nil
	}
	return engine.Conflict, r, nil
}

func verifyDownload(ctx context.Context, l engine.Look, a downloadArgs, _ downloadResults) error {
	s, err := observeDownload(ctx, l, a)
	switch {
	case err != nil, s.start.awaits():
		return err
	case !s.Exists:
		return fmt.Errorf("%s does not exist", a.Path)
	case !s.matches(a):
		return fmt.Errorf("%s differs from the download: sha256 %s, mode %04o", a.Path, s.SHA256, chmodBits(s.Mode))
	}
	return nil
}

func advanceDownload(host, _ string, a downloadArgs, r downloadResults, w *world.World) {
	if r.Changed {
		w.Host(host).Write(a.Path, nil)
	}
}

// hashOnHost returns the SHA-256 of a file on the host; "" if the file is too big to read
// and the host has no sha256sum.
func hashOnHost(ctx context.Context, l engine.Look, file string) (string, error) {
	r := l.Host
	content, err := r.ReadFile(ctx, file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err == nil:
		return conn.HashText(string(content)), nil
	case !errors.Is(err, conn.ErrTooBig):
		return "", err
	}
	sum, _, err := sumOnHost(ctx, l, r, file)
	if err != nil {
		return "", ctx.Err() // unknown, so the file is downloaded and written again
	}
	return sum, nil
}
