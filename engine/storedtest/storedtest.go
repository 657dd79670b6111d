// Package storedtest gives tests the files that releases have stored: one archive for each release, which
// testdata/write.sh has made with that release's own program. It must not know what the files mean.
package storedtest

import (
	"archive/zip"
	"bytes"
	"embed"
	"encoding/json"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

//go:embed testdata/*.zip
var archives embed.FS

// EachRelease calls test with all that a release has stored, in a subtest.
func EachRelease(t *testing.T, test func(t *testing.T, stored fs.FS)) {
	names, _ := fs.Glob(archives, "testdata/*.zip") // the pattern is valid
	for _, name := range names {
		t.Run(strings.TrimSuffix(path.Base(name), ".zip"), func(t *testing.T) {
			packed, _ := archives.ReadFile(name) // it is embedded
			stored, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
			if err != nil {
				t.Fatal(err)
			}
			test(t, stored)
		})
	}
}

// EachFile calls test with each file that matches a pattern, in a subtest. Some release must have stored such a file.
func EachFile(t *testing.T, pattern string, test func(t *testing.T, content []byte)) {
	hasSample := false
	EachRelease(t, func(t *testing.T, stored fs.FS) {
		names, err := fs.Glob(stored, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			hasSample = true
			t.Run(name, func(t *testing.T) {
				content, err := fs.ReadFile(stored, name)
				if err != nil {
					t.Fatal(err)
				}
				test(t, content)
			})
		}
	})
	if !hasSample {
		t.Errorf("no release has stored a file %s", pattern)
	}
}

// EachFileOnDisk is EachFile for a test that needs the path of a file.
func EachFileOnDisk(t *testing.T, pattern string, test func(t *testing.T, file string)) {
	EachFile(t, pattern, func(t *testing.T, content []byte) {
		file := filepath.Join(t.TempDir(), "sample")
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		test(t, file)
	})
}

// Decode reads JSON into a T. It fails the test for a field that T does not have, whose value would be lost.
func Decode[T any](t *testing.T, content []byte) (value T) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&value); err != nil {
		t.Errorf("%T: %v in %.300s", value, err, content)
	}
	return value
}

// OpensWhole is Decode as a test for EachFile.
func OpensWhole[T any](t *testing.T, content []byte) {
	t.Helper()
	Decode[T](t, content)
}
