package etcdunit

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Image is the container image in which a unit runs etcd.
type Image struct {
	Version string // in its tag; "" if it has none
	Name    string // with its tag; "" if the command line does not show it
	Starter string // the program that starts the container, such as /usr/bin/docker; "" if unknown
}

// Image returns the image in which the unit runs etcd. ok is false if it runs a program of the
// host.
func (s Start) Image() (i Image, ok bool) {
	tag, _ := s.imageTag()
	if m := versionTag.FindStringSubmatch(tag); m != nil {
		i.Version = m[1]
	}
	if s.container != nil {
		i.Name = s.container.Image
		i.Starter = string(s.container.Engine)
		return i, true
	}
	if command := cmdline.ContainerCommand(s.chain.LastStep().Argv); command != nil {
		i.Starter, i.Name = command[0], imageIn(command)
	}
	if spec := s.run.Spec; spec != nil && !strings.Contains(spec.Image, cmdline.Unknown) {
		i.Name = spec.Image
	}
	return i, i.Starter != "" || s.runsImage()
}

func imageIn(words []string) string {
	return strings.TrimPrefix(plans.ValueOr(lists.Find(words, taggedImage.MatchString), ""), "docker://")
}

// ImageVersion returns the version in the tag of etcd's image in a command line; "" if it has none.
func ImageVersion(command string) string {
	if m := taggedImage.FindStringSubmatch(imageIn(strings.Fields(command))); m != nil {
		return m[1]
	}
	return ""
}

// imageTag returns the tag of the container's image, such as "v3.6.16-amd64", and what has it; ""
// if there is none with a version.
func (s Start) imageTag() (tag, source string) {
	env, last := s.Env, s.chain.LastStep()
	if env["ETCD_IMAGE_TAG"] == "" {
		env = last.Env
	}
	words := append(slices.Clone(cmdline.ContainerCommand(last.Argv)), env["ETCD_IMAGE"])
	spec := s.knownContainer()
	if spec != nil {
		words = []string{spec.Image}
	}
	for _, w := range words {
		if at := taggedImage.FindStringSubmatchIndex(w); at != nil {
			tag, _, _ = strings.Cut(w[strings.LastIndexByte(w[:at[2]], ':')+1:], "@")
			if tag == env["ETCD_IMAGE_TAG"] {
				return tag, "ETCD_IMAGE_TAG"
			}
			return tag, w
		}
	}
	if spec != nil { // the name of a site's own image need not have etcd in it
		if tag := container.TagOf(spec.Image); tag == env["ETCD_IMAGE_TAG"] && versionTag.MatchString(tag) {
			return tag, "ETCD_IMAGE_TAG"
		}
		return "", ""
	}
	if versionTag.MatchString(env["ETCD_IMAGE_TAG"]) {
		return env["ETCD_IMAGE_TAG"], "ETCD_IMAGE_TAG"
	}
	return "", ""
}

// runsImage reports whether the version of etcd is that of a container's image.
func (s Start) runsImage() bool {
	tag, _ := s.imageTag()
	return tag != "" && (len(s.chain.Scripts) > 0 || s.etcdProgram() == "")
}
