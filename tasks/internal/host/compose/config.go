package compose

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
)

// Config is what Compose creates the service's container with.
type Config struct {
	container.Spec // without the defaults of the image
	Project        string
	Restart        string   // the policy; "" if there is none
	Names          []string // that the container may get, by the version of Compose

	// Surroundings is a checksum of the whole project without this service's image, command and environment. An edit of
	// etcd's settings must leave it as it is.
	Surroundings string

	own string // a checksum of the whole service

	attachments        attributes // the ports, mounts and networks
	borrowsMounts      bool       // it has further mounts, those of another container
	usesDefaultNetwork bool
}

// printed is the output of the command config. Compose 1 leaves more as it was written.
type printed struct {
	Name     string
	Services map[string]struct {
		Image, Restart      string
		ContainerName       string `json:"container_name"`
		User                scalar
		Entrypoint, Command commandLine
		Environment         map[string]*scalar // nil for a variable that is taken from the shell, which has none
		Volumes             []volume
		VolumesFrom         []string `json:"volumes_from"`
		Secrets, Configs    []grant
		Ports               []port
		NetworkMode         string `json:"network_mode"`
		Networks            map[string]struct {
			IPv4 string `json:"ipv4_address"`
			IPv6 string `json:"ipv6_address"`
		}
	}
	Volumes, Networks, Secrets, Configs resources
}

// resources are the volumes, networks, secrets or configs of a project, by their keys.
type resources map[string]struct {
	Name, File string
	External   any
}

// scalar is a text, also if YAML has it as a number. Compose prints each dollar sign twice.
type scalar string

func (s *scalar) UnmarshalJSON(text []byte) error {
	value := string(text)
	if text[0] == '"' {
		if err := json.Unmarshal(text, &value); err != nil {
			return err
		}
	}
	if string(text) != "null" {
		*s = scalar(strings.ReplaceAll(value, "$$", "$"))
	}
	return nil
}

// commandLine is nil if the image's own holds.
type commandLine []string

func (c *commandLine) UnmarshalJSON(text []byte) error {
	var list []scalar
	if json.Unmarshal(text, &list) == nil {
		if list != nil {
			*c = append(commandLine{}, lists.Map(list, func(word scalar) string { return string(word) })...)
		}
		return nil
	}
	var line scalar
	if err := json.Unmarshal(text, &line); err != nil {
		return err
	}
	words, err := unittext.Words(string(line)) // for quotes and blanks, systemd agrees with Compose
	*c = append(commandLine{}, words...)
	return err
}

type volume struct {
	container.Mount
	isReadOnly bool
}

func (v *volume) UnmarshalJSON(text []byte) error {
	if short, err := strconv.Unquote(string(text)); err == nil {
		options := strings.Split(short[strings.LastIndex(short, ":")+1:], ",")
		*v = volume{container.ParseVolume(short), slices.Contains(options, "ro")}
		return nil
	}
	var long struct {
		Type, Source, Target string
		Volume               struct{ Subpath string }
		ReadOnly             scalar `json:"read_only"`
	}
	err := json.Unmarshal(text, &long)
	*v = volume{container.Mount{Target: long.Target, Subpath: long.Volume.Subpath}, long.ReadOnly == "true"}
	switch long.Type {
	case "bind":
		v.Source = long.Source
	case "volume":
		v.Volume = long.Source
	}
	return err
}

func (s Service) parseConfig(text []byte) (Config, error) {
	document, err := yaml.YAMLToJSON(text)
	if err != nil {
		return Config{}, err
	}
	var p printed
	if err := json.Unmarshal(document, &p); err != nil {
		return Config{}, err
	}
	service, ok := p.Services[s.Name]
	if !ok {
		return Config{}, fmt.Errorf("there is no service %s", s.Name)
	}
	c := Config{
		Image: service.Image, User: string(service.User), Entrypoint: service.Entrypoint, Command: service.Command, Env: map[string]string{},
		Project: cmp.Or(s.Project, p.Name, s.defaultProject()),
		Restart: service.Restart,
		Names:   []string{service.ContainerName},
	}
	if service.ContainerName == "" {
		c.Names = []string{c.Project + "-" + s.Name + "-1", c.Project + "_" + s.Name + "_1"}
	}
	for name, value := range service.Environment {
		if value != nil {
			c.Env[name] = string(*value)
		}
	}
	for _, v := range service.Volumes {
		v.Volume = p.Volumes.name(c.Project, v.Volume)
		if v.Subpath != "" {
			v.Mount = container.Mount{Target: v.Target}
		}
		c.Mounts = append(c.Mounts, v.Mount)
	}
	c.attachments = p.listAttachments(c.Project, s.Name)
	c.borrowsMounts = len(service.VolumesFrom) > 0
	c.usesDefaultNetwork = c.attachments[Attribute{Network, p.Networks.name(c.Project, "default")}] != ""
	c.own, c.Surroundings, err = s.sumParts(document)
	return c, err
}

// name returns Docker's name for a volume or network of the project; "" for none.
func (all resources) name(project, key string) string {
	v := all[key]
	switch {
	case key == "", v.Name != "":
		return v.Name
	case v.External != nil && v.External != false:
		return key
	}
	return project + "_" + key
}

func (s Service) sumParts(document []byte) (own, surroundings string, err error) {
	var project struct {
		Name, Networks, Volumes, Secrets, Configs any
		Services                                  map[string]map[string]any
	}
	if err := json.Unmarshal(document, &project); err != nil {
		return "", "", err
	}
	sum := func(v any) string {
		text, _ := json.Marshal(v) // it was just decoded
		return conn.HashText(string(text))
	}
	service := project.Services[s.Name]
	own = sum(service)
	for _, key := range []string{"image", "command", "entrypoint", "environment"} {
		delete(service, key)
	}
	return own, sum(project), nil
}
