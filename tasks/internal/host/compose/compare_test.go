package compose

import (
	"cmp"
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
)

// stubCompose prints its first file with the variables filled in. The lab's tests have both genuine versions.
type stubCompose struct {
	conn.Reader
	files  []File
	edited string
}

func newStub(service, env, edited string) stubCompose {
	return stubCompose{files: []File{{"/s/compose.yaml", "services: {etcd: {" + service + "}}"}, {"/s/.env", env}}, edited: edited}
}

func (h stubCompose) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	if c.Argv[0] == "stat" {
		old := lists.Map(lists.Without(c.Argv[3:], "/s/"+h.edited), func(file string) string { return "2001-01-01 00:00:00.123456789 +0100|" + file })
		return conn.Result{Stdout: []byte(strings.Join(old, "\n"))}, nil
	}
	env := container.ParseEnv(slices.Concat(strings.Fields(h.files[1].Text), c.Argv))
	text := os.Expand(h.files[0].Text, func(reference string) string {
		name, fallback, _ := strings.Cut(reference, ":-")
		return cmp.Or(env[name], fallback)
	})
	text = regexp.MustCompile(`\w+: null`).ReplaceAllStringFunc(text, func(bare string) string {
		name := strings.TrimSuffix(bare, ": null")
		return name + ": " + cmp.Or(env[name], "null")
	})
	if regexp.MustCompile(`ports: \['/|read_only: [^tf]`).MatchString(text) {
		return conn.Result{ExitCode: 1}, nil
	}
	return conn.Result{Stdout: []byte(text)}, nil
}

var stubService = Service{Files: []string{"/s/compose.yaml"}, Name: "etcd"}

// newContainer takes lines such as "port 2379/tcp 10.0.0.1 2379".
func newContainer(lines string) container.Container {
	c := container.Container{
		Name: "kv", Created: time.Now(), Env: map[string]string{},
		Ports: map[string][]container.Binding{}, Networks: map[string]container.Endpoint{"s_default": {}}, NetworkMode: "s_default",
	}
	for line := range strings.Lines(lines) {
		switch f := strings.Fields(line); Kind(f[0]) {
		case Port:
			c.Ports[f[1]] = []container.Binding{{HostIP: f[2], HostPort: f[3]}}
		case Mount:
			c.Mounts = append(c.Mounts, container.Mount{Target: f[1], Source: f[2]})
		case Network:
			c.Networks[f[1]] = container.Endpoint{Aliases: f[2:]}
		case Variable:
			c.Env[f[1]] = f[2]
		case Command:
			c.Command = f[1:]
		case Image:
			c.Image = f[1]
		}
	}
	return c
}

func TestCompare(t *testing.T) {
	const bound, bind = "port 2379/tcp 10.0.0.1 2379", "ports: ['${BIND:-0.0.0.0}:2379:2379']"
	const opened = "port 2379/tcp: 10.0.0.1:2379 -> 0.0.0.0:2379"
	for name, c := range map[string]struct{ has, service, env, edited, shows, cure string }{
		"an address":         {has: bound, service: bind, shows: opened, cure: "/s/.env:\n\n  BIND=10.0.0.1\n"},
		"after another edit": {has: bound, service: bind, edited: "compose.yaml", shows: opened, cure: "BIND=10.0.0.1"},
		"among many":         {has: bound, service: bind + ", hostname: '$A$C$D$E$F$G$H$I$J$K$L$M'", shows: opened, cure: "\n\n  BIND=10.0.0.1\n\n"},
		"cured":              {has: bound, service: bind, env: "BIND=10.0.0.1", edited: ".env"},
		".env overridden":    {has: bound, service: bind, env: "BIND=0.0.0.0", shows: opened, cure: "BIND=10.0.0.1"},
		".env edited":        {has: bound, service: bind, env: "BIND=0.0.0.0", edited: ".env", shows: opened},
		"an edited port":     {has: bound, service: "ports: ['2379:2379']", edited: "compose.yaml", shows: opened},
		"beside a default":   {has: "port 2379/tcp 0.0.0.0 4001", service: bind, edited: "compose.yaml", shows: "0.0.0.0:4001 -> 0.0.0.0:2379"},
		"beside a lost one":  {has: "port 2379/tcp 10.0.0.1 4001", service: bind, edited: "compose.yaml", shows: "4001", cure: "Set BIND in"},
		"a new default":      {service: bind, edited: "compose.yaml", shows: "none -> 0.0.0.0:2379"},
		"both ends":          {has: "port 4001/tcp 0.0.0.0 4001", service: "ports: ['${P:-2379}:${P:-2379}']", shows: "4001 -> none", cure: "P=4001"},
		"a range":            {has: "port 1/udp ::1 3\nport 2/udp ::1 4", service: "ports: ['[::1]:3-4:1-2/udp']"},
		"a bare name":        {has: "variable ETCD_MAX_WALS 9", service: "environment: {ETCD_MAX_WALS: null}", shows: "9 -> none", cure: "ETCD_MAX_WALS=9"},
		"a removed variable": {has: "variable TZ UTC", service: "environment: {X: null}", edited: "compose.yaml", shows: "UTC -> none"},
		"a secret":           {has: "variable SITE hunter2", service: "environment: {SITE: null}", shows: "SITE is removed", cure: "Set SITE in"},
		"a secret in a flag": {has: "command etcd --x=hunter2", service: "command: 'etcd --x=${PASSWORD:-a}'", shows: "another value", cure: "Set PASSWORD in"},
		"flags":              {has: "command etcd --a 7 --b 2 --c 9", service: "command: 'etcd --a ${A:-1} --b ${B:-2} --c ${C:-3}'", shows: "--a 7", cure: "  A=7\n  C=9\n"},
		"a tag":              {has: "image etcd:v2", service: "image: 'etcd:${TAG:-v1}'", shows: "etcd:v2 -> etcd:v1", cure: "TAG=v2"},
		"a volume":           {has: "mount /d /srv", service: "volumes: ['${DATA:-/s/data}:/d']", shows: "/srv -> /s/data", cure: "DATA=/srv"},
		"a boolean":          {has: "mount /d /srv", service: "volumes: [{type: bind, source: /srv, target: /d, read_only: ${RO:-true}}]", shows: "read-only", cure: "Set RO in"},
		"connected by hand":  {has: "network web db", edited: "compose.yaml", shows: "connected -> none", cure: "default: {}\n        web: {aliases: [db]}"},
		"a removed network":  {has: "network web etcd kv", edited: "compose.yaml", shows: "connected -> none"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newStub(c.service, c.env, c.edited)
			with := comparer{Service: stubService, host: h, files: h.files, container: newContainer(c.has)}
			config, isValid, err := with.evaluate(t.Context())
			if !isValid {
				t.Fatal("the file is not valid:", err)
			}
			got, err := with.compare(t.Context(), config, func(Attribute) bool { return true })
			shows := strings.Join(lists.Map(got.Differences, Difference.String), "; ")
			cure := got.DescribeCure(lists.Filter(got.Differences, Difference.IsLoss))
			fits := func(got, want string) bool {
				return strings.Contains(got, want) && (got == "") == (want == "") && !strings.Contains(got, "hunter2")
			}
			if err != nil || !fits(shows, c.shows) || !fits(cure, c.cure) {
				t.Errorf("got %q, %q and %v, want %q and %q", shows, cure, err, c.shows, c.cure)
			}
		})
	}
}

func TestFindMounts(t *testing.T) {
	for source, want := range map[string]string{"${DATA:-/s/data}": "/srv", "/edited": "/edited"} {
		h := newStub("volumes: ['"+source+":/d']", "", "compose.yaml")
		config, _, err := stubService.Evaluate(t.Context(), h, h.files)
		if err != nil {
			t.Fatal(err)
		}
		got, err := stubService.FindMounts(t.Context(), h, Containers{Own: []container.Container{newContainer("mount /d /srv")}}, h.files, config)
		if err != nil || len(got) != 1 || got[0].Source != want {
			t.Errorf("%s: got %v and %v, want %s", source, got, err, want)
		}
	}
}
