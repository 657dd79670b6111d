package fleetcmd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
)

const (
	// recheckTimeout limits the check of one cluster, with all its surveys.
	recheckTimeout = time.Minute
	// A cluster is unwell if recheckSurveys in a row say so. Together their pauses outlast an election.
	recheckSurveys = 3
	recheckPause   = 2 * time.Second
)

// recheckClusters surveys the clusters of the job, and returns what has got worse in some of them.
func (p *fleets) recheckClusters() map[string]string {
	j := p.job
	p.ui.Scrub(j.Scrub.String)
	var mu sync.Mutex
	var all sync.WaitGroup
	unwell, room := map[string]string{}, make(chan struct{}, defaultParallel)
	for name, done := range j.Recheck {
		room <- struct{}{}
		all.Go(func() {
			defer func() { <-room }()
			problem, err := p.recheckCluster(name, done)
			if err != nil {
				problem = "it could not be checked: " + err.Error()
			}
			if problem == "" {
				return
			}
			selection := site.SelectionOf(runs.Invocation{Dir: j.Spec.Dir, Inventory: j.Spec.Inventory, Cluster: name})
			mu.Lock()
			defer mu.Unlock()
			unwell[name] = selection.Complete(shortenNote(j.Scrub.String(problem)) + ". See " + advice.Inline("check"))
			p.ui.Notice("fleet_notice", "", name+": "+unwell[name])
		})
	}
	all.Wait()
	return unwell
}

// recheckCluster returns what is wrong with a cluster whose run has succeeded; "" if nothing is.
func (p *fleets) recheckCluster(name string, done fleet.Done) (problem string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), recheckTimeout)
	defer cancel()
	inv, _, err := site.ReaderOf(done.Files).LoadInventory(p.job.Spec.Inventory, name, map[string][]byte{})
	if err != nil {
		return "", err
	}
	c, err := inv.Choose(name)
	if err != nil {
		return "", err
	}
	pool := p.ui.Site.NewPool(c, inv.Hosts(c), &p.job.Scrub)
	defer pool.Close()
	if inv, c, err = site.CompleteCluster(ctx, pool, inv, c); err != nil {
		return "", err
	}
	look := runs.ReadOnlyLook(&engine.Program{Cluster: c, Hosts: inv.Hosts(c)}, runs.Env{Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept})
	for n := 1; ; n++ {
		problem = judgeSurvey(tasks.Survey(ctx, look, c.Endpoints), done)
		if problem == "" || n == recheckSurveys || !engine.Sleep(ctx, recheckPause) {
			return problem, nil
		}
	}
}

// judgeSurvey returns what is wrong with a cluster, compared with the time of its run; "" if nothing is. A
// member that was down all the time does not count, and neither does one that the run has removed.
func judgeSurvey(c world.Cluster, done fleet.Done) string {
	switch b := c.Budget(); {
	case !c.Known:
		return "it does not answer: " + c.Why
	case done.ClusterID != "" && c.ID != done.ClusterID:
		return fmt.Sprintf("it is another cluster: its ID is %s, and was %s", c.ID, done.ClusterID)
	case b.Healthy < min(done.Serving, b.Voters):
		return fmt.Sprintf("only %d of its %d voters serve", b.Healthy, b.Voters)
	case len(c.Alarms) > 0:
		return "it has the alarm " + c.Alarms[0].Kind
	}
	return ""
}
