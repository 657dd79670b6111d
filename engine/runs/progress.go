package runs

import (
	"sync"
	"time"
)

// progressInterval is the least time between two reports of a task's progress.
const progressInterval = 100 * time.Millisecond

// limitProgress passes on the first report, one after each progressInterval, and the one that all is done.
// A transfer reports thousands of times, and each report is a line of --json.
func limitProgress(report func(done, total int64)) func(done, total int64) {
	var mu sync.Mutex
	var last time.Time
	return func(done, total int64) {
		mu.Lock()
		defer mu.Unlock()
		if done == total || time.Since(last) >= progressInterval {
			last = time.Now()
			report(done, total)
		}
	}
}
