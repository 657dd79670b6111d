package systemd

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// The first start of a member asks for a measurement of its disk, since every playbook that gives a host a member gets
// there. The measurement only informs, so it waits for the end of the run, when the cluster is no longer at risk.

// fsyncScript needs only coreutils, so that etcdplay need not be sent to the host.
//
//go:embed fsync.sh
var fsyncScript string

const (
	// fsyncLimit is what etcd recommends for the 99th percentile.
	fsyncLimit = 10 * time.Millisecond

	// A round of the measurement ends after fsyncWrites or fsyncSeconds.
	fsyncWrites  = 100
	fsyncSeconds = 2

	// fsyncTimeout is for a disk that hangs, where no signal ends the script.
	fsyncTimeout = 5 * time.Second

	// The exit codes of fsyncScript.
	exitInSandbox = 3
	exitTimeIsUp  = 124
)

var errInSandbox = errors.New("the host is a directory of a sandbox")

// createsWAL reports whether the task starts a member that has no data yet.
func (s unitState) createsWAL(a unitArgs) bool {
	hasNoData := s.Data.Known && !s.Data.Present
	beginsStart := a.starts() && !s.Masked && s.phase() != starting
	return s.Member && hasNoData && beginsStart
}

// warnOfSlowDisk measures the file system of dir.
func warnOfSlowDisk(ctx context.Context, h engine.Hands, dir string) {
	host := h.Host.Name()
	times, err := measureFsync(ctx, h.Host, dir)
	switch {
	case errors.Is(err, errInSandbox), ctx.Err() != nil:
	case err != nil:
		h.Warn("The fsync time on "+host+" is not measured", "The cause: "+prose.OneLine(err.Error())+".")
	case times.isSlow():
		h.Warn("The disk of "+host+" is too slow for etcd", fmt.Sprintf("On the file system of %s, %s. etcd needs less than %s at the 99th percentile. "+
			"This member may slow down writes, and cause leader elections. "+
			"Give etcd a faster disk, or one that nothing else writes to.", dir, times.describe(), fsyncLimit))
	}
}

// measureFsync takes a second round if the first is slow but complete, since two stray writes decide a single one.
func measureFsync(ctx context.Context, host conn.Host, dir string) (fsyncTimes, error) {
	times, err := measureFsyncOnce(ctx, host, dir)
	if err != nil || !times.isSlow() || len(times) < fsyncWrites {
		return times, err
	}
	more, _ := measureFsyncOnce(ctx, host, dir) // without it, the first round counts
	return slices.Sorted(slices.Values(append(times, more...))), nil
}

// ddSeconds matches the end of dd's report, such as "2300 bytes (2.3 kB, 2.2 KiB) copied, 0.00104 s, 2.2 MB/s".
var ddSeconds = lazyregexp.New(`^2300 bytes .*copied, ([0-9.e+-]+) s`)

func measureFsyncOnce(ctx context.Context, host conn.Host, dir string) (times fsyncTimes, err error) {
	ctx, cancel := context.WithTimeout(ctx, fsyncTimeout)
	defer cancel()
	r, err := host.Run(ctx, conn.Command{Argv: []string{"sh", "-c", fsyncScript, "sh", dir, strconv.Itoa(fsyncWrites), strconv.Itoa(fsyncSeconds)}})
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, fmt.Errorf("a test write for %s has not ended within %s, so the disk or the host may hang", dir, fsyncTimeout)
	case err != nil:
		return nil, err
	case r.ExitCode == exitInSandbox:
		return nil, errInSandbox
	}
	complaint := fmt.Sprintf("exit code %d", r.ExitCode)
	for line := range strings.Lines(string(r.Stderr)) {
		if found := ddSeconds.FindStringSubmatch(line); found != nil {
			seconds, _ := strconv.ParseFloat(found[1], 64) // it has matched a number
			times = append(times, time.Duration(seconds*float64(time.Second)))
		} else if strings.Contains(line, ": ") {
			complaint = strings.TrimSpace(line)
		}
	}
	slices.Sort(times)
	switch {
	case r.ExitCode != 0 && r.ExitCode != exitTimeIsUp:
		return nil, fmt.Errorf("a test write for %s has failed: %s", dir, complaint)
	case r.ExitCode == 0 && len(times) == 0:
		return nil, errors.New("dd does not report how long it has taken")
	case r.ExitCode == exitTimeIsUp && !times.isSlow(): // the write that was cut off has no time
		return nil, fmt.Errorf("only %d of %d test writes for %s have ended within %d s, so the disk has stalled, or the host is overloaded", len(times), fsyncWrites, dir, fsyncSeconds)
	}
	return times, nil
}

// fsyncTimes is how long each write has taken, the fastest first. It is empty if not even one has ended in time.
type fsyncTimes []time.Duration

func (t fsyncTimes) percentile(p int) time.Duration { return t[(len(t)*p+99)/100-1] }

func (t fsyncTimes) isSlow() bool { return len(t) == 0 || t.percentile(99) > fsyncLimit }

func (t fsyncTimes) describe() string {
	if len(t) == 0 {
		return fmt.Sprintf("a single small write with fdatasync took more than %d s", fsyncSeconds)
	}
	return fmt.Sprintf("fdatasync took %s at the 99th percentile and %s at the median, in %s",
		t.percentile(99).Round(100*time.Microsecond), t.percentile(50).Round(100*time.Microsecond), prose.Count(len(t), "small write"))
}
