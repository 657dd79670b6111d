package clct

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// New returns a config with these values, which are strings, int64s and bools,
// by key. It returns an error for a key that the transpiler would ignore, and
// for settings with which etcd does not start.
func New(f Flavour, version string, values map[string]any) (*Config, error) {
	c := &Config{Flavour: f, release: f.defaultRelease()}
	if version != "" {
		v, err := parseVersion(version)
		if err != nil {
			return nil, fmt.Errorf("version: %w", err)
		}
		release, said := f.releaseFor(v)
		if said.HasErrors() {
			return nil, fmt.Errorf("version %s: %s", version, lowerFirst(said[0].Summary))
		}
		c.Version, c.release = v.String(), release
	}
	known := map[string]key{}
	var names []string
	for _, k := range keysOfRelease(c.release) {
		known[k.name], names = k, append(names, k.name)
	}
	for name, v := range values {
		k, ok := known[name]
		if !ok {
			return nil, fmt.Errorf("the etcd section for version %s has no key %q.%s", c.release, name, diag.DidYouMean(name, names))
		}
		if kindOf(v) != k.kind {
			return nil, fmt.Errorf("%s: %s", name, lowerFirst(strings.TrimSuffix(expectedValue(k.kind), ".")))
		}
		c.setOption(k, v)
	}
	c.sortOptions()
	for _, d := range c.Check() {
		// A site can have its own wrapper, which mounts other directories; and
		// YAML and Rendering.Escape escape what systemd would expand.
		if d.Code == string(diag.ConfigContainer) || d.Code == string(diag.ConfigExpanded) {
			continue
		}
		return nil, fmt.Errorf("%s: %s", lowerFirst(d.Summary), strings.TrimSuffix(d.Detail, "."))
	}
	return c, nil
}

func lowerFirst(s string) string {
	if len(s) > 1 && s[1] >= 'A' && s[1] <= 'Z' {
		return s
	}
	return strings.ToLower(s[:1]) + s[1:]
}

func kindOf(v any) kind {
	switch v.(type) {
	case string:
		return stringKind
	case int64:
		return intKind
	case bool:
		return boolKind
	}
	return 0
}

// YAML returns the config as a Container Linux Config. % and $ in values are
// doubled, so that etcd gets the right values from the drop-in of the
// transpiler.
func (c *Config) YAML() string {
	if c.Version == "" && len(c.Options) == 0 {
		return "etcd: {}\n"
	}
	var b strings.Builder
	b.WriteString("etcd:\n")
	if c.Version != "" {
		fmt.Fprintf(&b, "  version: %s\n", c.Version)
	}
	for _, o := range c.Options {
		if s, ok := o.Value.(string); ok {
			fmt.Fprintf(&b, "  %s: %s\n", o.Key, quoteYAML(escaper.Replace(s)))
		} else {
			fmt.Fprintf(&b, "  %s: %v\n", o.Key, o.Value)
		}
	}
	return b.String()
}

// escaper doubles the characters that systemd expands.
var escaper = strings.NewReplacer("%", "%%", "$", "$$")

// quoteYAML returns s in double quotes, in a form that is valid in YAML and
// JSON.
func quoteYAML(s string) string {
	quoted, _ := prose.JSON(s) // a string can always be encoded
	return strings.ReplaceAll(string(quoted), "\x7f", `\x7f`)
}

// Butane returns a Butane config for Flatcar with this drop-in, since Butane
// has no etcd section.
func Butane(dropin string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "variant: flatcar\nversion: 1.0.0\nsystemd:\n  units:\n    - name: %s\n      enabled: true\n      dropins:\n        - name: %s\n          contents: |-\n", Unit, Dropin)
	for line := range strings.SplitSeq(dropin, "\n") {
		if line != "" {
			line = strings.Repeat(" ", 12) + line
		}
		b.WriteString(line + "\n")
	}
	return b.String()
}

// ignition is the part of an Ignition 2.3.0 config that the transpilers write
// for etcd.
type ignition struct {
	Ignition struct {
		Config   struct{} `json:"config"`
		Security struct {
			TLS struct{} `json:"tls"`
		} `json:"security"`
		Timeouts struct{} `json:"timeouts"`
		Version  string   `json:"version"`
	} `json:"ignition"`
	Networkd struct{} `json:"networkd"`
	Passwd   struct{} `json:"passwd"`
	Storage  struct{} `json:"storage"`
	Systemd  struct {
		Units []ignitionUnit `json:"units"`
	} `json:"systemd"`
}

type ignitionUnit struct {
	Dropins []ignitionDropin `json:"dropins"`
	Enable  bool             `json:"enable,omitempty"`
	Enabled bool             `json:"enabled,omitempty"`
	Name    string           `json:"name"`
}

type ignitionDropin struct {
	Contents string `json:"contents"`
	Name     string `json:"name"`
}

// Ignition returns the Ignition config that the transpilers write for a config
// with only an etcd section.
func Ignition(dropin, platform string) (string, error) {
	var c ignition
	c.Ignition.Version = "2.3.0"
	if slices.Contains([]string{"openstack-metadata", "cloudstack-configdrive"}, platform) {
		provider := []ignitionDropin{{
			Name:     "20-clct-provider-override.conf",
			Contents: "[Service]\nEnvironment=COREOS_METADATA_OPT_PROVIDER=--provider=" + platform,
		}}
		c.Systemd.Units = append(c.Systemd.Units,
			ignitionUnit{Name: "coreos-metadata.service", Dropins: provider},
			ignitionUnit{Name: "coreos-metadata-sshkeys@.service", Enabled: true, Dropins: provider})
	}
	c.Systemd.Units = append(c.Systemd.Units, ignitionUnit{
		Name: Unit, Enable: true, Dropins: []ignitionDropin{{Name: Dropin, Contents: dropin}},
	})
	raw, err := json.Marshal(c)
	return string(raw), err
}
