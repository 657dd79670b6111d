//go:build !companion

package snapshot

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"

	"github.com/etcdplay/etcdplay/tasks/internal/etcddb"
	"github.com/etcdplay/etcdplay/tasks/internal/rebuild"
	"github.com/etcdplay/etcdplay/tasks/onhost"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/datadir"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/dbfile"
)

// Verbs lists the operations of this package that run on a host.
func Verbs() []onhost.Verb {
	return []onhost.Verb{
		onhost.Define("snapshot-save", saveOnHost),
		onhost.Define("snapshot-relay", relayOnHost),
		onhost.Define("snapshot-pages", readPagesOnHost),
		onhost.Define("snapshot-status", statusOf),
		onhost.Define("snapshot-restore", restoreOnHost),
		onhost.Define("snapshot-consume", consumeOnHost),
		onhost.Define("snapshot-unpack", unpackSnapshot),
		onhost.Define(rebuild.Verb, rebuild.Build),
		onhost.Define("snapshot-trial", tryOnHost),
		onhost.Define("snapshot-practice", seedPractice),
		onhost.Define("snapshot-practice-copy", copyForPractice),
		onhost.Define("data-dir", datadir.Read),
		onhost.Define("data-dir-usage", datadir.ReadUsage),
		onhost.Define("data-dir-members", datadir.ReadMembership),
		onhost.Define("data-dir-later-writes", datadir.CountLaterWrites),
		onhost.Define("data-dir-database", datadir.ReadDatabase),
		onhost.Define("data-dir-log", datadir.ReadLog),
		onhost.Define("data-dir-excerpt", datadir.ReadExcerpt),
		onhost.Define("data-dir-trial", tryDataOnHost),
	}
}

// saveOnHost saves a snapshot on the host that this process runs on.
func saveOnHost(ctx context.Context, root onhost.Root, q saveRequest) (Record, error) {
	if err := q.Source.readFiles(root); err != nil {
		return Record{}, err
	}
	return saveSnapshot(ctx, root, q, q.Source.dialFromHost, func(int64, int64) {}, readPages)
}

// dialFromHost also tries loopback for one of the host's own addresses, since the member may listen only there.
func (s source) dialFromHost(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	if s.Address != "" {
		return d.DialContext(ctx, "tcp", s.Address)
	}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if host, port, serr := net.SplitHostPort(addr); err != nil && serr == nil && isOwnAddress(host) {
		if conn, lerr := d.DialContext(ctx, "tcp", net.JoinHostPort("127.0.0.1", port)); lerr == nil {
			return conn, nil
		}
	}
	return conn, err
}

// readPages reads all pages of a database. A member whose own database is damaged sends a
// snapshot with a correct checksum, and reading it may crash this process.
func readPages(_ context.Context, q pagesRequest) (c Contents, err error) {
	err = c.ReadDatabase(q.File, q.Path)
	return c, err
}

func readPagesOnHost(ctx context.Context, _ onhost.Root, q pagesRequest) (Contents, error) {
	return readPages(ctx, q)
}

func statusOf(ctx context.Context, root onhost.Root, q statusRequest) (a statusAnswer, err error) {
	if a.Database, err = findInDataDir(root, q.Path); err != nil {
		return a, err
	}
	if a.Database != "" {
		q.Path, q.Unhashed = a.Database, true
	}
	f, err := dbfile.Open(ctx, root, q.Path, "")
	if err != nil {
		return a, err
	}
	defer f.Close()
	f.Checked = q.Checked
	if a.Contents, err = f.Inspect(ctx, q.Path, q.Unhashed); err != nil || !a.Auth || q.User == "" {
		return a, err
	}
	a.PasswordHash, a.HasUser, err = dbfile.ReadPasswordHash(f.Path, q.User)
	return a, err
}

// findInDataDir returns the path of the database in a data directory; "" if dir is not a directory.
func findInDataDir(root onhost.Root, dir string) (string, error) {
	readMode := func(path string) (fs.FileMode, error) {
		info, err := os.Stat(root.Path(path))
		if err != nil {
			return 0, err
		}
		return info.Mode(), nil
	}
	if mode, _ := readMode(dir); !mode.IsDir() { // dbfile.Open reports the error
		return "", nil
	}
	file, _, err := etcddb.Find(dir, dir, readMode)
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		return "", dbfile.Refuse(dbfile.CodeFormat, "%v. Use a file that etcdctl snapshot save has written", err)
	}
	return file, err
}
