package inventory

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/etcdplay/etcdplay/engine"
)

// TestBackups reads places of backups and notices, also for a cluster that was completed with
// what its hosts have.
func TestBackups(t *testing.T) {
	t.Setenv("HOME", "/home/op")
	const key = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
	inv, found := load(t, head+good+`
backup "here" {
  host           = "localhost"
  directory      = "backups"
  recipients     = ["`+key+`"]
  identity_files = ["~/backup.key", "keys/old"]
  keep           = { daily = 30, monthly = 0 }
  max_age        = "0s"
}
backup "nas" {
  host      = "a"
  directory = "/srv/backups"

  recording_window = "36h"
  compare_members = false
}
backup "s3" {
  s3 {
    bucket              = "etcd-backups"
    prefix              = "/prod/"
    endpoint            = "https://s3.example.net:9000/"
    path_style          = false
    ca_file             = "pki/ca.pem"
    credentials_command = ["./keys.sh", "s3"]

    server_side_encryption = "aws:kms"
    kms_key_id             = "alias/etcd"
  }
}
notify "ops" {
  url_file = "hook"
  template = "notice.tmpl"
}
notify "all" {
  url = "https://example.com/x"
  on  = ["end"]
}
`)
	if len(found) > 0 {
		t.Fatal(found)
	}
	no := false
	usual := engine.BackupKeep{Daily: 7, Weekly: 4, Monthly: 12}
	want := []engine.BackupPlace{
		{Name: "here", Directory: "/site/backups", Recipients: []string{key}, IdentityFiles: []string{"/home/op/backup.key", "/site/keys/old"}, Keep: engine.BackupKeep{Daily: 30, Weekly: 4}},
		{Name: "nas", Host: "a", Directory: "/srv/backups", RecordingWindow: 36 * time.Hour, SkipsComparison: true, Keep: usual, MaxAge: 26 * time.Hour},
		{Name: "s3", Keep: usual, MaxAge: 26 * time.Hour, S3: &engine.S3{
			Bucket: "etcd-backups", Prefix: "prod", Endpoint: "https://s3.example.net:9000", PathStyle: &no, CAFile: "/site/pki/ca.pem",
			CredentialsCommand: []string{"/site/keys.sh", "s3"}, ServerSideEncryption: "aws:kms", KMSKeyID: "alias/etcd",
		}},
	}
	plain := cmpopts.IgnoreTypes(engine.Range{})
	if d := cmp.Diff(want, inv.Clusters[0].Backups, plain); d != "" {
		t.Errorf("backups (-want +got):\n%s", d)
	}
	read := inv.Complete(inv.Clusters[0].Name, map[string]engine.Installation{"a": {Unit: "etcd.service", Layout: "other"}})
	if d := cmp.Diff(want, read.Clusters[0].Backups, plain); d != "" {
		t.Errorf("backups after reading the hosts (-want +got):\n%s", d)
	}
	if d := cmp.Diff([]engine.Notice{
		{Name: "ops", URLFile: "/site/hook", On: []string{"failure", "question", "unknown"}, Template: "/site/notice.tmpl"},
		{Name: "all", URL: "https://example.com/x", On: []string{"end"}, Template: "json"},
	}, inv.Notices, plain); d != "" {
		t.Errorf("notices (-want +got):\n%s", d)
	}
}
