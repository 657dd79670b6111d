// Package earlier has the fragments of earlier releases, for sites' copies of the playbooks of those releases.
// It does not know which release fits a playbook.
//
// To add a release, put its commit first in Releases, and run this in the directory playbooks:
//
//	git archive -9 -o ../hcl/internal/earlier/COMMIT.zip COMMIT fragments
package earlier

import (
	"archive/zip"
	"bytes"
	"embed"
	"io/fs"
)

// Releases are the commits of the releases that had fragments, newest first. 7513357a is the last commit whose
// fragments fit the restore-v3 of bdfc2540, so that copies of that playbook keep the corrections made until then.
var Releases = []string{"621338df", "5aec565e", "7513357a", "bdfc2540", "16cd1461", "f38a79fe"}

//go:embed *.zip
var archives embed.FS

// corrections are applied to the archived text, and are only for faults that do harm.
var corrections = []struct{ release, file, old, new string }{
	// The checks for a bare host were also skipped in a copy that does not install etcd.
	{
		"bdfc2540", "fragments/prepare/needs.hcl",
		`may_prepare = var.prepare_hosts &&`,
		`may_prepare = var.prepare_hosts && contains(run.tasks, "prepare_hosts") &&`,
	},
}

// Read returns a file of one of the Releases, such as "fragments/join/rescue.hcl".
func Read(release, file string) ([]byte, error) {
	packed, err := archives.ReadFile(release + ".zip")
	if err != nil {
		return nil, err
	}
	archive, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	if err != nil {
		return nil, err
	}
	text, err := fs.ReadFile(archive, file)
	for _, c := range corrections {
		if c.release == release && c.file == file {
			text = bytes.Replace(text, []byte(c.old), []byte(c.new), 1)
		}
	}
	return text, err
}
