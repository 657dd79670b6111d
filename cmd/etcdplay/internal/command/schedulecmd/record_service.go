package schedulecmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// This file has what a recorder does only as the service of etcdplay schedule. Its notes are in the service's runtime
// directory, which outlasts a restart, and can be written although the disk is full.

const (
	// reportedFile was written when a stop of the service was last reported.
	reportedFile = "reported"
	// unresolvedFile exists until the notice follows that the recorder works again.
	unresolvedFile = "unresolved"
)

// findRuntimeDir returns the runtime directory of the service; "" if this process is not of one.
func findRuntimeDir(s site.Site) string {
	if s.Env[schedule.OriginVariable] == "" {
		return ""
	}
	return s.Env["RUNTIME_DIRECTORY"]
}

// noteWorking leaves the proof for etcdplay schedule. wasReported says that a notice about a stop waits for its recovery.
func noteWorking(s site.Site) (wasReported bool, err error) {
	dir := findRuntimeDir(s)
	if dir == "" {
		return false, nil
	}
	wasReported = os.Remove(filepath.Join(dir, unresolvedFile)) == nil
	return wasReported, os.WriteFile(filepath.Join(dir, schedule.ProofFile), []byte(s.Env["INVOCATION_ID"]), 0o600)
}

// restartPatience is how long a notice may delay the restart of the service.
const restartPatience = 10 * time.Second

// reportStop sends a notice if the service was killed or has failed, at most once an hour. It is called after the
// service, with the variables that systemd sets for ExecStopPost=.
func reportStop(s site.Site) error {
	dir, origin := findRuntimeDir(s), timers.ReadOrigin(s.Env[schedule.OriginVariable])
	if dir == "" || origin == nil || s.Env["SERVICE_RESULT"] == "success" {
		return nil
	}
	last, err := os.Stat(filepath.Join(dir, reportedFile))
	if err == nil && time.Since(last.ModTime()).Abs() < time.Hour {
		return nil
	}
	for _, name := range []string{reportedFile, unresolvedFile} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			return err
		}
	}
	text := fmt.Sprintf("the recorder was killed or has failed (%s), and systemd restarts it. Another notification follows when it works again. "+
		"Further stops within an hour are only in its log: `journalctl -u %s`",
		strings.TrimSpace(s.Env["SERVICE_RESULT"]+" "+s.Env["EXIT_STATUS"]), schedule.Recorder{Job: origin.Job()}.Name())
	sent := make(chan error, 1)
	go func() {
		sent <- sendRecorderNotice(s, origin.Notices, &runs.Scrubber{}, origin.Cluster, []backup.RecordingEvent{{Text: text, IsProblem: true}})
	}()
	select {
	case err := <-sent:
		return err
	case <-time.After(restartPatience):
		return errors.New("the notification about the stop of the recorder was not delivered in time")
	}
}
