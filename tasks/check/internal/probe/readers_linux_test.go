package probe

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"
)

func TestMeasureReaders(t *testing.T) {
	h := newHost(t)
	reader := exec.Command("tee", "on-host")
	reader.Dir = t.TempDir()
	reader.Env = []string{"SANDBOX_ROOT=" + h.Reader.(folder).root}
	input, err := reader.StdinPipe()
	if err := errors.Join(err, reader.Start()); err != nil {
		t.Fatal(err)
	}
	defer reader.Wait()
	defer input.Close()
	var samples [2]map[int]int64
	for i := range samples {
		if _, err := input.Write(make([]byte, 4<<20)); err != nil {
			t.Fatal(err)
		}
		samples[i] = h.MeasureReaders(t.Context())
	}
	pid := reader.Process.Pid
	if len(samples[1]) != 1 || samples[1][pid]-samples[0][pid] < 2<<20 {
		t.Errorf("got %v, want only process %d, with about 4 MiB more", samples, pid)
	}
}

func TestUnfinishedSearchIsNotEmpty(t *testing.T) {
	bin := t.TempDir()
	if err := os.WriteFile(bin+"/find", []byte("#!/bin/sh\nexec sleep 60\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	got, err := newHost(t).FindOtherLogs(t.Context(), 10*time.Millisecond)
	if len(got) > 0 || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v and %v, want only a timeout", got, err)
	}
}
