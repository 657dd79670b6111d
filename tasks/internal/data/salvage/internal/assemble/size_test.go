package assemble

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// BenchmarkSize salvages a database without meta pages. It has a key for each KiB, and the WAL has 5 % as many bytes.
func BenchmarkSize(b *testing.B) {
	for _, megabytes := range []int{100, 1000} {
		b.Run(fmt.Sprint(megabytes, "MB"), func(b *testing.B) {
			w, count := beginSmall(b), int64(megabytes)*950
			w.server.kill()
			value := bytes.Repeat([]byte("v"), 900)
			w.must(writeDatabase(b.Context(), filepath.Join(w.dir, "member/snap/db"), func(yield func(pages.Row) bool) {
				for n := int64(2); n < count+2; n++ {
					entry, err := proto.Marshal(&mvccpb.KeyValue{Key: fmt.Append(nil, "/old/", n), Value: value, CreateRevision: n, ModRevision: n, Version: 1})
					must(b, err)
					if !yield(pages.Row{Name: dbrows.AppendRowName(nil, n, 0), Entry: entry}) {
						return
					}
				}
			}, nil))
			w.restart()
			w.putMany(5*megabytes, strings.Repeat("w", 10_000))
			_, q := w.stop()
			zero(b, q.Database, 0, 2*pageSize)
			ctx, stop := context.WithCancel(b.Context())
			defer stop()
			peak := make(chan float64, 1)
			go func() { peak <- watchChildren(ctx) }()
			for b.Loop() {
				var r Report
				must(b, onhost.Here(ctx, Verb, q, &r))
				if !r.Complete || r.Keys != count+int64(5*megabytes) {
					b.Fatalf("got %s: %v", r.Verdict(), r.Problems)
				}
			}
			stop()
			b.ReportMetric(<-peak, "MB-unmapped")
		})
	}
}

// watchChildren returns the most memory, in MB, that a child of this process has had without its mapped files.
func watchChildren(ctx context.Context) (peak float64) {
	for engine.Sleep(ctx, 100*time.Millisecond) {
		files, _ := filepath.Glob("/proc/[0-9]*/status")
		for _, file := range files {
			status, _ := os.ReadFile(file) // the process may have ended
			before, after, _ := strings.Cut(string(status), "RssAnon:")
			var kib float64
			_, err := fmt.Sscan(after, &kib)
			if err == nil && strings.Contains(before, fmt.Sprintf("PPid:\t%d\n", os.Getpid())) {
				peak = max(peak, kib*1024/1e6)
			}
		}
	}
	return peak
}
