package cluster

import (
	"io"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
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
	etcdclient.Survey(ctx, l, nil)
	// The server also counts reads of other tests, whose stopped member may have had its port.
	fewest := math.MaxInt
	for i := 0; i < 3 || fewest > 1 && i < 200; i++ {
		before := countReads()
		if c := etcdclient.Survey(ctx, l, nil); healthy(c) != 1 {
			t.Fatalf("got %+v, want a healthy member", c)
		}
		fewest = min(fewest, countReads()-before)
	}
	if fewest != 1 {
		t.Errorf("got %d reads in a survey", fewest)
	}
}
