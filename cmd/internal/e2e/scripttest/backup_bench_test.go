package scripttest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/s3test"
)

// BenchmarkBackup stores a database of 1 GiB (with -short: 64 MiB) of three members in an S3 storage:
// with the playbook, which also runs an etcd on the snapshot, compresses and encrypts it; and with
// etcdctl snapshot save and rclone. They take turns. It reports the time of the trial and the peak
// memory of etcdplay, without the etcd that it starts.
func BenchmarkBackup(b *testing.B) {
	rclone := os.Getenv("ETCDPLAY_RCLONE")
	if rclone == "" {
		conntest.Skip(b, "ETCDPLAY_RCLONE is not set; make bench sets it")
	}
	size := 1024
	if testing.Short() {
		size = 64
	}
	etcd := programtest.Etcd(b, "3.6")
	s := s3test.New(b, s3test.Options{TLS: true})
	u := newUpkeep(b, sandbox.Options{Members: 3, Etcd: etcd})
	for _, v := range append(s3test.Env(), "RCLONE_S3_PROVIDER=Other", "RCLONE_S3_ENV_AUTH=true", "RCLONE_S3_ENDPOINT="+s.URL, "RCLONE_S3_REGION="+s3test.Region, "RCLONE_CA_CERT="+s.CAFile, "RCLONE_CONFIG=", "AWS_CA_BUNDLE=") {
		name, value, _ := strings.Cut(v, "=")
		b.Setenv(name, value)
	}
	u.addPlace(s)
	u.load(size)

	var hand, play, trial time.Duration
	var memory int
	rounds := 0
	for b.Loop() {
		rounds++
		file := filepath.Join(b.TempDir(), "snapshot.db")
		begun := time.Now()
		u.run(filepath.Join(filepath.Dir(etcd), "etcdctl"), "--endpoints", u.urls()[0], "--command-timeout", "10m", "snapshot", "save", file)
		u.run(rclone, "copyto", "--s3-no-check-bucket", file, fmt.Sprintf(":s3:%s/hand/%d.db", s3test.Bucket, rounds))
		hand += time.Since(begun)
		if err := os.Remove(file); err != nil {
			b.Fatal(err)
		}
		begun = time.Now()
		tried, peak := u.backUp()
		play, trial, memory = play+time.Since(begun), trial+tried, max(memory, peak)
	}
	b.ReportMetric(hand.Seconds()/float64(rounds), "s-etcdctl+rclone")
	b.ReportMetric(play.Seconds()/float64(rounds), "s-etcdplay")
	b.ReportMetric(trial.Seconds()/float64(rounds), "s-of-it-trial")
	b.ReportMetric((play-trial).Seconds()/hand.Seconds(), "times-without-trial")
	b.ReportMetric(float64(memory)/1024, "MiB-peak")
}

// addPlace adds the storage to the inventory.
func (u upkeep) addPlace(s *s3test.Server) {
	u.Helper()
	f, err := os.OpenFile(u.box.Inventory(), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		u.Fatal(err)
	}
	defer f.Close()
	if _, err := fmt.Fprintf(f, `
backup "offsite" {
  s3 {
    bucket   = %q
    endpoint = %q
    region   = %q
    ca_file  = %q
  }
  recipients = ["age1wltgr88zsrg93wseagptsuc6qq24xwzukffq52djvnm6v4799exqvkhvj6"]
}
`, s3test.Bucket, s.URL, s3test.Region, s.CAFile); err != nil {
		u.Fatal(err)
	}
}

// load writes that many MiB in values of 64 KiB, half of which can be compressed.
func (u upkeep) load(mib int) {
	u.Helper()
	client, err := script.NewClient(u.box, u.urls())
	if err != nil {
		u.Fatal(err)
	}
	defer client.Close()
	random := rand.NewChaCha8([32]byte{})
	value := make([]byte, 64<<10)
	for i := range mib * 16 {
		_, _ = random.Read(value[:len(value)/2]) // it never fails
		ctx, cancel := context.WithTimeout(u.Context(), time.Minute)
		_, err := client.Put(ctx, fmt.Sprintf("/registry/%d", i), string(value))
		cancel()
		if err != nil {
			u.Fatal(err)
		}
	}
}

// backUp runs the playbook. It returns how long the trial took, and the peak memory of the process in
// KiB.
func (u upkeep) backUp() (trial time.Duration, peak int) {
	u.Helper()
	var out bytes.Buffer
	c := exec.Command(u.exe, "run", "backup", "--yes", "--json")
	c.Stdout, c.Stderr = &out, os.Stderr
	if err := c.Start(); err != nil {
		u.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.Process.Pid))
			high := regexp.MustCompile(`VmHWM:\s+(\d+)`).FindSubmatch(status)
			if high == nil { // it has ended
				return
			}
			_, _ = fmt.Sscan(string(high[1]), &peak) // digits
			time.Sleep(20 * time.Millisecond)
		}
	}()
	err := c.Wait()
	<-ended
	if err != nil {
		u.Fatalf("%v\n%s", err, &out)
	}
	for line := range bytes.Lines(out.Bytes()) {
		var e struct {
			Type, Task string
			Seconds    float64
		}
		if err := json.Unmarshal(line, &e); err != nil {
			u.Fatal(err)
		}
		if e.Type == "task_end" && e.Task == "task.trial" {
			trial = time.Duration(e.Seconds * float64(time.Second))
		}
	}
	if trial == 0 {
		u.Errorf("there was no trial:\n%s", &out)
	}
	return trial, peak
}
