package etcd

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// Each survey has one linearizable read of a member: not two, and not that of the survey before.
func TestSurveyReadsOnce(t *testing.T) {
	t.Parallel()
	ctx, l := within(t, time.Minute), boot(t, 1).look()
	l.Kept = &engine.Kept{}
	t.Cleanup(l.Kept.Close)
	countReads := func() int {
		answer, err := http.Get(l.Cluster.Endpoints[0] + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		found := regexp.MustCompile(`grpc_server_started_total\{grpc_method="Range".* (\d+)`).FindSubmatch(text)
		if found == nil {
			t.Fatalf("the metrics do not count reads: %v", err)
		}
		n, _ := strconv.Atoi(string(found[1])) // it has only digits
		return n
	}
	Survey(ctx, l, nil)
	before := countReads()
	for range 3 {
		if c := Survey(ctx, l, nil); healthy(c) != 1 {
			t.Fatalf("got %+v, want a healthy member", c)
		}
	}
	if got := countReads() - before; got != 3 {
		t.Errorf("got %d reads in 3 surveys", got)
	}
}
