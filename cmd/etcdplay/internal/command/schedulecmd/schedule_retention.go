package schedulecmd

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// This file keeps an older checkout of the inventory from deleting backups that the installed timer keeps.

// retentionCut is a backup destination in which the new timer may keep less than the installed one.
type retentionCut struct {
	place             engine.BackupPlace
	former            *engine.BackupPlace // nil if the installed timer's copy of the inventory cannot be read
	backups, segments int                 // that the next backup deletes only because of this change
}

// findRetentionCuts compares the destinations of l's cluster with those of installed, which is the cluster in the
// installed timer's copy of the inventory. If installed is nil, that timer may keep everything.
func findRetentionCuts(ctx context.Context, l engine.Look, t schedule.Target, installed *engine.Cluster) (cuts []retentionCut, err error) {
	for _, p := range l.Cluster.Backups {
		if t.Places != nil && !slices.Contains(t.Places, p.Name) {
			continue
		}
		cut := retentionCut{place: p}
		var former engine.BackupPlace
		if installed != nil {
			cut.former = findFormerPlace(p, installed.Backups, t.Host)
			if cut.former == nil {
				continue
			}
			former = *cut.former
		}
		if !backup.KeepsLess(p, former) {
			continue
		}
		cut.backups, cut.segments, err = backup.CountExtraDeletions(ctx, l, p, former)
		if err != nil {
			return nil, fmt.Errorf("nothing was scheduled, because the backups that the new retention would delete cannot be counted: %w", err)
		}
		cuts = append(cuts, cut)
	}
	return cuts, nil
}

// findFormerPlace returns the block of the installed timer that has the backups of p; nil if there is none. A block or a
// host may have been renamed, and a directory may have two paths, so a partial match counts if there is no exact one.
func findFormerPlace(p engine.BackupPlace, installed []engine.BackupPlace, timerHost string) *engine.BackupPlace {
	if p.Host == timerHost {
		p.Host = "" // as in the copy
	}
	server, dir := locatePlace(p)
	var partial *engine.BackupPlace
	for _, former := range installed {
		formerServer, formerDir := locatePlace(former)
		switch {
		case formerServer == server && formerDir == dir:
			return &former
		case former.Name == p.Name, partial == nil && formerDir == dir:
			partial = &former
		}
	}
	return partial
}

func locatePlace(p engine.BackupPlace) (server, dir string) {
	if p.S3 != nil {
		return p.S3.Endpoint, path.Join(p.S3.Bucket, p.S3.Prefix)
	}
	return p.Host, path.Clean(p.Directory)
}

// announceCuts warns of each cut, and adds the values with which the playbook schedule asks about them.
func announceCuts(ui *console.Console, cuts []retentionCut, vars map[string]cty.Value) {
	if len(cuts) == 0 {
		return
	}
	ui.Findings(lists.Map(cuts, retentionCut.warn), nil)
	summary, typed := summarizeCuts(cuts)
	vars["retention_change"] = cty.StringVal(summary)
	vars["retention_confirmation"] = cty.StringVal(typed)
}

// summarizeCuts returns a part of the plan's headline, and the text that the operator has to type; "" if nothing is deleted yet.
func summarizeCuts(cuts []retentionCut) (summary, typed string) {
	var total retentionCut
	var names []string
	keeps := "keeps"
	for _, cut := range cuts {
		total.backups += cut.backups
		total.segments += cut.segments
		names = append(names, cut.place.Name)
		if cut.former == nil {
			keeps = "may keep"
		}
	}
	where := strings.Join(names, ", ")
	switch {
	case total.backups > 0:
		typed = "delete " + prose.Count(total.backups, "backup")
	case total.segments > 0: // their number changes every few seconds
		typed = "delete recorded changes"
	default:
		return fmt.Sprintf("change the retention in %s, so that later runs can delete backups that the installed timer %s", where, keeps), ""
	}
	return fmt.Sprintf("permanently delete %s in %s that the installed timer %s", total.count(), where, keeps), typed
}

func (c retentionCut) count() string {
	if c.segments == 0 {
		return prose.Count(c.backups, "backup")
	}
	segments := prose.Count(c.segments, "segment") + " of the continuous backup"
	if c.backups == 0 {
		return segments
	}
	return prose.Count(c.backups, "backup") + " and " + segments
}

func (c retentionCut) warn() engine.Diagnostic {
	former := "The installed timer's retention is not known, because its copy of the inventory cannot be read."
	if c.former != nil {
		former = "The installed timer has " + describeRetention(*c.former) + "."
	}
	effect := "The change deletes nothing now, but can delete backups later."
	if c.backups+c.segments > 0 {
		effect = "The change deletes " + c.count() + "."
	}
	return engine.Diagnostic{
		Severity: engine.Warning,
		Summary:  "The retention of backup destination " + c.place.Name + " changes",
		Detail: fmt.Sprintf("%s Your inventory has %s. %s If a colleague has changed the retention, update your inventory first.",
			former, describeRetention(c.place), effect),
	}
}

func describeRetention(p engine.BackupPlace) string {
	text := fmt.Sprintf("keep = { hourly = %d, daily = %d, weekly = %d, monthly = %d }", p.Keep.Hourly, p.Keep.Daily, p.Keep.Weekly, p.Keep.Monthly)
	if p.RecordingWindow != 0 {
		text += fmt.Sprintf(" and recording_window = %q", p.RecordingWindow)
	}
	return text
}
