package schedulecmd

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// isProven reports whether the host has the job as it is, but for its time, and its last run has succeeded.
// Then the trial need not run it. program is the path on this machine of the program for the host.
func isProven(ctx context.Context, host conn.Reader, job schedule.Job, files schedule.Files, program string) (bool, error) {
	want := map[string]string{
		path.Join(job.State(), schedule.LastResult):      conn.HashText("success\n"),
		"/etc/systemd/system/" + job.Name() + ".service": conn.HashText(job.Service()),
	}
	for _, texts := range []map[string]string{files.Texts, files.Hidden} {
		for name, text := range texts {
			want[path.Join(job.Settings(), name)] = conn.HashText(text)
		}
	}
	for _, sources := range []map[string]string{files.Copies, files.Secrets} {
		for name, source := range sources {
			sum, err := hashFile(source)
			if err != nil {
				return false, err
			}
			want[path.Join(job.Settings(), name)] = sum
		}
	}
	for file, sum := range want {
		if has, err := readIfThere(ctx, host, file); err != nil || conn.HashText(string(has)) != sum {
			return false, err
		}
	}
	sum, err := hashFile(program)
	if err != nil {
		return false, err
	}
	res, err := host.Query(ctx, conn.Command{Argv: []string{"sha256sum", job.Program()}})
	return strings.HasPrefix(string(res.Stdout), sum), err
}

func hashFile(file string) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), err
}
