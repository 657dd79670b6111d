package main

import (
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// runRecord is a run in the output of --json.
type runRecord struct {
	Run       string        `json:"run"`
	State     runs.RunState `json:"state"`
	Playbook  string        `json:"playbook"`
	Version   string        `json:"version,omitempty"`
	Cluster   string        `json:"cluster"`
	Fleet     string        `json:"fleet,omitempty"`
	User      string        `json:"user"`
	Started   time.Time     `json:"started"`
	Ended     time.Time     `json:"ended"`
	Phase     string        `json:"phase,omitempty"`
	Folder    string        `json:"folder"`
	Open      string        `json:"open_task,omitempty"`
	Failed    string        `json:"failed_task,omitempty"`
	Why       string        `json:"failure,omitempty"`
	Overrides []string      `json:"overrides,omitempty"`
	// Hosts are the machines that the run connected to.
	Hosts []runs.Contact `json:"hosts,omitempty"`
	// Plan is the hash of the plan, and Approvals who has approved it.
	Plan      string          `json:"plan_hash,omitempty"`
	Approvals []runs.Approval `json:"approvals,omitempty"`
}

func newRunRecord(r *runs.Record) runRecord {
	rec := runRecord{
		Run: r.Identity.ID, State: r.State, Playbook: r.Playbook.Name, Version: r.Playbook.Version, Cluster: r.Cluster,
		User: r.Identity.User, Started: r.Started, Ended: r.Ended, Phase: r.Phase, Folder: r.Dir, Overrides: r.Overrides, Hosts: r.Contacts,
		Fleet: r.Fleet, Plan: r.PlanHash, Approvals: r.Approvals,
	}
	if r.Open != nil {
		rec.Open = r.Open.Address
	}
	if r.Failure != nil {
		rec.Failed, rec.Why = r.Failure.Address, r.Failure.Message
	}
	return rec
}

func (a *app) runsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "runs",
		Short: "list the runs, newest first",
		Args:  takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			dir, err := a.stateDir()
			if err != nil {
				return err
			}
			records, err := runs.Runs(dir)
			if err != nil {
				return err
			}
			a.printRuns(records)
			return nil
		},
	}
}

func (a *app) printRuns(records []*runs.Record) {
	if a.json {
		for _, r := range records {
			a.printRecord(render.Record{Message: r.Identity.ID + ": " + string(r.State), Type: "run", Run: r.Identity.ID, Data: newRunRecord(r)})
		}
		return
	}
	if len(records) == 0 {
		a.screen.Tell("There are no runs yet.\n")
		return
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "RUN\tSTATE\tPLAYBOOK\tCLUSTER\tSTARTED\tTOOK")
	for _, r := range records {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", r.Identity.ID, r.State, r.Playbook.Name, r.Cluster,
			r.Started.UTC().Format("2006-01-02 15:04:05Z"), render.Span(r.Ended.Sub(r.Started)))
	}
	// A strings.Builder never fails.
	_ = w.Flush()
	a.screen.Print(b.String())
}

// openRun returns the run that args name, or the last one, and the state folder.
func (a *app) openRun(args []string) (*runs.Record, string, error) {
	dir, err := a.stateDir()
	if err != nil {
		return nil, "", err
	}
	id := ""
	if len(args) > 0 {
		id = args[0]
	}
	r, err := runs.OpenRun(dir, id)
	return r, dir, err
}

// mostDescribed is how many runs a shell's completion describes. Of thousands, nobody reads that.
const mostDescribed = 100

// completeRuns completes the IDs of runs.
func (a *app) completeRuns(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	dir, err := a.stateDir()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	records, err := runs.RunsNamed(dir, typed, mostDescribed)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var ids []string
	for _, r := range records {
		text := r.Identity.ID
		if r.State != "" {
			text += fmt.Sprintf("\t%s, %s", r.Playbook.Name, r.State)
		}
		ids = append(ids, text)
	}
	return ids, cobra.ShellCompDirectiveNoFileComp
}
