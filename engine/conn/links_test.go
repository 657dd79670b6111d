package conn

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"
)

// tree is a host with directories and links, each as "OWNER" or "OWNER -> TARGET".
type tree struct {
	Reader
	files map[string]string
}

func (tree) Name() string { return "a" }

func (t tree) Stat(_ context.Context, p string) (Info, error) {
	owner, _, link := strings.Cut(t.files[p], " -> ")
	switch {
	case owner == "":
		return Info{}, fs.ErrNotExist
	case link:
		return Info{Path: p, Mode: fs.ModeSymlink, Owner: owner}, nil
	}
	return Info{Path: p, Mode: fs.ModeDir, Owner: owner}, nil
}

func (t tree) Query(_ context.Context, c Command) (Result, error) {
	_, target, _ := strings.Cut(t.files[c.Argv[1][1:]], " -> ")
	return Result{Stdout: []byte(target + "\n")}, nil
}

func TestFollow(t *testing.T) {
	host := tree{files: map[string]string{
		"/": "root", "/etc": "root", "/ssd": "root", "/ssd/etcd": "etcd", "/data": "root -> ssd",
		"/var": "root", "/var/root": "root -> ../data/etcd", "/var/own": "etcd -> /ssd/etcd", "/var/lost": "root -> /ssd/none",
		"/var/foreign": "etcd -> /etc", "/var/new": "etcd -> /etc/none", "/var/chain": "root -> foreign", "/var/loop": "root -> loop",
	}}
	for _, c := range []struct {
		path, want string
		err        error
	}{
		{"/ssd/etcd", "/ssd/etcd", nil},
		{"/var/root", "/ssd/etcd", nil},
		{"/var/own", "/ssd/etcd", nil},
		{"/var/lost", "/ssd/none", fs.ErrNotExist},
		{"/var/foreign", "/etc", ErrForeignLink},
		{"/var/new", "/etc/none", ErrForeignLink},
		{"/var/chain", "/etc", ErrForeignLink},
	} {
		if got, err := Follow(t.Context(), host, c.path); got.Path != c.want || !errors.Is(err, c.err) || err == nil && got.Owner != "etcd" {
			t.Errorf("%s: got %+v, %v, want %s, %v", c.path, got, err, c.want, c.err)
		}
	}
	if _, err := Follow(t.Context(), host, "/var/loop"); err == nil || !strings.Contains(err.Error(), "too many levels") {
		t.Errorf("a loop: got %v", err)
	}
}

func TestWhyUnsafe(t *testing.T) {
	for want, folders := range map[string][]Info{
		"":           {{Owner: "root", Group: "root", Mode: 0o775}, {Owner: "0", Group: "etcd", Mode: 0o755}, {Owner: "root", Mode: fs.ModeSticky | 0o777}},
		"chown root": {{Owner: "etcd", Mode: 0o700}},
		"chmod go-w": {{Owner: "root", Group: "root", Mode: 0o777}},
		"chmod g-w":  {{Owner: "root", Group: "staff", Mode: 0o775}},
	} {
		for _, folder := range folders {
			if _, got := WhyUnsafe(folder); got != want {
				t.Errorf("%+v: got %q, want %q", folder, got, want)
			}
		}
	}
}
