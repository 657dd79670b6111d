package clustercmd

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/page"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// manyFlags are those by which check and backups observe many clusters.
type manyFlags struct {
	patterns []string
	html     string
	parallel int
}

func (f *manyFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.patterns, "select", nil, "`PATTERNS` of clusters or labels, such as 'pg-*,!env=test' (default: all)")
	// sshd drops logins if more than 10 are under way, and clusters may share a jump host or a place for backups.
	cmd.Flags().IntVar(&f.parallel, "parallel", 10, "`NUMBER` of clusters that are read at once")
	console.AddPageFlag(cmd, &f.html)
}

// wantsTable reports whether the table is wanted also for one cluster.
func (f manyFlags) wantsTable() bool { return f.patterns != nil || f.html != "" }

// manyClusters is the chosen clusters of an inventory.
type manyClusters struct {
	manyFlags
	ui        *console.Console
	inventory *site.WholeInventory
	names     []string
	scrub     *runs.Scrubber // of all clusters
}

// choose returns the clusters of the inventory that the flags mean. only is the value of --cluster.
func (f manyFlags) choose(ui *console.Console, whole *site.WholeInventory, only string) (_ *manyClusters, err error) {
	switch {
	case f.parallel < 1:
		return nil, exit.Usagef("", "--parallel must be at least 1.")
	case only != "" && f.patterns != nil:
		return nil, exit.Usagef("", "--select needs the whole inventory, so it cannot be used with --cluster or the file of a cluster.")
	case only != "":
		f.patterns = []string{only}
	}
	if !ui.Nagios {
		ui.Findings(whole.Warnings, map[string][]byte{whole.Main.Path: whole.Main.Text})
	}
	ui.Site.RememberPassphrases()
	m := &manyClusters{manyFlags: f, ui: ui, inventory: whole, scrub: ui.Site.NewScrubber()}
	m.names, err = whole.Select(f.patterns, ui)
	return m, err
}

// readEach calls read for each cluster, several at once. It returns why a cluster could not be read, in
// the order of the names.
func (m *manyClusters) readEach(ctx context.Context, read func(i int, inv *inventory.Inventory, c engine.Cluster) error) []error {
	failed := make([]error, len(m.names))
	var reading sync.WaitGroup
	room := make(chan struct{}, m.parallel)
	for i, name := range m.names {
		if room <- struct{}{}; ctx.Err() != nil {
			break
		}
		reading.Go(func() {
			defer func() { <-room }()
			inv, c, err := m.inventory.OpenCluster(name, map[string][]byte{})
			if err == nil {
				err = read(i, inv, c)
			}
			failed[i] = err
		})
	}
	reading.Wait()
	return failed
}

// selectCluster returns the flags by which a further command concerns one of the clusters.
func (m *manyClusters) selectCluster(name string) advice.Selection {
	s := m.ui.Selection()
	if slices.Contains(s, "--cluster") {
		return s
	}
	return slices.Concat(s, advice.Select("", name))
}

// adviseFor returns a command for one of the clusters; "" for a name that is only a pattern of --select.
func (m *manyClusters) adviseFor(name, command string) string {
	if !m.inventory.Has(name) {
		return ""
	}
	return m.selectCluster(name).Command(command)
}

// writePage writes the page, if one is wanted.
func (m *manyClusters) writePage(o render.Overview) error {
	if m.html == "" {
		return nil
	}
	for _, row := range o.Rows {
		for i, problem := range row.Problems {
			row.Problems[i] = m.scrub.String(problem)
		}
	}
	content := page.Overview{Overview: o, Made: time.Now(), Version: site.Version()}
	if err := site.SaveFile(m.html, func(w io.Writer) error { return page.WriteOverview(w, content) }); err != nil {
		return err
	}
	if !m.ui.Nagios {
		m.ui.Notice("page", "", "The page is in "+m.html+".")
	}
	return nil
}
