package program_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/program"
)

// archives returns a release in both forms, with files that are no programs.
func archives(t *testing.T, version string) (tgz, zipped []byte) {
	t.Helper()
	var a, b bytes.Buffer
	z := gzip.NewWriter(&a)
	w, p := tar.NewWriter(z), zip.NewWriter(&b)
	for _, name := range []string{"README.md", "Documentation/etcd/", "etcdctl", "etcdutl", "etcd"} {
		content := stub(t, version)
		if !strings.HasPrefix(name, "etcd") {
			content = nil
		}
		h := &tar.Header{Name: "etcd-v" + version + "/" + name, Mode: 0o755, Size: int64(len(content)), Typeflag: tar.TypeReg}
		if strings.HasSuffix(name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		f, err := p.Create(h.Name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(content); err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write(content); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []interface{ Close() error }{w, z, p} {
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return a.Bytes(), b.Bytes()
}

func sum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// site serves files by path, and counts how often each is asked for.
func site(t *testing.T, files map[string][]byte) (url string, asked func(path string) int) {
	t.Helper()
	var mu sync.Mutex
	count := map[string]int{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		count[r.URL.Path]++
		content, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write(content) // the client notices
	}))
	t.Cleanup(s.Close)
	return s.URL, func(path string) int {
		mu.Lock()
		defer mu.Unlock()
		return count[path]
	}
}

// TestArchives installs etcd and the tools that the hosts have from release archives, which are
// downloaded once for all hosts, and leaves nothing on this machine.
func TestArchives(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	tgz, zipped := archives(t, "3.6.16")
	url, asked := site(t, map[string][]byte{
		"/3.6.16/etcd-" + runtime.GOARCH + ".tar.gz": tgz,
		"/3.6.16/SHA256SUMS":                         []byte(strings.Repeat("0", 64) + "  other.tar.gz\r\n" + sum(tgz) + " *etcd-" + runtime.GOARCH + ".tar.gz\r\n"),
		"/etcd.zip":                                  zipped,
	})
	kept := &engine.Kept{}
	for _, args := range []map[string]cty.Value{
		install("3.6.16", url+"/{version}/etcd-{arch}.tar.gz"),
		{"version": cty.StringVal("3.6.16"), "source": cty.StringVal(url + "/etcd.zip"), "sha256": cty.StringVal(strings.ToUpper(sum(zipped)))},
	} {
		for range 2 {
			dir := t.TempDir()
			tree(t, dir, "/etcd 3.5.35\n/etcdctl 3.5.35")
			if _, _, err := run(t, program.Program(), newMachine(t, dir+"/etcd"), kept, args); err != nil {
				t.Fatal(err)
			}
			if got, want := list(t, dir), "/etcd 3.6.16\n/etcd-3.5.35.old-20261122T095500Z-7f3a 3.5.35\n/etcdctl 3.6.16\n/etcdctl-3.5.35.old-20261122T095500Z-7f3a 3.5.35"; got != want {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		}
	}
	for _, path := range []string{"/3.6.16/etcd-" + runtime.GOARCH + ".tar.gz", "/3.6.16/SHA256SUMS", "/etcd.zip"} {
		if n := asked(path); n != 1 {
			t.Errorf("%s was downloaded %d times, want once", path, n)
		}
	}
	kept.Close()
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("left in the temporary directory: %v, %v", left, err)
	}
}

// TestFormsOfSums uses a list of sums in each form that tools write, and passes over none.
func TestFormsOfSums(t *testing.T) {
	here, good := t.TempDir(), stub(t, "3.6.16")
	write(t, here+"/etcd", string(good))
	try := func(list string) error {
		write(t, here+"/SHA256SUMS", list)
		dir := t.TempDir()
		tree(t, dir, "/etcd 3.5.35")
		_, _, err := run(t, program.Program(), newMachine(t, dir+"/etcd"), nil, install("3.6.16", here+"/etcd"))
		return err
	}
	for _, form := range []string{"\ufeff%s  etcd\r\n", "SHA256 (etcd) = %s\n", "SHA2-256(etcd)= %s\n", "%s\tetcd\n", "%s  /home/ops/etcd\n", `%s *C:\ops\etcd`, "UTF-16"} {
		for _, s := range []string{sum(good), sum(nil)} {
			list := fmt.Sprintf(form, s)
			if form == "UTF-16" {
				list = "\xff\xfe" + strings.Join(strings.Split(s+"  etcd\r\n", ""), "\x00") + "\x00"
			}
			if err := try(list); (err == nil) != (s == sum(good)) {
				t.Errorf("%q: got %v", list, err)
			}
		}
	}
	for list, want := range map[string]string{
		"":                        "has no checksum for etcd",
		sum(good) + "  etcdctl\n": "has no checksum for etcd",
		sum(good) + "  etcd\n" + sum(nil) + "  etcd\n": "has different checksums for etcd",
	} {
		if err := try(list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", list, err, want)
		}
	}
}

// TestRefusedSources refuses bad sources before anything is changed, and says what to do.
func TestRefusedSources(t *testing.T) {
	here := t.TempDir()
	good, other := stub(t, "3.6.16"), stub(t, "3.6.15")
	foreign := bytes.Clone(good)
	foreign[18], foreign[19] = 22, 0 // s390
	tgz, _ := archives(t, "3.6.16")
	url, _ := site(t, map[string][]byte{"/etcd": good, "/sums/etcd": good, "/sums/SHA256SUMS": []byte(sum(other) + "  etcd\n")})
	for name, content := range map[string][]byte{
		"etcd": good, "other": other, "foreign": foreign, "script": []byte("#!/bin/sh\n"), "broken.tar.gz": tgz[:200], "empty.zip": nil,
		"sums/3.6.16/etcd": good, "sums/SHA256SUMS": []byte(sum(other) + "  3.6.15/etcd\n"), "bad/etcd": good, "bad/SHA256SUMS": []byte(sum(other) + "  ./etcd\n"),
	} {
		write(t, here+"/"+name, string(content))
	}
	for _, c := range []struct{ source, sha256, want string }{
		{here + "/none/{version}", "", "/none/3.6.16 does not exist on this machine"},
		{here + "/other", "", "/other is not etcd 3.6.16. ask for the version that it prints with --version, or write {version} in the source"},
		{here + "/foreign", "", "/foreign is built for another architecture than " + runtime.GOARCH},
		{here + "/script", "", "/script is not a Linux binary"},
		{here + "/broken.tar.gz", "", "/broken.tar.gz cannot be unpacked: unexpected EOF"},
		{here + "/empty.zip", "", "/empty.zip cannot be unpacked"},
		{here + "/bad/etcd", "", "/bad/SHA256SUMS says " + sum(other)},
		{here + "/etcd", sum(other), "has the SHA-256 " + sum(good) + ", but sha256 says " + sum(other)},
		{here + "/etcd", here + "/none", "/none does not exist on this machine"},
		{here + "/sums/3.6.16/etcd", here + "/sums/SHA256SUMS", "/sums/SHA256SUMS has no checksum for etcd"},
		{url + "/etcd", "", "the checksum for " + url + "/etcd is needed: " + url + "/SHA256SUMS answered 404 Not Found"},
		{url + "/none", sum(good), url + "/none answered 404 Not Found"},
		{url + "/sums/etcd", "", "/sums/SHA256SUMS says " + sum(other)},
		{"etcd", "", `argument source: "etcd" is neither an absolute path nor a URL`},
		{"/srv/{release}/etcd", "", "argument source: {release} is not known"},
		{"", sum(good), "argument sha256: sha256 is the checksum of the source"},
	} {
		dir := t.TempDir()
		tree(t, dir, "/etcd 3.5.35")
		args := install("3.6.16", c.source)
		if c.sha256 != "" {
			args["sha256"] = cty.StringVal(c.sha256)
		}
		_, _, err := run(t, program.Program(), newMachine(t, dir+"/etcd"), nil, args)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, %s: got %v, want %q", c.source, c.sha256, err, c.want)
		}
		if got := list(t, dir); got != "/etcd 3.5.35" {
			t.Errorf("%s: the host has\n%s", c.source, got)
		}
	}
}

// TestPinned predicts the sums of the programs, by which a saved plan notices other ones.
func TestPinned(t *testing.T) {
	here, good := t.TempDir(), stub(t, "3.6.16")
	another := append(bytes.Clone(good), "another build"...)
	for _, content := range [][]byte{good, another} {
		write(t, here+"/etcd", string(content))
		dir := t.TempDir()
		tree(t, dir, "/etcd 3.5.35")
		typ, l := program.Program(), look(newMachine(t, dir+"/etcd"), nil)
		args := enginetest.Args(typ, install("3.6.16", here+"/etcd"))
		s, err := typ.Observe(t.Context(), l, args)
		if err != nil {
			t.Fatal(err)
		}
		_, r := typ.Plan(engine.Planning{World: &world.World{}, Host: "n1", Cluster: l.Cluster, RunID: l.RunID}, args, s)
		if got, want := r.GetAttr("sha256"), cty.MapVal(map[string]cty.Value{"etcd": cty.StringVal(sum(content))}); !got.RawEquals(want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}

	// The host has this version already, but not the program of the source.
	dir := t.TempDir()
	tree(t, dir, "/bin/etcd -> ../opt/v3.5.35/etcd\n/opt/v3.5.35/etcd 3.5.35\n/opt/v3.6.16/etcd 3.6.16")
	_, _, err := run(t, program.Program(), newMachine(t, dir+"/bin/etcd"), nil, install("3.6.16", here+"/etcd"))
	if err == nil || !strings.Contains(err.Error(), "differs from the binary in") {
		t.Errorf("got %v, want a refusal", err)
	}
}
