package store_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/s3test"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// start starts a server and opens its place.
func start(t *testing.T, o s3test.Options) (*s3test.Server, store.Writer) {
	t.Helper()
	s := s3test.New(t, o)
	for _, v := range s3test.Env() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	return s, open(t, s.Place("remote"))
}

func open(t *testing.T, p engine.BackupPlace) store.Writer {
	t.Helper()
	w, err := store.OpenWriter(t.Context(), engine.Hands{}, p)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.Close() })
	return w
}

// noise returns bytes that look random, the same for the same seed.
func noise(seed uint64, size int) []byte {
	var key [32]byte
	key[0] = byte(seed)
	b := make([]byte, size)
	_, _ = rand.NewChaCha8(key).Read(b) // it never fails
	return b
}

const mib = 1 << 20

func TestS3(t *testing.T) {
	s, w := start(t, s3test.Options{TLS: true})
	testPlace(t, w)

	// Some storages cannot list unfinished uploads.
	s.Fail(s3test.Fault{Requests: "^GET.*uploads", Status: 501, Code: "NotImplemented"})
	if err := errors.Join(w.Write(t.Context(), "demo/file", content(noise(1, 17*mib))), w.Remove(t.Context(), "demo/file")); err != nil {
		t.Error(err)
	}
}

// TestS3Faults stores and reads a file of three parts while things go wrong that pass.
func TestS3Faults(t *testing.T) {
	s, w := start(t, s3test.Options{})
	want := noise(1, 34*mib)
	for _, f := range []s3test.Fault{
		{Status: 503, Code: "SlowDown", Times: 2},
		{Requests: "partNumber=1", Status: 500, Code: "InternalError", Times: 1},
		{Requests: "partNumber=1", Rate: 64 * mib, Times: 1},
		{Requests: "partNumber=2", Break: 9 * mib, Times: 2},
		{Requests: "partNumber=3", Change: mib, Times: 1},
		{Requests: "^POST.*uploadId", Status: 504, Times: 1},
		{Requests: "^GET.*/file$", Status: 502, Times: 1},
		{Requests: "^GET.*/file$", Break: 9 * mib, Times: 2},
	} {
		s.Fail(f)
	}
	if err := w.Write(t.Context(), "demo/file", content(want)); err != nil {
		t.Fatal(err)
	}
	if got := read(t.Context(), t, w, "demo/file"); !bytes.Equal(got, want) {
		t.Errorf("read %d other bytes", len(got))
	}
	if left := s.Faults(); left > 0 {
		t.Errorf("%d faults did not happen", left)
	}
}

// TestS3Lasting has faults that do not pass: the error says what to do, and no file appears.
func TestS3Lasting(t *testing.T) {
	s, w := start(t, s3test.Options{})
	store.SetPatience(w, time.Second)
	for name, c := range map[string]struct {
		fault s3test.Fault
		kind  error
		says  string
		tries int
	}{
		"busy":     {s3test.Fault{Status: 503, Code: "SlowDown"}, nil, "failing or overloaded", 2},
		"full":     {s3test.Full(), nil, "no space left", 1},
		"quota":    {s3test.Fault{Requests: "^PUT", Status: 403, Code: "QuotaExceeded"}, nil, "no space left", 1},
		"denied":   {s3test.Fault{Requests: "^PUT", Status: 403, Code: "AccessDenied"}, conn.ErrRefused, "need permission", 1},
		"damaging": {s3test.Fault{Requests: "^PUT", Change: 2}, nil, "3 times in a row", 3},
		"breaking": {s3test.Fault{Requests: "^PUT", Break: 2}, conn.ErrUnreachable, "check the endpoint", 2},
	} {
		for _, size := range []int{100, 17 * mib} {
			t.Run(name, func(t *testing.T) {
				s.Fail(c.fault)
				defer s.Heal()
				s.Requests()
				err := w.Write(t.Context(), "demo/file", content(noise(1, size)))
				if err == nil || !strings.Contains(err.Error(), c.says) || !strings.HasPrefix(err.Error(), `backup destination "remote" (bucket backups`) || c.kind != nil && !errors.Is(err, c.kind) {
					t.Errorf("got %v, want %q", err, c.says)
				}
				t.Log(err)
				if n := len(s.Requests()); n < c.tries || c.tries == 1 && n > 5 {
					t.Errorf("there were %d requests", n)
				}
				s.Heal()
				if files, err := w.List(t.Context(), "demo/"); err != nil || len(files) != 0 {
					t.Errorf("the place has %v, %v", files, err)
				}
				if err := w.Remove(t.Context(), "demo/file"); err != nil {
					t.Error(err)
				}
				if left, err := w.Unfinished(t.Context(), ""); err != nil || len(left) != 0 {
					t.Errorf("after Remove there is %v, %v", left, err)
				}
			})
		}
	}
}

// TestS3Frozen has connections that transfer nothing any more.
func TestS3Frozen(t *testing.T) {
	s, w := start(t, s3test.Options{})
	store.SetSilence(w, 2*time.Second)
	want := noise(1, 17*mib)
	s.Fail(s3test.Fault{Requests: "partNumber=1", Rate: 1, Times: 1})
	if err := w.Write(t.Context(), "demo/file", content(want)); err != nil {
		t.Fatal(err)
	}
	s.Fail(s3test.Fault{Requests: "^GET.*/file$", Rate: 1, Times: 1})
	if got := read(t.Context(), t, w, "demo/file"); !bytes.Equal(got, want) {
		t.Errorf("read %d other bytes", len(got))
	}
}

// TestS3Resume interrupts an upload: the next call sends only what is missing or different.
func TestS3Resume(t *testing.T) {
	s, w := start(t, s3test.Options{})
	want := noise(1, 50*mib)
	ctx, cancel := context.WithCancel(t.Context())
	c := content(want)
	c.Progress = func(stored int64) {
		if stored >= 16*mib {
			cancel()
		}
	}
	if err := w.Write(ctx, "demo/file", c); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if left, err := w.Unfinished(t.Context(), "demo/"); err != nil || len(left) != 1 || left[0].Name != "demo/file" || time.Since(left[0].Changed) > time.Hour {
		t.Errorf("unfinished: %v, %v", left, err)
	}
	s.Requests()
	c.Progress = nil
	if err := w.Write(t.Context(), "demo/file", c); err != nil {
		t.Fatal(err)
	}
	sent := slices.DeleteFunc(s.Requests(), func(r string) bool { return !strings.HasPrefix(r, "PUT") })
	if len(sent) > 3 {
		t.Errorf("sent again: %v", sent)
	}
	if got := read(t.Context(), t, w, "demo/file"); !bytes.Equal(got, want) {
		t.Error("the file has other bytes")
	}
	if left, err := w.Unfinished(t.Context(), ""); err != nil || len(left) != 0 {
		t.Errorf("unfinished: %v, %v", left, err)
	}

	// Other content with the same name.
	s.Fail(s3test.Fault{Requests: "partNumber=2", Status: 403, Code: "AccessDenied"})
	if err := w.Write(t.Context(), "demo/other", content(want[:40*mib])); err == nil {
		t.Error("it is stored in spite of 403")
	}
	s.Heal()
	want = want[mib : 41*mib]
	if err := w.Write(t.Context(), "demo/other", content(want)); err != nil {
		t.Fatal(err)
	}
	if got := read(t.Context(), t, w, "demo/other"); !bytes.Equal(got, want) {
		t.Error("the file has other bytes")
	}
}

// TestS3Replaced replaces an object while it is read, and the connection breaks.
func TestS3Replaced(t *testing.T) {
	s, w := start(t, s3test.Options{})
	if err := w.Write(t.Context(), "demo/file", content(noise(1, 8*mib))); err != nil {
		t.Fatal(err)
	}
	s.Fail(s3test.Fault{Requests: "^GET", Break: 4 * mib, Times: 1})
	r, err := w.Read(t.Context(), "demo/file")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if _, err := io.CopyN(io.Discard, r, mib); err != nil {
		t.Fatal(err)
	}
	if err := w.Write(t.Context(), "demo/file", content(noise(2, 8*mib))); err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, r); err == nil || !strings.Contains(err.Error(), "replaced") {
		t.Errorf("read %d more bytes, %v", n, err)
	}
}

// TestS3Foreign has objects of others in the bucket.
func TestS3Foreign(t *testing.T) {
	s, w := start(t, s3test.Options{})
	for _, name := range []string{"own.json", "some/remote/x", "some/remote/demo/deep/x", "some/remote2/demo/x", "some/remote/demo/.hidden"} {
		file := filepath.Join(s.Dir, s3test.Bucket, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte("x"), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for _, prefix := range []string{"", "demo/"} {
		if got, err := w.List(t.Context(), prefix); err != nil || len(got) != 0 {
			t.Errorf("got %v, %v", got, err)
		}
	}
}

// TestS3ByteOrderMark has a ca_file as some editors write it.
func TestS3ByteOrderMark(t *testing.T) {
	s, _ := start(t, s3test.Options{TLS: true})
	p := s.Place("remote")
	text, err := os.ReadFile(p.S3.CAFile)
	if err != nil {
		t.Fatal(err)
	}
	p.S3.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(p.S3.CAFile, append([]byte("\uFEFF"), text...), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := store.Open(t.Context(), engine.Look{}, p)
	if err == nil {
		_, err = r.List(t.Context(), "")
	}
	if err != nil {
		t.Error(err)
	}
}

// TestS3Wrong has places that cannot work. Each is refused at once.
func TestS3Wrong(t *testing.T) {
	s, _ := start(t, s3test.Options{TLS: true})
	plain := s3test.New(t, s3test.Options{})
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	keys := "aws_access_key_id = " + s3test.AccessKey + "\naws_secret_access_key = "
	for name, c := range map[string]struct {
		change func(*engine.S3)
		kind   error
		says   string
	}{
		"bucket":     {func(p *engine.S3) { p.Bucket = "none" }, nil, "create the bucket"},
		"region":     {func(p *engine.S3) { p.Region = "eu-other-1" }, nil, "region"},
		"ca":         {func(p *engine.S3) { p.CAFile = "" }, conn.ErrRefused, "ca_file"},
		"ca file":    {func(p *engine.S3) { p.CAFile = file("x") }, nil, "no PEM certificate"},
		"no ca file": {func(p *engine.S3) { p.CAFile = "/none" }, fs.ErrNotExist, "ca_file"},
		"no TLS":     {func(p *engine.S3) { p.Endpoint = strings.Replace(plain.URL, "http:", "https:", 1) }, nil, "HTTP response to HTTPS client"},
		"secret key": {func(p *engine.S3) { p.CredentialsFile = file("[default]\n" + keys + "wrong-secret\n") }, conn.ErrRefused, "does not belong"},
		"access key": {func(p *engine.S3) {
			p.CredentialsFile = file("[default]\naws_access_key_id=x\naws_secret_access_key=wrong-secret\n")
		}, conn.ErrRefused, "does not know"},
		"profile":        {func(p *engine.S3) { p.CredentialsFile, p.Profile = file("[default]\n"+keys+"x\n"), "other" }, conn.ErrRefused, "other"},
		"half a key":     {func(p *engine.S3) { p.CredentialsFile = file("[default]\naws_access_key_id=x\n") }, conn.ErrRefused, "no credentials from"},
		"empty profile":  {func(p *engine.S3) { p.CredentialsFile = file("[default]\nregion=x\n") }, conn.ErrRefused, "is missing"},
		"command":        {func(p *engine.S3) { p.CredentialsCommand = []string{"/bin/sh", "-c", "echo locked >&2; exit 3"} }, conn.ErrRefused, "locked"},
		"command's JSON": {func(p *engine.S3) { p.CredentialsCommand = []string{"echo", "wrong-secret"} }, conn.ErrRefused, "did not print JSON"},
	} {
		t.Run(name, func(t *testing.T) {
			p := s.Place("remote")
			c.change(p.S3)
			begin := time.Now()
			r, err := store.Open(t.Context(), engine.Look{}, p)
			if err == nil {
				_, err = r.List(t.Context(), "")
			}
			if err == nil || !strings.Contains(err.Error(), c.says) || c.kind != nil && !errors.Is(err, c.kind) {
				t.Errorf("got %v, want %q", err, c.says)
			}
			t.Log(err)
			if err != nil && strings.Contains(err.Error(), "wrong-secret") {
				t.Error("the error has a secret")
			}
			if d := time.Since(begin); d > 5*time.Second {
				t.Errorf("that took %v", d)
			}
		})
	}
}

// TestS3Region finds out the region, also if the storage does not say it when asked.
func TestS3Region(t *testing.T) {
	s, _ := start(t, s3test.Options{})
	for range 2 {
		p := s.Place("remote")
		p.S3.Region = ""
		if _, err := open(t, p).List(t.Context(), ""); err != nil {
			t.Error(err)
		}
		s.Fail(s3test.Fault{Requests: "location", Status: 403, Code: "AccessDenied"})
	}
}

// TestS3Login logs in with a file, and with a command whose credentials expire.
func TestS3Login(t *testing.T) {
	s := s3test.New(t, s3test.Options{})
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	dir := t.TempDir()
	text := "[other]\naws_access_key_id = " + s3test.AccessKey + "\naws_secret_access_key = " + s3test.SecretKey + "\n"
	script := `echo >>` + dir + `/asked
		printf '{"Version": 1, "AccessKeyId": "%s", "SecretAccessKey": "%s", "Expiration": "%s"}' "$0" "$1" "$2"`
	if err := os.WriteFile(dir+"/keys", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	file, command := s.Place("file"), s.Place("command")
	file.S3.CredentialsFile, file.S3.Profile = dir+"/keys", "other"
	for expiry, want := range map[time.Duration]int{time.Hour: 1, 0: 3} {
		os.Remove(dir + "/asked")
		command.S3.CredentialsCommand = []string{"/bin/sh", "-c", script, s3test.AccessKey, s3test.SecretKey, time.Now().Add(expiry).Format(time.RFC3339)}
		for _, p := range []engine.BackupPlace{file, command} {
			w := open(t, p)
			for range 3 {
				if _, err := w.List(t.Context(), ""); err != nil {
					t.Error(err)
				}
			}
		}
		if asked, err := os.ReadFile(dir + "/asked"); err != nil || len(asked) < want || want == 1 && len(asked) > 1 {
			t.Errorf("with an expiry in %v the command ran %d times, want %d, %v", expiry, len(asked), want, err)
		}
	}
}

// TestS3VirtualHost has the bucket in the host name of a storage that is behind a proxy. The settings
// for that are read once by each process.
func TestS3VirtualHost(t *testing.T) {
	const endpoint, child = "http://s3.test", "ETCDPLAY_TEST_PROXY"
	if os.Getenv(child) == "" {
		s := s3test.New(t, s3test.Options{Domain: "s3.test"})
		c := exec.Command(os.Args[0], "-test.run", "^TestS3VirtualHost$")
		c.Env = append(append(os.Environ(), s3test.Env()...), child+"=1", "HTTP_PROXY="+s.URL, "NO_PROXY=")
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if r := s.Requests(); len(r) == 0 || strings.Contains(r[0], "/"+s3test.Bucket) {
			t.Errorf("requests: %v", r)
		}
		return
	}
	pathStyle := false
	testPlace(t, open(t, engine.BackupPlace{Name: "remote", S3: &engine.S3{Bucket: s3test.Bucket, Endpoint: endpoint, Region: s3test.Region, PathStyle: &pathStyle}}))
}
