package v2data

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
)

// IsAPIOff reports whether etcd 3.4 or 3.5 is known not to serve the v2 API with these settings.
func IsAPIOff(start etcdunit.Start) bool {
	set, unclear := start.Setting("enable-v2")
	if set.Name == "" {
		return unclear == "" && start.ShowsAll()
	}
	isOn, err := strconv.ParseBool(set.Value)
	return err == nil && !isOn // the flag needs no value
}

// Etcdctl is a host's etcdctl that can back up v2 data.
type Etcdctl struct {
	Path     string // "" if the host has none
	WithV3   bool   // it can back up the v3 keys as well
	Problem  string // why one that was found cannot be used
	Searched string // the paths that were tried
}

// FindEtcdctl looks at the named path, or if that is nil, in the usual directories.
func FindEtcdctl(ctx context.Context, r conn.Reader, named *string) (Etcdctl, error) {
	paths := []string{"/opt/bin/etcdctl", "/usr/local/bin/etcdctl", "/usr/bin/etcdctl", "/opt/etcd/etcdctl"}
	if named != nil {
		paths = []string{*named}
	}
	found := Etcdctl{Searched: strings.Join(paths, ", ")}
	for _, p := range paths {
		if _, err := r.Stat(ctx, p); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return found, err
		}
		other, err := owner.FindOther(ctx, r, p)
		if err != nil {
			return found, err
		}
		if other != "" {
			found.Problem = fmt.Sprintf("%s is below a directory of the user with the ID %s, so root does not run it; copy it to /usr/local/bin, or give that directory to root", p, other)
			continue
		}
		help, err := r.Query(ctx, conn.Command{Argv: []string{p, "backup", "--help"}, Env: map[string]string{"ETCDCTL_API": "2"}, Trusts: []string{p}})
		if err != nil {
			return found, err
		}
		text := string(help.Stdout) + string(help.Stderr)
		if strings.Contains(text, "--backup-dir") {
			return Etcdctl{Path: p, WithV3: strings.Contains(text, "--with-v3"), Searched: found.Searched}, nil
		}
		found.Problem = p + " has no backup command: it is from etcd 3.6 or later, or not etcdctl"
	}
	return found, nil
}
