package program

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// The ways to install a version, as the result how has them.
const (
	binary   = "binary"
	packaged = "package"
	image    = "image"
)

// state is what the host has, and what would be changed there.
type state struct {
	Problem string `json:"problem"` // why the version cannot be installed
	Help    string `json:"help"`
	How     string `json:"how"`
	From    string `json:"from"`    // the version of the program that the unit starts; "" if unknown or none
	Running string `json:"running"` // the version that runs; "" if unknown
	Active  bool   `json:"active"`  // the unit

	Program string   `json:"program"` // the path that the unit starts
	Tools   []string `json:"tools"`   // which of etcdctl and etcdutl are beside it
	Owner   pkg      `json:"owner"`   // the package that the program belongs to

	Image   string `json:"image"`   // of the unit's container; "" if it cannot be fetched in advance
	Present bool   `json:"present"` // the image is on the host

	Missing []string `json:"missing,omitempty"` // the images that etcd_program_send fetches

	Items   []item            `json:"items"`
	Source  string            `json:"source"` // in words
	Details []engine.Detail   `json:"details"`
	Sums    map[string]string `json:"sums"` // see results

	start      etcdunit.Start
	unitFile   string // of a unit that starts a container
	container  etcdunit.Image
	kept       []installed.Kept
	unfinished []string // files with new programs that were not installed
	arch       string   // as in GOARCH
	linux      bool
	sandbox    bool
	links      map[string][]link // of each program, the nearest first
}

// link is a symbolic link in the path of a program.
type link struct{ path, target string }

// needed reports whether anything has to be done for the version.
func (s state) needed(a args) bool {
	if s.How == image {
		return s.Image != "" && !s.Present
	}
	return s.From != a.Version
}

func (s state) refuse(help, text string, args ...any) state {
	s.Problem, s.Help = fmt.Sprintf(text, args...), help
	return s
}

// tools are the programs of a release beside etcd.
var tools = []string{"etcdctl", "etcdutl"}

// observeHost reads which etcd the unit starts, and which one runs. version is the wanted one, or
// "" to find out what the run has replaced, which a plan that has changed the host cannot see. With
// filesOnly, no program is run, so that From and Running are empty.
func observeHost(ctx context.Context, l engine.Look, unit *string, version string, filesOnly bool) (s state, err error) {
	name := plans.ValueOr(unit, l.Cluster.Unit)
	u, start, err := installed.ReadStart(ctx, l.Host, name)
	if err != nil {
		return s, err
	}
	if len(start.Argv) == 0 || etcdunit.TraitsOf(name).IsManaged && version != "" {
		m, err := etcdunit.FindManager(ctx, l.Host)
		if m.Name != "" {
			return s.refuse("upgrade "+m.Name+", which brings its own etcd", "%s runs etcd on %s (%s), and only it may change the version", m.Name, l.Host.Name(), m.At), err
		}
		return s.refuse("install a unit for etcd there first", "%s does not exist on %s, or starts nothing", name, l.Host.Name()), err
	}
	img, inContainer := start.Image()
	if inContainer {
		s.How, s.unitFile, s.container = image, u.FragmentPath, img // also if a plan cannot know the rest
	}
	// A plan cannot see the tag that it has changed before.
	said, err := installed.AskAboutProgram(ctx, l.Host, u, start, version != "" && !inContainer, filesOnly)
	if err != nil {
		return s, err
	}
	s.start, s.Active = start, u.ActiveState == "active"
	s.How, s.Program, s.From, s.Running, s.Tools = binary, said.Get("program"), said.Get("version"), said.Get("running"), said["tool"]
	system, arch, _ := strings.Cut(said.Get("system"), " ")
	s.linux, s.arch, s.sandbox = system == "Linux", architectures[arch], said.Get("sandbox") != ""
	if inContainer {
		return s.observeImage(ctx, l, img, version, cmp.Or(etcdunit.ImageVersion(said.Get("command")), s.Running))
	}
	s.kept, s.unfinished = installed.ParseKept(said["kept"])
	s.links = map[string][]link{}
	for _, words := range said["link"] {
		if f := strings.SplitN(words, "\t", 3); len(f) == 3 {
			s.links[f[0]] = append(s.links[f[0]], link{f[1], f[2]})
		}
	}
	switch {
	case said.Get("script") != "" && !s.sandbox:
		return s.refuse("manually install the binary that the script starts",
			"%s on %s is a script, which does not show the etcd that it starts", s.Program, l.Host.Name()), nil
	case said.Get("exists") != "" && s.From == "" && !filesOnly:
		return s.refuse("find out with `"+s.Program+" --version` what it is", "%s on %s does not print its version like etcd does", s.Program, l.Host.Name()), nil
	case !path.IsAbs(s.Program):
		return s.refuse("correct the unit", "%s on %s starts %s, which does not exist", name, l.Host.Name(), s.Program), nil
	}
	return s, nil
}

// architectures maps the names of uname -m to those in the names of etcd's releases.
var architectures = map[string]string{"x86_64": "amd64", "aarch64": "arm64", "arm64": "arm64", "ppc64le": "ppc64le", "s390x": "s390x"}
