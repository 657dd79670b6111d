package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/etcdlog"
)

// useHostEtcdutl reports whether to restore with the host's own etcdutl, so that this
// program need not be sent there. Before 3.5 there was no etcdutl, and etcdctl left old
// members in the database. --bump-revision requires 3.5.10.
func useHostEtcdutl(t *onhost.Tool, bump bool) bool {
	needed := "3.5"
	if bump {
		needed = "3.5.10"
	}
	return !t.Here && !t.Sandbox && releases.IsAtLeast(t.Etcdutl, needed)
}

// restoreWithEtcdutl is restoreOnHost with the host's own etcdutl. It checks the pages while
// they are copied, since both steps have to read the whole snapshot.
func restoreWithEtcdutl(ctx context.Context, h engine.Hands, q restoreRequest) (provenance.Marker, error) {
	m := q.Marker
	observed := make(chan error, 1)
	go func() { observed <- checkWithEtcdutl(ctx, &m, h.Host, q) }()
	argv := []string{
		"etcdutl", "snapshot", "restore", q.Marker.Snapshot, "--data-dir", q.Staging, "--name", q.Marker.Name,
		"--initial-advertise-peer-urls", strings.Join(q.Marker.PeerURLs, ","), "--initial-cluster", q.Marker.InitialCluster,
		"--initial-cluster-token", q.Marker.Token, "--skip-hash-check=" + strconv.FormatBool(q.Checked || (q.Marker.Sum == "" && q.Unhashed)),
	}
	if q.Marker.RevisionBump > 0 {
		argv = append(argv, "--bump-revision", strconv.FormatInt(q.Marker.RevisionBump, 10), "--mark-compacted")
	}
	run := func(argv ...string) error {
		_, err := runProgram(ctx, conn.Command{Argv: argv, Trusts: []string{q.Workplace.Trusted()}}, h.Host.Run)
		return err
	}
	if q.Marker.WALDir != "" {
		argv = append(argv, "--wal-dir", q.log())
	}
	err := run(argv...)
	if lerr := <-observed; lerr != nil && !errors.Is(err, conn.ErrOutcomeUnknown) {
		err = lerr // it is more precise about the snapshot
	}
	if err != nil {
		return m, err
	}
	made := []string{path.Join(q.Staging, "member")}
	if q.Marker.WALDir != "" {
		made = append(made, q.log())
	}
	for _, dir := range made {
		if err := run("sync", "-f", dir); err != nil {
			return m, err
		}
	}
	return m, h.Host.WriteFile(ctx, path.Join(q.Staging, provenance.MarkerName), conn.TextFile(string(m.Encode()), conn.Attr{Mode: 0o600}))
}

// checkWithEtcdutl checks every page with the host's etcdutl, and sets the revision.
func checkWithEtcdutl(ctx context.Context, m *provenance.Marker, r conn.Reader, q restoreRequest) error {
	out, err := runProgram(ctx, conn.Command{Argv: []string{"etcdutl", "snapshot", "status", q.Marker.Snapshot, "-w", "json"}}, r.Query)
	if err != nil {
		return err
	}
	var st struct {
		Revision int64  `json:"revision"`
		Version  string `json:"version"`
	}
	if err := json.Unmarshal(out, &st); err != nil {
		return &onhost.Error{Text: fmt.Sprintf("cannot parse the output of etcdutl for %s: %v", q.Marker.Snapshot, err)}
	}
	m.Revision = st.Revision + q.Marker.RevisionBump
	if err := errors.Join(snapfile.CheckServerFits(st.Version, q.ServerVersion), checkBump(m, q.LastRevision)); err != nil {
		return &onhost.Error{Text: err.Error()}
	}
	return nil
}

// runProgram returns the output of a program. If the program fails, the error is an
// *onhost.Error.
func runProgram(ctx context.Context, c conn.Command, run func(context.Context, conn.Command) (conn.Result, error)) ([]byte, error) {
	res, err := run(ctx, c)
	if err == nil && res.ExitCode != 0 {
		err = &onhost.Error{Text: fmt.Sprintf("%s exited with code %d: %s", strings.Join(c.Argv[:min(3, len(c.Argv))], " "), res.ExitCode, etcdlog.FailureIn(res.Stderr))}
	}
	return res.Stdout, err
}
