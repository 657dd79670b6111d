package clct

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// platformFields returns, for each platform, the metadata variable for each
// placeholder such as {HOSTNAME}.
func platformFields() map[string]map[string]string {
	fields := func(prefix, hostname, v4private, v4public, v6private, v6public string) map[string]string {
		m := map[string]string{}
		for name, v := range map[string]string{
			"HOSTNAME": hostname, "PRIVATE_IPV4": v4private, "PUBLIC_IPV4": v4public,
			"PRIVATE_IPV6": v6private, "PUBLIC_IPV6": v6public,
		} {
			if v != "" {
				m[name] = prefix + v
			}
		}
		return m
	}
	return map[string]map[string]string{
		"azure":                  fields("COREOS_AZURE_", "", "IPV4_DYNAMIC", "IPV4_VIRTUAL", "", ""),
		"digitalocean":           fields("COREOS_DIGITALOCEAN_", "HOSTNAME", "IPV4_PRIVATE_0", "IPV4_PUBLIC_0", "IPV6_PRIVATE_0", "IPV6_PUBLIC_0"),
		"ec2":                    fields("COREOS_EC2_", "HOSTNAME", "IPV4_LOCAL", "IPV4_PUBLIC", "", ""),
		"gce":                    fields("COREOS_GCE_", "HOSTNAME", "IP_LOCAL_0", "IP_EXTERNAL_0", "", ""),
		"packet":                 fields("COREOS_PACKET_", "HOSTNAME", "IPV4_PRIVATE_0", "IPV4_PUBLIC_0", "", "IPV6_PUBLIC_0"),
		"openstack-metadata":     fields("COREOS_OPENSTACK_", "HOSTNAME", "IPV4_LOCAL", "IPV4_PUBLIC", "", ""),
		"vagrant-virtualbox":     fields("COREOS_VAGRANT_VIRTUALBOX_", "HOSTNAME", "PRIVATE_IPV4", "", "", ""),
		"cloudstack-configdrive": fields("CLOUDSTACK_", "LOCAL_HOSTNAME", "", "", "", ""),
		"custom":                 fields("COREOS_CUSTOM_", "HOSTNAME", "PRIVATE_IPV4", "PUBLIC_IPV4", "PRIVATE_IPV6", "PUBLIC_IPV6"),
	}
}

// Platforms lists the platforms that support placeholders.
func Platforms() []string {
	return slices.Sorted(maps.Keys(platformFields()))
}

// Rendering contains the options for writing a drop-in.
type Rendering struct {
	Platform string // whose placeholders are replaced; "" for none
	// Escape doubles % and $ in values, so that systemd does not expand them.
	// The transpilers do not do that.
	Escape bool
}

// Dropin returns the text of the drop-in, without a line break at its end, and
// the errors of the transpilers. If there is an error, the text is empty.
func (c *Config) Dropin(r Rendering) (string, engine.Diagnostics) {
	if r.Platform != "" && platformFields()[r.Platform] == nil {
		return "", engine.Diagnostics{diag.Bare(diag.ConfigTemplating, badPlatform, "There is no platform %q. Use one of %s.%s",
			r.Platform, strings.Join(Platforms(), ", "), diag.DidYouMean(r.Platform, Platforms()))}
	}
	options := slices.Clone(c.Options)
	for i, o := range options {
		if s, ok := o.Value.(string); ok && r.Escape {
			options[i].Value = escaper.Replace(s)
		}
	}
	templated := slices.ContainsFunc(options, func(o Option) bool { return strings.ContainsAny(o.flagWithValue(), "{}") })
	words, found := c.flagWords(options, r.Platform, templated)
	if found.HasErrors() {
		return "", found
	}
	var b strings.Builder
	if templated {
		b.WriteString("[Unit]\nRequires=coreos-metadata.service\nAfter=coreos-metadata.service\n\n")
	}
	b.WriteString("[Service]\n")
	if templated {
		b.WriteString("EnvironmentFile=/run/metadata/coreos\n")
	}
	if c.Version != "" {
		fmt.Fprintf(&b, "Environment=\"ETCD_IMAGE_TAG=v%s\"\n", c.Version)
	}
	b.WriteString("ExecStart=\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS")
	for _, w := range words {
		b.WriteString(" \\\n  " + w)
	}
	return b.String(), nil
}

func (c *Config) flagWords(options []Option, platform string, templated bool) (words []string, found engine.Diagnostics) {
	for _, o := range options {
		w := o.flagWithValue()
		switch {
		case templated && platform == "" && !strings.ContainsAny(w, "{}"):
		case templated && platform == "":
			d := diag.Bare(diag.ConfigTemplating, noPlatform, "%s contains a placeholder in braces, whose value depends on the platform. Set the platform to one of %s.",
				o.Key, strings.Join(Platforms(), ", "))
			d.Subject = c.valueRange(o.Key)
			return nil, engine.Diagnostics{d}
		case templated:
			var field string
			if w, field = fillTemplate(w, platformFields()[platform]); field != "" {
				d := diag.Bare(diag.ConfigTemplating, unknownField, "%s has no {%s}. It has %s.", platform, field, fieldsOf(platform))
				d.Subject = c.valueRange(o.Key)
				return nil, engine.Diagnostics{d}
			}
		}
		words = append(words, w)
	}
	return words, nil
}

func fieldsOf(platform string) string {
	return "{" + strings.Join(slices.Sorted(maps.Keys(platformFields()[platform])), "}, {") + "}"
}

// fillTemplate replaces placeholders by variables. It finds them like the
// transpilers do: a closing brace before an opening one ends the search. If a
// placeholder is unknown, it returns its name.
func fillTemplate(word string, fields map[string]string) (filled, unknown string) {
	start, end := strings.IndexByte(word, '{'), strings.IndexByte(word, '}')
	for start != -1 && end != -1 && start < end {
		field := word[start+1 : end]
		variable, ok := fields[field]
		if !ok {
			return "", cmp.Or(field, " ")
		}
		word = strings.Replace(word, "{"+field+"}", "${"+variable+"}", 1)
		// The search continues at the old end of the placeholder, in the new
		// text.
		if start = strings.IndexByte(word[end:], '{'); start != -1 {
			start += end
			if end = strings.IndexByte(word[start:], '}'); end != -1 {
				end += start
			}
		}
	}
	return word, ""
}
