package rehearsecmd

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/bugreport"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// exportRun writes a bug report about the run, and shows what is in it.
func exportRun(ui *console.Console, r *recording, f reproduction) error {
	pb, err := ui.Site.LoadRecorded(r.Record)
	if err != nil {
		return err
	}
	c := &bugreport.Content{
		Run: r.Identity.ID, Etcdplay: site.Version(), Summary: reportSummary(r), Journal: r.journal,
		Files: map[string][]byte{}, Public: map[string]bool{}, Secrets: &runs.Scrubber{},
	}
	if c.Plan, err = r.PlanFile(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return engine.Tag(err, runs.ErrState)
	}
	for _, path := range recordedPaths(pb, r.Record) {
		src, err := r.Source(path)
		if err != nil {
			return engine.Tag(err, runs.ErrState)
		}
		c.Files[path], c.Public[path] = src, isShipped(path, src)
	}
	addSecrets(c.Secrets, pb)
	if !f.keepNames {
		c.Names = bugreport.NewNames()
	}
	if err := r.addNames(c); err != nil {
		return err
	}
	var out bytes.Buffer
	entries, err := c.Write(&out)
	if err != nil {
		return err
	}
	if err := site.ReplaceFile(f.export, out.Bytes()); err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	printBugReport(ui, f, c, entries, out.Len())
	return nil
}

// isShipped reports whether a file is one that comes with this program, unchanged.
func isShipped(path string, src []byte) bool {
	for _, folder := range []string{site.ShippedDir, hcl.Shipped + "/"} {
		if name, ok := strings.CutPrefix(filepath.ToSlash(path), folder); ok {
			own, err := fs.ReadFile(playbooks.FS, name)
			return err == nil && bytes.Equal(own, src)
		}
	}
	return false
}

// addSecrets adds the defaults of sensitive variables, which stand in the playbook.
func addSecrets(s *runs.Scrubber, pb *hcl.Playbook) {
	for _, v := range pb.Playbook.Variables {
		if v.Sensitive && v.Default != cty.NilVal {
			s.AddValue(v.Default.Mark(engine.Sensitive))
		}
	}
}

// addNames adds what the inventory and the run call by a name, and the secrets that the inventory leads to.
func (r *recording) addNames(c *bugreport.Content) error {
	files := map[string][]byte{}
	inv, _, err := site.ReaderOf(c.Files).LoadInventory(r.Invocation.Inventory, r.Cluster, files)
	if err != nil {
		return err
	}
	for _, n := range inv.Notices {
		if n.URL != "" { // newer versions leave it out of the copy
			operation.RemoveURL(c.Files, slices.Collect(maps.Keys(files)), n.URL)
			c.Secrets.Add(n.URL)
		}
	}
	for _, cluster := range inv.Clusters {
		if r.foreign { // its files are those of another machine
			continue
		}
		if password, err := etcd.Password(cluster.Auth); err == nil { // else it cannot be anywhere either
			c.Secrets.Add(password)
		}
	}
	n := c.Names
	if n == nil {
		return nil
	}
	for _, cluster := range inv.Clusters {
		for _, h := range inv.Hosts(cluster) {
			n.Add(bugreport.Host, h.Name)
			n.Add(bugreport.Host, h.Address)
			n.Add(bugreport.Host, h.Member.Name)
			n.Add(bugreport.User, h.Connection.User)
			for jump := range strings.SplitSeq(h.Connection.ProxyJump, ",") {
				user, host, ok := strings.Cut(jump, "@")
				if !ok {
					user, host = "", jump
				}
				n.Add(bugreport.User, user)
				n.Add(bugreport.Host, strings.TrimRight(strings.TrimRight(host, "0123456789"), ":"))
			}
			for _, label := range h.Labels {
				n.Add(bugreport.Label, label)
			}
		}
		n.Add(bugreport.Cluster, cluster.Name)
		n.Add(bugreport.Cluster, cluster.Token)
		n.Add(bugreport.User, cluster.User)
		n.Add(bugreport.User, cluster.Group)
		n.Add(bugreport.User, cluster.Auth.Username)
		n.Add(bugreport.Host, cluster.TLS.ServerName)
		for _, b := range cluster.Backups {
			n.Add(bugreport.Label, b.Name)
		}
	}
	for _, g := range inv.Groups {
		n.Add(bugreport.Label, g.Name)
	}
	for _, notice := range inv.Notices {
		n.Add(bugreport.Label, notice.Name)
	}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		n.ScanInventory(string(c.Files[path]))
	}
	n.Add(bugreport.User, r.Identity.User)
	if machine, err := os.Hostname(); err == nil && !r.foreign { // messages about locks name it
		n.Add(bugreport.Host, machine)
	}
	n.AddPath(r.Invocation.Dir + "/")
	for _, file := range r.Invocation.VarsFiles {
		n.AddPath(file)
	}
	return nil
}

// reportSummary returns what has happened, for the person who reads the report.
func reportSummary(r *recording) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s\n\n", r.title(), r.stop)
	fmt.Fprintf(&b, "Run by etcdplay %s. To get to the same step in a sandbox:\n\n  etcdplay reproduce FILE\n\n", r.Invocation.Tool)
	b.WriteString(report.Text(r.Record))
	return b.String()
}

func printBugReport(ui *console.Console, f reproduction, c *bugreport.Content, entries []bugreport.Entry, length int) {
	var b strings.Builder
	fmt.Fprintf(&b, "%s (%s) has\n\n", f.export, size.Format(int64(length)))
	for _, e := range entries {
		fmt.Fprintf(&b, "  %s\t%s\t%s\n", e.Name, size.Format(int64(e.Size)), e.What)
	}
	if c.Names == nil {
		b.WriteString("\nIt names hosts, users and addresses as they are (--keep-names).\n")
	} else {
		fmt.Fprintf(&b, "\n%s\n", c.Names.Describe())
	}
	fmt.Fprintf(&b, "Read it before you send it:\n\n  tar -xzOf %s | less\n\nAnother person gets to the same step with\n\n  %s\n", f.export, advice.Command("reproduce", filepath.Base(f.export)))
	ui.Result(report.Table(b.String()), render.Record{Message: "bug report " + f.export, Type: "bug_report", Run: c.Run, Data: map[string]any{"file": f.export, "size": length, "files": entries}})
}
