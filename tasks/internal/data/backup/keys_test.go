package backup

import (
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

func TestFindRecipients(t *testing.T) {
	keyFile := func(text string) string {
		file := filepath.Join(t.TempDir(), "key")
		backuptest.WriteFile(t, file, []byte(text))
		return file
	}
	publicA, filesA := backuptest.NewKey(t)
	publicB, filesB := backuptest.NewKey(t)
	hybrid, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	postQuantum, missing, pipe := keyFile(hybrid.String()), filepath.Join(t.TempDir(), "missing"), filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	type place = engine.BackupPlace
	identities := func(files ...string) place { return place{IdentityFiles: files} }
	for name, tc := range map[string]struct {
		place   place
		want    []string
		refusal string
	}{
		"directory without keys":     {},
		"S3 without keys":            {place: place{S3: &engine.S3{}}, refusal: "write encrypt = false"},
		"S3 in plain text":           {place: place{S3: &engine.S3{}, SkipsEncryption: true}},
		"plain text with an old key": {place: place{SkipsEncryption: true, IdentityFiles: []string{missing}}},
		"Kubernetes files in plain":  {place: place{SkipsEncryption: true, KubernetesFiles: true}, refusal: "kubernetes_files"},
		"recipients before keys":     {place: place{Recipients: publicA, IdentityFiles: append(filesB, missing)}, want: publicA},
		"S3 with a key":              {place: place{S3: &engine.S3{}, IdentityFiles: filesA}, want: publicA},
		"several keys":               {place: identities(filesA[0], filesB[0], filesA[0]), want: slices.Concat(publicA, publicB)},
		"post-quantum":               {place: identities(postQuantum), want: []string{hybrid.Recipient().String()}},
		"both kinds":                 {place: identities(postQuantum, filesA[0]), refusal: "both post-quantum and classic"},
		"one file is missing":        {place: identities(filesA[0], missing), refusal: missing},
		"empty file":                 {place: identities(keyFile("")), refusal: "has no age private key"},
		"SSH key":                    {place: identities(keyFile("-----BEGIN OPENSSH PRIVATE KEY-----\n")), refusal: "is not an age key"},
		"passphrase":                 {place: identities(keyFile("age-encryption.org/v1\n")), refusal: "passphrase"},
		"pipe":                       {place: identities(pipe), refusal: "is a pipe"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := FindRecipients(tc.place)
			if tc.refusal != "" {
				backuptest.WantError(t, err, tc.refusal, "recipients")
			} else if err != nil || !slices.Equal(got, tc.want) {
				t.Errorf("got %q, %v; want %q", got, err, tc.want)
			}
		})
	}
}
