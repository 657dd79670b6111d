package schedulecmd

import (
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

func TestInstalledTime(t *testing.T) {
	for _, at := range []string{"", "Sun 02:30", "*-*-* 04:00:00"} {
		if got := (installedTimer{unit: schedule.Job{At: at}.Timer()}).findTime(); got != at {
			t.Errorf("got %q, want %q", got, at)
		}
	}
}

func TestFormerPlace(t *testing.T) {
	installed := []engine.BackupPlace{
		{Name: "far", Host: "other", Directory: "/srv/b"},
		{Name: "disk", Directory: "/srv/b"},
		{Name: "s3", S3: &engine.S3{Bucket: "b", Prefix: "p"}},
	}
	for _, test := range []struct {
		place engine.BackupPlace
		want  string
	}{
		{engine.BackupPlace{Name: "renamed", Host: "nas", Directory: "/srv/b/"}, "disk"},
		{engine.BackupPlace{Name: "far", Host: "nas", Directory: "/srv/b"}, "disk"},
		{engine.BackupPlace{Name: "disk", Host: "nas", Directory: "/link"}, "disk"},
		{engine.BackupPlace{Name: "renamed", S3: &engine.S3{Endpoint: "https://alias.example", Bucket: "b", Prefix: "p"}}, "s3"},
		{engine.BackupPlace{Name: "new", Host: "nas", Directory: "/srv/c"}, ""},
	} {
		got := ""
		if former := findFormerPlace(test.place, installed, "nas"); former != nil {
			got = former.Name
		}
		if got != test.want {
			t.Errorf("%+v: got %q, want %q", test.place, got, test.want)
		}
	}
}

func TestTextToConfirmCuts(t *testing.T) {
	for want, cuts := range map[string][]retentionCut{
		"delete 3 backups":        {{backups: 1}, {backups: 2, segments: 9}},
		"delete recorded changes": {{segments: 9}},
		"":                        {{}},
	} {
		if _, got := summarizeCuts(cuts); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPrivateKeys(t *testing.T) {
	login := engine.Connection{Kind: "ssh", User: "root", IdentityFiles: []string{"/id1", "/id2"}, KnownHosts: "/known"}
	copied := inventory.Copy{
		Cluster: engine.Cluster{Name: "pg", Members: []string{"a"}, TLS: engine.TLS{CertFile: "/cert", KeyFile: "/key"}},
		Hosts:   []engine.HostSpec{{Name: "a", Address: "127.0.0.1", Connection: login}},
	}
	target := schedule.Target{Logins: map[string]bool{"a": true}}
	files, problems := schedule.Prepare(copied, target, "/etc/job")
	want := []string{"the private TLS key /key", "the private SSH key /id1", "the private SSH key /id2"}
	if got := listPrivateKeys(files, target); !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, problems, want)
	}
}
