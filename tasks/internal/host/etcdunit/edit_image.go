package etcdunit

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// SetVersion gives the container in which the unit runs etcd an image of another version, if it
// runs etcd in one. The version is changed where it is written: in the image, or in a variable
// that becomes its tag. changed is the new tag; "" if it is as wanted, or if there is no
// container.
func (c *Configuration) SetVersion(ctx context.Context, version string) (changed string, err error) {
	tag, source := c.now.imageTag()
	command := cmdline.ContainerCommand(c.now.chain.LastStep().Argv)
	if spec := c.now.knownContainer(); spec != nil {
		command = []string{spec.Image}
	}
	pinned := slices.IndexFunc(command, digestImage.MatchString)
	want := container.Retag(tag, version)
	switch {
	case !c.now.runsImage() && command == nil, want == tag && c.now.runsImage():
		return "", nil
	case pinned >= 0:
		return "", fmt.Errorf("the image %s%s has a digest, which pins one version; write the new digest there by hand, with its tag: etcd:v%s@sha256:…", command[pinned], c.now.writtenAt(command[pinned]), version)
	case !c.now.runsImage():
		return "", fmt.Errorf("the image of the container%s has no version in its tag; write an image such as quay.io/coreos/etcd:v%s there by hand", c.now.writtenAt(c.now.Argv[0]), version)
	}
	for _, edit := range []func(context.Context, string, string) (bool, error){c.changeTag, c.overrideTag, c.overrideImage} {
		if done, err := edit(ctx, tag, want); err != nil || done {
			return want, err
		}
	}
	if why := c.whyFixed(ctx); why != "" {
		return "", fmt.Errorf("%s; change the tag %s of the image to %s there by hand", why, tag, want)
	}
	return "", fmt.Errorf("the tag %s of the image%s cannot be changed to %s without changing something else; change it by hand", tag, cmp.Or(c.now.writtenAt(source), c.now.writtenAt(tag)), want)
}

var digestImage = lazyregexp.New(`(?:^|/)[\w.-]*etcd[\w.-]*(?::[\w.-]+)?@sha\d+:`)

// writtenAt returns " in FILE:LINE" for what is written there; "" if no file has it.
func (s Start) writtenAt(text string) string {
	if at := s.locate(Setting{Name: text, Value: text}); at != "" {
		return " in " + at
	}
	return ""
}

// changeTag changes the version in the tag of the image where it is written.
func (c *Configuration) changeTag(ctx context.Context, tag, want string) (bool, error) {
	version, architecture := versionTag.FindStringSubmatch(tag)[1], container.ArchitectureOf(tag)
	written := regexp.MustCompile(`(?:^|[^0-9.])(` + regexp.QuoteMeta(version) + `(?:` + regexp.QuoteMeta(architecture) + `)?)(?:[^0-9.]|$)`)
	for _, file := range slices.Backward(c.now.files) {
		if c.isPackaged(ctx, file) {
			continue
		}
		text := c.text(ctx, file)
		for _, at := range written.FindAllStringSubmatchIndex(text, -1) {
			edited := text[:at[2]] + container.Retag(text[at[2]:at[3]], versionTag.FindStringSubmatch(want)[1]) + text[at[3]:]
			r, err := c.read(ctx, map[string]string{file: edited})
			if err != nil {
				return false, err
			}
			if now, _ := r.imageTag(); now == want && c.onlyChanges(r, foreignVariables(c.now, r)...) {
				c.keep(file, edited, r)
				return true, nil
			}
		}
	}
	return false, nil
}

// foreignVariables returns the settings that are not etcd's, but of its unit or a script, such
// as ETCD_VERSION.
func foreignVariables(readings ...reading) (names []string) {
	all := lists.FlatMap(readings, reading.Flags)
	return slices.DeleteFunc(all, etcdflags.IsKnown)
}

// overrideTag sets the variable with the version in the drop-in, which takes precedence over a
// packaged unit file.
func (c *Configuration) overrideTag(ctx context.Context, tag, want string) (bool, error) {
	env := c.now.chain.Steps[0].Env
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if env[name] != tag && env[name] != versionTag.FindStringSubmatch(tag)[1] {
			continue
		}
		value := container.Retag(env[name], versionTag.FindStringSubmatch(want)[1])
		done, err := c.inDropin(ctx, `Environment="`+name+"="+value+"\"\n", foreignVariables(c.now), func() (bool, error) {
			now, _ := c.now.imageTag()
			return now == want, nil
		})
		if err != nil || done {
			return done, err
		}
	}
	return false, nil
}

// overrideImage copies the command of a packaged unit file to the drop-in, and changes the image
// there.
func (c *Configuration) overrideImage(ctx context.Context, tag, want string) (bool, error) {
	command := c.packagedCommand(ctx)
	if command == "" {
		return false, nil
	}
	return c.inDropin(ctx, command, nil, func() (bool, error) { return c.changeTag(ctx, tag, want) })
}
