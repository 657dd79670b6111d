package file

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/fetch"
)

// A release of etcd has 20 MB, which takes minutes over a slow link.
const downloadTimeout = 10 * time.Minute

// fetchFile downloads a.URL to a temporary file, over connections from the host, and compares
// its checksum. With a.Member it returns that file of the archive. It ignores the proxy
// settings of this machine's environment.
func fetchFile(ctx context.Context, l engine.Look, a downloadArgs) (fetch.File, error) {
	l.Say("downloading %s", a.URL)
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return l.Host.Dial(ctx, addr) },
	}
	defer transport.CloseIdleConnections()
	whole, err := fetch.Get(ctx, &http.Client{Transport: transport}, a.URL, l.Progress)
	if err != nil {
		return fetch.File{}, err
	}
	if whole.SHA256 != strings.ToLower(a.SHA256) {
		whole.Remove()
		return fetch.File{}, fmt.Errorf("%s has sha256 %s, expected %s; nothing was written", a.URL, whole.SHA256, strings.ToLower(a.SHA256))
	}
	if a.Member == nil {
		return whole, nil
	}
	defer whole.Remove()
	for m, err := range fetch.Members(whole.Path, fetch.ArchiveKind(a.URL)) {
		if err != nil {
			return fetch.File{}, err
		}
		if path.Clean(m.Name) == path.Clean(*a.Member) {
			return m.Store()
		}
	}
	return fetch.File{}, fmt.Errorf("the archive has no file %q", *a.Member)
}
