package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/s3test"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// administer returns a client with all rights.
func administer(t *testing.T, s *s3test.Server) *minio.Client {
	t.Helper()
	c, err := minio.New(strings.TrimPrefix(s.URL, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4(s3test.AccessKey, s3test.SecretKey, ""), Region: s3test.Region,
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// roundTrip writes, reads, lists and removes a file of one part and one of two.
func roundTrip(t *testing.T, w store.Writer) {
	t.Helper()
	for _, size := range []int{100, 16*mib + 1} {
		name, want := fmt.Sprint("demo/", size), noise(1, size)
		if err := w.Write(t.Context(), name, content(want)); err != nil {
			t.Fatal(err)
		}
		if got := read(t.Context(), t, w, name); !bytes.Equal(got, want) {
			t.Errorf("read %d other bytes", len(got))
		}
		if _, err := w.Unfinished(t.Context(), "demo/"); err != nil {
			t.Error(err)
		}
		if err := w.Remove(t.Context(), name); err != nil {
			t.Error(err)
		}
		if files, err := w.List(t.Context(), ""); err != nil || len(files) != 0 {
			t.Errorf("after Remove the place has %v, %v", files, err)
		}
	}
}

// TestS3MinimalPolicy has the storage enforce the policy of docs/how-to/backups.md.
func TestS3MinimalPolicy(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/how-to/backups.md")
	found := regexp.MustCompile("(?s)```json\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatalf("docs/how-to/backups.md has no policy: %v", err)
	}
	policy := strings.NewReplacer("etcd-backups", s3test.Bucket, `"Effect"`, `"Principal": "backup", "Effect"`).Replace(string(found[1]))
	s := s3test.New(t, s3test.Options{Users: true})
	if err := errors.Join(s.AddUser("backup", "its-secret"), administer(t, s).SetBucketPolicy(t.Context(), s3test.Bucket, policy)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "backup")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "its-secret")
	p := s.Place("remote")
	if err := open(t, p).Write(t.Context(), "demo/file", content([]byte("x"))); !errors.Is(err, conn.ErrRefused) || !strings.Contains(err.Error(), "s3:PutObject") {
		t.Errorf("outside the prefix: got %v, want a refusal", err)
	}
	p.S3.Prefix, p.S3.Region = "prod", ""
	roundTrip(t, open(t, p))
}

// TestS3SomeUploadRights may list unfinished uploads, but neither their parts, nor may it abort them.
func TestS3SomeUploadRights(t *testing.T) {
	s, w := start(t, s3test.Options{})
	s.Fail(s3test.Fault{Requests: "^(GET|DELETE) .*uploadId", Status: 403, Code: "AccessDenied"})
	s.Fail(s3test.Fault{Requests: "^PUT", Status: 403, Code: "AccessDenied", Times: 1})
	if err := w.Write(t.Context(), fmt.Sprint("demo/", 16*mib+1), content(noise(1, 16*mib+1))); err == nil {
		t.Fatal("it is stored in spite of 403")
	}
	roundTrip(t, w)
}

// TestS3Versions leaves the versions of a removed object: they protect against whoever has the keys.
func TestS3Versions(t *testing.T) {
	s, w := start(t, s3test.Options{Versions: true})
	admin := administer(t, s)
	if err := admin.EnableVersioning(t.Context(), s3test.Bucket); err != nil {
		t.Fatal(err)
	}
	roundTrip(t, w)
	versions := 0
	for o := range admin.ListObjectsIter(t.Context(), s3test.Bucket, minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		if o.Err != nil {
			t.Fatal(o.Err)
		}
		if !o.IsDeleteMarker {
			versions++
		}
	}
	if versions != 2 {
		t.Errorf("the bucket has %d versions, want 2", versions)
	}
}

func TestS3WithoutChecksums(t *testing.T) {
	s, _ := start(t, s3test.Options{})
	for name, c := range map[string]struct {
		size  int
		fault s3test.Fault
	}{
		"whole":        {100, s3test.Fault{Status: 400, Code: "InvalidArgument"}},
		"in parts":     {16*mib + 1, s3test.Fault{Status: 501, Code: "NotImplemented"}},
		"when looking": {100, s3test.Fault{Requests: "^HEAD", Status: 400}},
	} {
		c.fault.Header = "X-Amz-Checksum"
		s.Fail(c.fault)
		s.Fail(s3test.Fault{Requests: "^PUT", Change: 1, Times: 1}) // it is still noticed
		w, want := open(t, s.Place("remote")), noise(1, c.size)
		if err := w.Write(t.Context(), "demo/file", content(want)); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := read(t.Context(), t, w, "demo/file"); !bytes.Equal(got, want) {
			t.Errorf("%s: read %d other bytes", name, len(got))
		}
		s.Heal()
	}
	s.Fail(s3test.Fault{Requests: "^PUT", Status: 400, Code: "EntityTooLarge"})
	if err := open(t, s.Place("remote")).Write(t.Context(), "demo/file", content([]byte("x"))); err == nil || !strings.Contains(err.Error(), "EntityTooLarge") {
		t.Errorf("with another cause: got %v", err)
	}
}

func TestS3RetryAfter(t *testing.T) {
	s, w := start(t, s3test.Options{})
	s.Fail(s3test.Fault{Status: 429, RetryAfter: "1", Times: 1})
	begin := time.Now()
	if _, err := w.List(t.Context(), ""); err != nil || time.Since(begin) < time.Second {
		t.Errorf("got %v after %v, want an answer after a second", err, time.Since(begin))
	}
	for _, after := range []string{"3600", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)} {
		s.Fail(s3test.Fault{Status: 503, Code: "SlowDown", RetryAfter: after, Times: 1})
		if _, err := open(t, s.Place("remote")).List(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "asks to wait for") {
			t.Errorf("%s: got %v", after, err)
		}
	}
}

// TestS3NamedProfile has the keys of another account in the environment.
func TestS3NamedProfile(t *testing.T) {
	s := s3test.New(t, s3test.Options{})
	dir := t.TempDir()
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "other", "AWS_SECRET_ACCESS_KEY": "other", "HOME": dir, "AWS_CONFIG_FILE": dir + "/config", "AWS_SHARED_CREDENTIALS_FILE": dir + "/keys",
	} {
		t.Setenv(name, value)
	}
	text := "[backups]\naws_access_key_id = " + s3test.AccessKey + "\naws_secret_access_key = " + s3test.SecretKey + "\n"
	if err := os.WriteFile(dir+"/keys", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := s.Place("remote")
	p.S3.Profile = "backups"
	if _, err := open(t, p).List(t.Context(), ""); err != nil {
		t.Error(err)
	}
	p.S3.Profile = "missing"
	if _, err := open(t, p).List(t.Context(), ""); err == nil || !strings.Contains(err.Error(), `no profile "missing"; put the keys into that profile`) {
		t.Errorf("got %v", err)
	}
}

// TestS3ExpiredKeys asks for new keys once.
func TestS3ExpiredKeys(t *testing.T) {
	s := s3test.New(t, s3test.Options{})
	asked := filepath.Join(t.TempDir(), "asked")
	p := s.Place("remote")
	p.S3.CredentialsCommand = []string{
		"/bin/sh", "-c", `echo >>"$2"; printf '{"Version": 1, "AccessKeyId": "%s", "SecretAccessKey": "%s"}' "$0" "$1"`, s3test.AccessKey, s3test.SecretKey, asked,
	}
	w := open(t, p)
	s.Fail(s3test.Fault{Status: 400, Code: "ExpiredToken", Times: 1})
	err := w.Write(t.Context(), "demo/file", content([]byte("x")))
	if lines, _ := os.ReadFile(asked); err != nil || len(lines) != 2 {
		t.Errorf("got %v, and the command ran %d times, want 2", err, len(lines))
	}
	s.Fail(s3test.Fault{Status: 400, Code: "ExpiredToken"})
	s.Requests()
	err = w.Write(t.Context(), "demo/file", content([]byte("x")))
	if n := len(s.Requests()); n != 2 || !errors.Is(err, conn.ErrRefused) || !strings.Contains(err.Error(), "have expired: renew them") {
		t.Errorf("got %v after %d requests", err, n)
	}
}

func TestS3Archived(t *testing.T) {
	s, w := start(t, s3test.Options{})
	if err := w.Write(t.Context(), "demo/file", content([]byte("x"))); err != nil {
		t.Fatal(err)
	}
	for class, want := range map[string]bool{"GLACIER": true, "DEEP_ARCHIVE": true, "GLACIER_IR": false} {
		s.Fail(s3test.Fault{Requests: "list-type", Replace: [2]string{"STANDARD", class}, Times: 1})
		if files, err := w.List(t.Context(), "demo/"); err != nil || len(files) != 1 || files[0].Archived != want {
			t.Errorf("%s: got %+v, %v", class, files, err)
		}
	}
	s.Fail(s3test.Fault{Status: 403, Code: "InvalidObjectState"})
	if _, err := w.Read(t.Context(), "demo/file"); !errors.Is(err, store.ErrArchived) || errors.Is(err, conn.ErrRefused) || !strings.Contains(err.Error(), "restore-object") {
		t.Errorf("got %v", err)
	}
}

// TestS3ShortListing takes no part of a listing for all of it.
func TestS3ShortListing(t *testing.T) {
	s, w := start(t, s3test.Options{})
	const count = 1001 // two pages
	dir := filepath.Join(s.Dir, s3test.Bucket, "some/remote/demo")
	err := os.MkdirAll(dir, 0o755)
	for i := range count {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), nil, 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	s.Fail(s3test.Fault{Requests: "continuation-token", Break: 200, Times: 1})
	if files, err := w.List(t.Context(), "demo/"); err != nil || len(files) != count || s.Faults() > 0 {
		t.Errorf("after a broken page: got %d files, %v", len(files), err)
	}
	for _, f := range []s3test.Fault{
		{Requests: "continuation-token", Status: 403, Code: "AccessDenied", Times: 1},
		{Requests: "list-type", Replace: [2]string{"NextContinuationToken", "Unknown"}, Times: 1},
	} {
		s.Fail(f)
		if files, err := w.List(t.Context(), "demo/"); err == nil {
			t.Errorf("%+v: got %d files and no error", f, len(files))
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if files, err := w.List(ended, "demo/"); !errors.Is(err, context.Canceled) {
		t.Errorf("after the end of the context: got %d files, %v", len(files), err)
	}
}
