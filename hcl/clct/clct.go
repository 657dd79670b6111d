// Package clct reads the etcd section of a Container Linux Config and writes
// the same drop-in as the Container Linux Config Transpiler, byte for byte. It
// also writes such configs, and configs for Butane, from values. It knows the
// transpilers of CoreOS and of Flatcar: it reports errors in their words, and
// warns of mistakes that they accept but with which etcd does not start. It
// reads no files and does not know playbooks.
//
// Begin reading at Read and Config.Dropin, or at New for the way from values.
package clct

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Flavour names one of the two transpilers.
type Flavour string

// The transpiler of CoreOS supports etcd up to 3.3 and reads YAML 1.1. That of
// Flatcar supports etcd up to 3.5 and reads YAML 1.2.
const (
	CoreOS  Flavour = "coreos"
	Flatcar Flavour = "flatcar"
)

// Flavours lists both transpilers.
func Flavours() []Flavour { return []Flavour{CoreOS, Flatcar} }

// newestMinor returns the newest minor release of etcd 3 that the transpiler
// knows.
func (f Flavour) newestMinor() int {
	if f == Flatcar {
		return 5
	}
	return 3
}

// defaultRelease returns the release whose keys are valid if the config has no
// version.
func (f Flavour) defaultRelease() string {
	if f == Flatcar {
		return "3.5"
	}
	return "3.0"
}

// The unit and the drop-in that the transpilers write.
const (
	Unit   = "etcd-member.service"
	Dropin = "20-clct-etcd-member.conf"
)

// MaxSize is the maximum size of a config, in bytes.
const MaxSize = 256 << 10

// Config is the etcd section of a config.
type Config struct {
	Flavour Flavour
	Version string   // "3.3.1", or "" if the config has none
	Options []Option // in the order of their flags

	release       string                  // whose keys are valid: "3.3"
	keyRanges     map[string]engine.Range // of the keys of options; empty if not read from a file
	valueRanges   map[string]engine.Range // of the values of options
	sectionRange  *engine.Range
	unitVariables []unitVariable
	otherSections []string // the other sections of the file
}

// Sections lists the other sections of the file, which this package does not
// convert.
func (c *Config) Sections() []string { return c.otherSections }

// Option is a key of the etcd section with its value.
type Option struct {
	Key   string
	Value any // string, int64 or bool
}

// Flag returns the etcd flag for the option, without the leading dashes.
func (o Option) Flag() string { return strings.ReplaceAll(o.Key, "_", "-") }

// flagWithValue returns the flag and its value as the transpilers write them.
func (o Option) flagWithValue() string {
	if s, ok := o.Value.(string); ok {
		return fmt.Sprintf("--%s=%q", o.Flag(), s)
	}
	return fmt.Sprintf("--%s=%v", o.Flag(), o.Value)
}

// stringValue returns the value of a key, or "" if it is missing or not a
// string.
func (c *Config) stringValue(key string) string {
	for _, o := range c.Options {
		if s, ok := o.Value.(string); ok && o.Key == key {
			return s
		}
	}
	return ""
}

// valueRange returns the range of the value of a key, or that of the section if
// the key is missing. It is nil if the config was not read from a file.
func (c *Config) valueRange(key string) *engine.Range {
	if r, ok := c.valueRanges[key]; ok {
		return &r
	}
	return c.sectionRange
}

// setOption sets the value of a key, or removes the key if value is nil.
func (c *Config) setOption(k key, value any) {
	c.Options = slices.DeleteFunc(c.Options, func(o Option) bool { return o.Key == k.name })
	if value != nil {
		c.Options = append(c.Options, Option{k.name, value})
	}
}

// sortOptions sorts the options into the order of their flags in the drop-in.
func (c *Config) sortOptions() {
	rank := map[string]int{}
	for i, k := range keysOfRelease(c.release) {
		rank[k.name] = i
	}
	slices.SortStableFunc(c.Options, func(a, b Option) int { return rank[a.Key] - rank[b.Key] })
}

// semver is a version, parsed like the transpilers do.
type semver struct {
	major, minor, patch int64
	pre, meta           string
}

func parseVersion(s string) (v semver, err error) {
	s, v.meta, _ = strings.Cut(s, "+")
	s, v.pre, _ = strings.Cut(s, "-")
	parts := strings.SplitN(s, ".", 3)
	if len(parts) != 3 {
		return v, fmt.Errorf("%s is not in dotted-tri format", s)
	}
	for i, to := range []*int64{&v.major, &v.minor, &v.patch} {
		if *to, err = strconv.ParseInt(parts[i], 10, 64); err != nil {
			return v, err
		}
	}
	return v, nil
}

func (v semver) String() string {
	s := fmt.Sprintf("%d.%d.%d", v.major, v.minor, v.patch)
	if v.pre != "" {
		s += "-" + v.pre
	}
	if v.meta != "" {
		s += "+" + v.meta
	}
	return s
}

// Messages of the transpilers, word for word.
const (
	tooOld       = "Etcd version specified is not valid (too old)"
	tooNew       = "Etcd version is not valid (too new)"
	minorTooNew  = "Etcd minor version specified is too new, only options available in the previous minor version will be accepted"
	unrecognized = "Config has unrecognized key: "
	emptyConfig  = "Configuration is empty"
	noPlatform   = "platform must be specified to use templating"
	badPlatform  = "unsupported platform"
	unknownField = "unknown field"
)

// releaseFor returns the release whose keys are valid for a version, or "" if
// there is none, and the messages of the transpiler about the version.
func (f Flavour) releaseFor(v semver) (release string, said engine.Diagnostics) {
	fault := func(severity engine.Severity, summary, detail string) engine.Diagnostics {
		return engine.Diagnostics{{Severity: severity, Code: string(diag.ConfigVersion), Summary: summary, Detail: detail}}
	}
	newest := fmt.Sprintf("3.%d", f.newestMinor())
	switch {
	case v.major < 2, v.major == 2 && v.minor < 3, v.major == 2 && v.minor == 3 && v.patch == 0 && v.pre != "":
		said = fault(engine.Error, tooOld, "The oldest supported version is 2.3.0.")
	case v.major > 3:
		said = fault(engine.Error, tooNew, "The newest version that this transpiler supports is "+newest+".")
	case v.major == 2 && v.minor > 3:
		said = fault(engine.Warning, minorTooNew, "The last version of etcd 2 is 2.3.")
	case v.major == 3 && v.minor > int64(f.newestMinor()):
		said = fault(engine.Warning, minorTooNew, "The newest version that this transpiler supports is "+newest+", so only the keys of that version are accepted.")
	}
	switch {
	case v.major == 2 && v.minor >= 3:
		return "2.3", said
	case v.major == 3 && v.minor >= 0:
		return fmt.Sprintf("3.%d", min(v.minor, int64(f.newestMinor()))), said
	}
	return "", said
}
