package ssh

import (
	"bytes"
	"context"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
)

var _ conn.Glancer = (*Host)(nil)

// Glance implements conn.Glancer: one script reads everything, in one round trip.
func (h *Host) Glance(ctx context.Context, all []*conn.Glance) {
	mark := newMark()
	var contents, folders, stats []*conn.Glance
	var dirs, paths []string
	var script strings.Builder
	script.WriteString("glances=1\n")
	for _, g := range all {
		if err := files.CheckPath(g.Path); err != nil {
			g.Err = h.wrapError(readOp(g), g.Path, err)
			continue
		}
		switch g.What {
		case conn.ReadDir:
			dirs, folders = append(dirs, g.Path), append(folders, g)
		case conn.ReadFile:
			script.WriteString("glance " + mark + " " + quote("content", g.Path, strconv.Itoa(conn.MaxFile)) + "\n")
			contents = append(contents, g)
		default:
			dir, name := splitPath(g.Path)
			paths, stats = append(paths, dir, name), append(stats, g)
		}
	}
	asked := slices.Concat(contents, folders, stats)
	if len(asked) == 0 {
		return
	}
	words := slices.Concat([]string{mark, strconv.Itoa(len(folders)), strconv.Itoa(len(stats))}, dirs, paths)
	a, err := h.runReadOnly(ctx, script.String()+"looks "+quote(words...)+"\nmounts\n", maxListing)
	if err == nil && a.truncated {
		// The limit is for all of them together. Each one alone may be within its own.
		for _, g := range asked {
			g.Take(ctx, h)
		}
		return
	}
	outs, errs := splitAnswers(a.stdout, mark), splitAnswers(a.stderr, mark)
	if err == nil && (len(outs) != len(asked)+2 || len(errs) != len(outs)) {
		err = errors.New("the host's answer is incomplete")
	}
	if err != nil {
		for _, g := range asked {
			g.Err = h.wrapError(readOp(g), g.Path, err)
		}
		return
	}
	mounted := outs[len(asked)+1].data
	found, err := parseInfos(slices.Concat(outs[len(asked)].data, mounted))
	for i, g := range asked {
		switch stderr := errs[i].data; g.What {
		case conn.ReadDir:
			h.setListing(g, outs[i], stderr, mounted, found, err)
		case conn.ReadFile:
			h.setFile(g, outs[i], stderr)
		default:
			h.setStat(ctx, g, outs[i], stderr, found, err)
		}
	}
}

// setStat sets the result of a Stat: the one of found with the path that the host
// answered.
func (h *Host) setStat(ctx context.Context, g *conn.Glance, out readAnswer, stderr []byte, found []conn.Info, err error) {
	switch failure := out.failure(stderr); {
	case failure != nil:
		err = failure
	case err == nil:
		i := slices.IndexFunc(found, func(i conn.Info) bool { return i.Path == string(out.data) })
		if i < 0 {
			g.Take(ctx, h)
			return
		}
		g.Info = found[i]
		g.Info.Path = g.Path
	}
	g.Err = h.wrapError(readOp(g), g.Path, err)
}

// readAnswer is the output and the exit status of one read.
type readAnswer struct {
	data   []byte
	status string // empty for the output after the last read
}

// failure returns the error of a read that failed with this stderr, or nil.
func (a readAnswer) failure(stderr []byte) error {
	status, err := strconv.Atoi(a.status)
	if err == nil && status != 0 {
		err = scriptError(status, string(stderr))
	}
	return err
}

// splitAnswers splits out at the lines that have the mark and a status. The last element
// is the output after the last such line.
func splitAnswers(out []byte, mark string) []readAnswer {
	var answers []readAnswer
	for {
		data, rest, more := bytes.Cut(out, []byte("\n"+mark+" "))
		if !more {
			return append(answers, readAnswer{data: out})
		}
		status, after, _ := bytes.Cut(rest, []byte("\n"))
		answers = append(answers, readAnswer{data, string(status)})
		out = after
	}
}

// setFile sets the result of a ReadFile.
func (h *Host) setFile(g *conn.Glance, out readAnswer, stderr []byte) {
	err := out.failure(stderr)
	switch {
	case err != nil:
	case len(out.data) > conn.MaxFile:
		err = conn.ErrTooBig
	default:
		g.Data = out.data
	}
	g.Err = h.wrapError(readOp(g), g.Path, err)
}

// setListing sets the result of a ReadDir. The files of a small folder are in found, and
// the answer is its path. The answer for a large folder describes its files itself.
func (h *Host) setListing(g *conn.Glance, out readAnswer, stderr, mounted []byte, found []conn.Info, err error) {
	switch failure := out.failure(stderr); {
	case failure != nil:
		err = failure
	case bytes.IndexByte(out.data, 0) >= 0:
		found, err = parseInfos(slices.Concat(out.data, mounted))
		g.Infos = sortListing(g.Path, found)
	case err == nil:
		g.Infos = sortListing(g.Path, infosIn(string(out.data), found))
	}
	g.Err = h.wrapError(readOp(g), g.Path, err)
}

// infosIn returns those of found that are in the folder dir, each once and with its name
// as the path.
func infosIn(dir string, found []conn.Info) []conn.Info {
	var infos []conn.Info
	for _, i := range found {
		name := path.Base(i.Path)
		if i.Path == "/" || path.Dir(i.Path) != dir || slices.ContainsFunc(infos, func(i conn.Info) bool { return i.Path == name }) {
			continue
		}
		i.Path = name
		infos = append(infos, i)
	}
	return infos
}

// readOp returns the name that errors have for the method that g stands for.
func readOp(g *conn.Glance) string {
	return map[conn.GlanceKind]string{conn.Stat: "stat", conn.ReadDir: "readdir", conn.ReadFile: "read"}[g.What]
}

// sortListing completes the paths of infos, which are names in the directory p, and sorts
// them by name.
func sortListing(p string, infos []conn.Info) []conn.Info {
	for i := range infos {
		infos[i].Path = path.Join(p, infos[i].Path)
	}
	slices.SortFunc(infos, func(a, b conn.Info) int { return strings.Compare(a.Path, b.Path) })
	return infos
}
