package operation

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/runs"
)

//go:embed upgrade_trial.hcl
var upgradeTrial []byte

// upgradeTrialFile is the name under which upgradeTrial is planned.
const upgradeTrialFile = "etcdplay-upgrade-trial.hcl"

// trialSetting is known to every release, and hardly ever has the value that is tried.
const trialSetting = "max-txn-ops"

// JobPlan is the result of planning one job.
type JobPlan struct {
	Job     string // in words, such as "a rolling restart"
	Why     string // sentences, with the remedy; "" if the plan has no objection
	Unknown bool   // the plan has not ended, so it may not be refused
}

// PlanUpkeep is PlanRepairs for the usual jobs on a healthy cluster whose members run this version of etcd.
func PlanUpkeep(ctx context.Context, s site.Site, t site.Target, pool *hosts.Pool, version string, progress func(runs.Event)) []JobPlan {
	s.View = noView{}
	plan := func(s site.Site, job, playbook string, vars ...string) JobPlan {
		t.Vars = vars
		why, unknown := planInTime(ctx, s, Source{Playbook: playbook, Target: t, Advised: true, skipsHooks: true}, pool, progress)
		return JobPlan{Job: job, Why: why, Unknown: unknown}
	}
	next := nextPatch(version)
	return []JobPlan{
		plan(s, "a rolling restart", "rolling-restart", "allow_downtime=true"),
		plan(s, "a change of settings", "configure", "allow_downtime=true", "set="+trialSetting+"=129").explain(trialSetting),
		plan(withUpgradeTrial(s), "an upgrade", upgradeTrialFile, "running="+version, "next="+next).explain(next),
	}
}

// explain keeps a person from making the change that was only tried, where the remedy names it.
func (p JobPlan) explain(example string) JobPlan {
	if strings.Contains(p.Why, example) {
		p.Why += " (" + example + " is only an example.)"
	}
	return p
}

func withUpgradeTrial(s site.Site) site.Site {
	others := s.Sent
	s.Sent = func(path string) ([]byte, error) {
		switch {
		case path == upgradeTrialFile:
			return upgradeTrial, nil
		case others == nil:
			return site.ReadFile(path)
		}
		return others(path)
	}
	return s
}

// nextPatch returns 3.5.17 for 3.5.16, and a text that is not a version as it is.
func nextPatch(version string) string {
	n := releases.Numbers(version)
	if len(n) < 3 {
		return version
	}
	return fmt.Sprintf("%d.%d.%d", n[0], n[1], n[2]+1)
}
