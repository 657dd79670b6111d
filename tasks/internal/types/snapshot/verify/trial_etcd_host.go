//go:build !companion

package verify

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/etcdlog"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
	"github.com/etcdplay/etcdplay/tasks/internal/host/privateetcd"
)

// chooseEtcd returns the binary that tests a snapshot of this version; "" for the etcd that is built in.
func chooseEtcd(ctx context.Context, root onhost.Root, named, snapshot string) string {
	binary := named
	if named == "" {
		binary = installedEtcd(ctx, snapshot)
	}
	if binary != "" && isExecutable(root.Path(binary)) {
		return root.Path(binary)
	}
	return binary
}

// installedEtcd returns the etcd binary in the search path; "" if there is none, or one that is too old for
// a snapshot of this version. After an upgrade of the cluster, the machine that takes its backups may
// still have the old one.
func installedEtcd(ctx context.Context, snapshot string) string {
	binary, err := exec.LookPath("etcd")
	if err != nil || !owner.IsRootsOwn(binary) {
		return ""
	}
	version, err := privateetcd.ReadVersion(ctx, binary) // kubespray's /usr/local/bin/etcd starts the member's container
	if err != nil || releases.IsBefore(version, "3.4") || snapfile.CheckServerFits(snapshot, version) != nil {
		return ""
	}
	return binary
}

func isExecutable(p string) bool {
	i, err := os.Stat(p)
	return err == nil && i.Mode().IsRegular() && i.Mode().Perm()&0o111 != 0
}

// startTimeout is how long etcd may take to serve a restored database of size bytes: it
// first reads the whole database.
func startTimeout(size int64) time.Duration {
	return 10*time.Minute + progress.AtSlowRate(size)
}

// runEtcd runs etcd with the restored data in dir, and reads its state. It has to serve within patience.
func runEtcd(ctx context.Context, dir, binary string, patience time.Duration) (snaprecord.Trial, error) {
	etcd, err := privateetcd.Start(ctx, privateetcd.Options{Binary: binary, Dir: dir, Data: trialData})
	if err != nil {
		return snaprecord.Trial{}, err
	}
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		<-etcd.Ended()
		cancel()
	}()
	r, err := askEtcd(running, etcd, patience)
	hasEnded := running.Err() != nil
	end := etcd.Stop()
	switch {
	case err == nil:
		return r, nil
	case ctx.Err() != nil:
		return r, fmt.Errorf("etcd does not serve the restored data: %w", context.Cause(ctx))
	case hasEnded:
		return r, fmt.Errorf("etcd exited when started with the restored data (%s): %s", end.ProcessState, etcdlog.FailureIn(end.Output))
	}
	return r, fmt.Errorf("%w. Its last error: %s", err, etcdlog.FailureIn(end.Output))
}

const pollInterval = 10 * time.Millisecond

func askEtcd(ctx context.Context, etcd *privateetcd.Etcd, patience time.Duration) (r snaprecord.Trial, err error) {
	// etcd does not listen yet, and gRPC would wait a second before it tries again.
	soon := grpc.ConnectParams{MinConnectTimeout: 5 * time.Second, Backoff: backoff.Config{BaseDelay: 2 * pollInterval, Multiplier: 1.05, MaxDelay: time.Second}}
	dial := etcd.Dialer(privateetcd.Clients)
	cc, err := grpc.NewClient("passthrough:///etcd", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithConnectParams(soon),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx) }))
	if err != nil {
		return r, err
	}
	defer cc.Close()
	maintenance := etcdserverpb.NewMaintenanceClient(cc)
	if r.Etcd, err = awaitLeader(ctx, maintenance, patience); err != nil {
		return r, err
	}
	h, err := maintenance.HashKV(ctx, &etcdserverpb.HashKVRequest{})
	if err != nil {
		return r, fmt.Errorf("etcd cannot hash the restored data: %w", err)
	}
	r.HashKV, r.Revision = fmt.Sprintf("%x", h.Hash), h.Header.Revision
	all, err := etcdserverpb.NewKVClient(cc).Range(ctx, &etcdserverpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, CountOnly: true, Serializable: true})
	if err != nil {
		return r, fmt.Errorf("etcd cannot count the restored keys: %w", err)
	}
	r.TotalKeys = all.Count
	return r, nil
}

// awaitLeader returns the version of etcd once that serves.
func awaitLeader(ctx context.Context, maintenance etcdserverpb.MaintenanceClient, patience time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		status, err := maintenance.Status(ctx, &etcdserverpb.StatusRequest{})
		if err == nil && status.Leader != 0 {
			return status.Version, nil
		}
		if !engine.Sleep(ctx, pollInterval) {
			return "", fmt.Errorf("etcd does not serve the restored data after %s", patience)
		}
	}
}
