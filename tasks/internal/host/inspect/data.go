package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// Data is where the member has its data, and whether its next start would find that. Each text has both values
// and their places, and is "" if no such difference is seen.
type Data struct {
	DataDir  string // "" if it is not known
	NoData   bool   // DataDir is shown to have no data of a member
	Conflict string // the inventory has another data directory
	// Ephemeral says why a stop would delete the database or the WAL, as in a container without a volume.
	Ephemeral string

	Lost      string // a file that etcd has open was deleted, moved or covered by a mount
	Abandoned string // it is in its place, but the next start would use another
	Denied    string // the next start could not open it
	Displaced bool   // a file of Lost still exists, or another one is in its place

	next string // the data directory of the next start; "" if it is not known
}

// FindDataDir sets DataDir, Conflict and Ephemeral. The first that is known counts: the directory of the process, of the
// next start, of the inventory. One that is only a guess is known if it has data, and only then is the host asked.
func (h *Host) FindDataDir(ctx context.Context) {
	if h.Process != nil {
		h.Ephemeral = etcdunit.WhyEphemeral(ctx, h.reader, h.Loaded, *h.Process)
	}
	c := h.cluster
	hasData := func(dir string) bool {
		_, err := h.reader.Stat(ctx, path.Join(dir, "member"))
		return err == nil
	}
	if next, _ := h.BootSettings().DataDir(); next.Value != "" && (!h.BootSettings().GuessesDataDir() || hasData(next.Value)) {
		h.next, h.Conflict = next.Value, h.BootSettings().DataDirConflict(c)
	} else if !c.DataDirAssumed && h.Process != nil && !h.Process.Contained {
		h.Conflict = h.Now.DataDirConflict(c)
	}
	now, _ := h.Now.DataDir()
	h.DataDir = cmp.Or(now.Value, h.next)
	if h.Process != nil && h.Process.Contained && !h.Unowned {
		h.DataDir = cmp.Or(h.next, now.Value) // the mounts of a container show the directory without its symbolic links
	}
	if h.DataDir != "" || c.DataDir == "" {
		return
	}
	ofOtherHost := c.ReadFrom["data_dir"] != "" && c.ReadFrom["data_dir"] != h.reader.Name() && h.Manager.Name == ""
	isGuess := c.DataDirAssumed || ofOtherHost
	if !isGuess || hasData(c.DataDir) {
		h.DataDir = c.DataDir
	}
}

// openFile is a file of the process, with reads of where it is, where the process was told to have it, and where
// the next start would look for it. A read has no Path if that place is not known.
type openFile struct {
	proc.File
	what           string
	own, now, next conn.Glance
}

// ReadData sets the rest of Data, after FindDataDir, in one round trip. etcd replaces its files at times, and a unit
// its process, so a difference counts only if a second reading has it too.
func (h *Host) ReadData(ctx context.Context) {
	h.compareFiles(ctx)
	if h.Lost == "" && h.Abandoned == "" && (!h.Unowned || h.NoUnit) {
		return
	}
	ctx = conn.Afresh(ctx)
	again, err := Read(ctx, h.reader, h.cluster)
	if err == nil {
		again.Next, again.AfterReload = h.Next, h.AfterReload
		again.DataDir, again.next = h.DataDir, h.next
		again.compareFiles(ctx)
	}
	h.Lost, h.Displaced, h.Abandoned, h.Unowned = again.Lost, again.Displaced, again.Abandoned, h.Unowned && again.Unowned
}

func (h *Host) compareFiles(ctx context.Context) {
	member := conn.Glance{What: conn.Stat, Path: path.Join(h.DataDir, "member")}
	files, reads := h.listOpenFiles(), []*conn.Glance{&member}
	for _, f := range files {
		reads = append(reads, &f.own, &f.now, &f.next)
	}
	if reads = slices.DeleteFunc(reads, func(g *conn.Glance) bool { return !path.IsAbs(g.Path) }); len(reads) > 0 {
		conn.LookAt(ctx, h.reader, reads...)
	}
	h.NoData = errors.Is(member.Err, fs.ErrNotExist)
	for _, f := range files {
		h.compareFile(ctx, f)
	}
	if h.NoData && len(files) > 0 && h.Lost == "" { // so etcd has it elsewhere
		h.DataDir, h.NoData = "", false
	}
}

// listOpenFiles returns the database, and the newest file of the log, or an older one that is gone.
func (h *Host) listOpenFiles() (all []*openFile) {
	p := h.Process
	if p == nil {
		return nil
	}
	next := h.next
	if h.Unowned {
		next = ""
	}
	now, _ := h.Now.DataDir()
	add := func(what string, f proc.File, place func(s etcdunit.Start, dir string) string) {
		stat := func(file string) conn.Glance { return conn.Glance{What: conn.Stat, Path: file} }
		o := &openFile{File: f, what: what, own: stat(p.HostPath(f.Path))}
		if now.Value != "" {
			o.now = stat(place(h.Now, now.Value))
		}
		if next != "" {
			o.next = stat(place(h.BootSettings(), next))
		}
		all = append(all, o)
	}
	if p.Database.Inode != 0 {
		add("database", p.Database, func(_ etcdunit.Start, dir string) string { return rawformat.DefaultDirs(dir).Database() })
	}
	for i, f := range p.Logs {
		if f.Inode != 0 && (f.Hidden || i == len(p.Logs)-1) {
			add("WAL", f, func(s etcdunit.Start, dir string) string {
				dirs := FindDirs(s, dir)
				if !s.ShowsAll() && !dirs.HasSeparateWAL() {
					return ""
				}
				return path.Join(dirs.WAL, path.Base(f.Path))
			})
			break
		}
	}
	return all
}

// isAt reports whether a read has found this very file. A cloned disk has the same inode numbers on another device.
// The file at its own path shows which device is the right one, or after a change of the mounts which is a wrong one.
func (f *openFile) isAt(g conn.Glance) bool {
	hasInode := func(g conn.Glance) bool { return g.Err == nil && g.Info.Inode == f.Inode }
	switch {
	case !hasInode(g):
		return false
	case !hasInode(f.own):
		return true
	case f.Hidden:
		return g.Info.Device != f.own.Info.Device
	}
	return g.Info.Device == f.own.Info.Device
}

func (h *Host) compareFile(ctx context.Context, f *openFile) {
	isOther := func(g conn.Glance) bool {
		if g.Err != nil {
			return errors.Is(g.Err, fs.ErrNotExist) || errors.Is(g.Err, syscall.ENOTDIR) // move-data leaves a file named member
		}
		return g.Info.Inode != 0 && !f.isAt(g) && !g.Info.IsLink()
	}
	its := fmt.Sprintf("the %s that %s has open", f.what, h.Process)
	switch {
	case f.Deleted && isOther(f.own) && f.own.Err == nil:
		h.Displaced, h.Lost = true, cmp.Or(h.Lost, fmt.Sprintf("%s was replaced by another file, %s", its, f.own.Path))
	case f.Deleted:
		h.Lost = cmp.Or(h.Lost, fmt.Sprintf("%s was deleted from %s", its, cmp.Or(f.own.Path, f.Path)))
	case f.isAt(f.next):
		h.Denied = cmp.Or(h.Denied, h.whyDenied(ctx, f.next.Info))
	case f.Hidden:
		h.Displaced, h.Lost = true, cmp.Or(h.Lost, fmt.Sprintf("%s is not at %s any more, since the mounts have changed", its, cmp.Or(f.now.Path, f.Path)))
	case !f.isAt(f.own): // the process sees other mounts than the host, so no path of the host proves anything
	case isOther(f.now):
		h.Displaced, h.Lost = true, cmp.Or(h.Lost, fmt.Sprintf("%s was moved from %s to %s", its, f.now.Path, f.own.Path))
	case isOther(f.next) && h.BootSettings().LostEnvFile() != "":
		h.Abandoned = cmp.Or(h.Abandoned, fmt.Sprintf("the unit's environment file %s does not exist, so the next start would not find %s", h.BootSettings().LostEnvFile(), f.own.Path))
	case isOther(f.next):
		set, _ := h.BootSettings().Setting("wal-dir")
		if f.what != "WAL" || set.Value == "" {
			set, _ = h.BootSettings().DataDir()
		}
		h.Abandoned = cmp.Or(h.Abandoned, fmt.Sprintf("%s is %s, but the next start would look for %s (%s)", its, f.own.Path, f.next.Path, cmp.Or(set.At, "etcd's default")))
	}
}

// whyDenied says why the user of the next start could not write a file.
func (h *Host) whyDenied(ctx context.Context, file conn.Info) string {
	user, _ := h.BootSettings().PlainUser()
	if user == "" || h.Process.Unit == "" || file.Mode&0o066 != 0 { // a sandbox has only one user
		return ""
	}
	if file.Mode&0o600 == 0o600 && etcdunit.IsSameUser(ctx, h.reader, user, file.Owner) {
		return ""
	}
	return fmt.Sprintf("%s belongs to %s with the mode %04o, but etcd would run as %s (%s)", file.Path, file.Owner, file.Mode.Perm(), user, cmp.Or(h.BootSettings().UserSetting(), "ETCD_USER"))
}
