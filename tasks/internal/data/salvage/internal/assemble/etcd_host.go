//go:build !companion

package assemble

import (
	"context"
	"fmt"
	"os/exec"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/host/privateetcd"
)

// replayer is the etcd that applies the entries.
type replayer struct {
	binary  string // "" for the one that is built in
	version string
}

// chooseEtcd prefers the minor version that has written the data, since versions differ in which requests they refuse.
// It never takes the binary from the member's host: that host could then run anything on the operator's machine.
func chooseEtcd(ctx context.Context, named, dataVersion string) (replayer, error) {
	if named != "" {
		return inspectEtcd(ctx, named)
	}
	if path, err := exec.LookPath("etcd"); err == nil {
		installed, err := inspectEtcd(ctx, path)
		if err == nil && releases.Minor(installed.version) == dataVersion {
			return installed, nil
		}
	}
	return replayer{version: etcdversion.Version}, nil
}

func inspectEtcd(ctx context.Context, binary string) (replayer, error) {
	version, err := privateetcd.ReadVersion(ctx, binary)
	if err != nil {
		return replayer{}, fmt.Errorf("%w. Name the binary etcd, or leave out --etcd", err)
	}
	return replayer{binary, version}, nil
}

// start starts etcd on the data in a directory.
func (e replayer) start(ctx context.Context, dir string) (*privateetcd.Etcd, error) {
	return privateetcd.Start(ctx, privateetcd.Options{
		Binary: e.binary, Dir: dir, Data: privateData,
		Flags: []string{"--backend-batch-interval=20ms", "--snapshot-count=1000000000", "--unsafe-no-fsync"},
	})
}
