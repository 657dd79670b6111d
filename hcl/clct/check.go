package clct

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Check reports mistakes that the transpilers accept, but with which etcd does
// not start or does not do what was intended. They are warnings, since the
// transpilers write a drop-in nevertheless.
func (c *Config) Check() engine.Diagnostics {
	k := &checker{Config: c}
	k.checkInitialCluster()
	k.checkExpansions()
	k.checkShadowedVariables()
	k.checkFlags()
	k.checkURLs()
	k.checkPaths()
	k.checkAllowedValues()
	return k.found
}

// checker collects the warnings about a config.
type checker struct {
	*Config
	found engine.Diagnostics
}

func (k *checker) addWarning(code diag.Code, at *engine.Range, summary, format string, args ...any) {
	d := diag.Warn(diag.Bare(code, summary, format, args...))
	d.Subject = at
	k.found = append(k.found, d)
}

// checkUnusualSpaces reports values with characters that cannot be seen. They are a part of
// the value for etcd.
func (c *Config) checkUnusualSpaces() engine.Diagnostics {
	k := &checker{Config: c}
	for _, o := range k.Options {
		if s, ok := o.Value.(string); ok {
			if _, name := diag.UnusualSpace(s); name != "" {
				k.addWarning(diag.ConfigValue, k.valueRange(o.Key), "Invisible character", "The value of %s has a %s, which cannot be seen. Remove it, or replace it with an ordinary space.", o.Key, name)
			}
		}
	}
	return k.found
}

// hasTemplate reports whether the value contains a part that is only known on
// the machine, such as {HOSTNAME} or $HOME.
func hasTemplate(s string) bool { return strings.ContainsAny(s, "{}$%") }

// splitURLs splits a list as etcd does, which ignores spaces around each URL.
func splitURLs(list string) []string { return lists.Map(strings.Split(list, ","), strings.TrimSpace) }

// checkInitialCluster compares initial_cluster with the name and the URLs of
// the member.
func (k *checker) checkInitialCluster() {
	initial, at := k.stringValue("initial_cluster"), k.valueRange("initial_cluster")
	if initial == "" || hasTemplate(initial) {
		return
	}
	byName, owner := map[string][]string{}, map[string]string{}
	var names []string
	for part := range strings.SplitSeq(initial, ",") {
		if part == "" {
			continue // as etcd does
		}
		name, u, ok := strings.Cut(part, "=")
		u = strings.TrimSpace(u)
		switch {
		case ok && strings.TrimSpace(name) != name:
			k.addWarning(diag.ConfigCluster, at, "Space in a name", "initial_cluster has a space in the name %q, which etcd takes for a part of the name. Remove it.", name)
			return
		case !ok || name == "" || u == "":
			k.addWarning(diag.ConfigCluster, at, "Invalid initial cluster", "%q does not have the form name=URL. Write the members as in a=http://10.240.0.1:2380,b=http://10.240.0.2:2380.", part)
			return
		case owner[u] != "" && owner[u] != name:
			k.addWarning(diag.ConfigCluster, at, "Duplicate peer URL", "initial_cluster has %s for %s and for %s. Each member needs its own URL.", u, owner[u], name)
		}
		names = lists.AppendNew(names, name)
		owner[u], byName[name] = name, append(byName[name], u)
	}
	name := k.stringValue("name")
	if name == "" || hasTemplate(name) {
		return
	}
	advertised := k.stringValue("initial_advertise_peer_urls")
	if byName[name] == nil {
		hint := ""
		if other := owner[advertised]; other != "" {
			hint = fmt.Sprintf(" The member at %s is called %q there. Write %q.", advertised, other, name)
		}
		k.addWarning(diag.ConfigCluster, at, "Member not in initial cluster", "initial_cluster has the names %s, but not %q, the name of this member. etcd does not start: couldn't find local name in the initial cluster configuration.%s",
			strings.Join(names, ", "), name, hint)
		return
	}
	if advertised == "" || hasTemplate(advertised) {
		return
	}
	have, want := splitURLs(advertised), byName[name]
	slices.Sort(have)
	slices.Sort(want)
	if !slices.Equal(have, want) {
		k.addWarning(diag.ConfigCluster, k.valueRange("initial_advertise_peer_urls"), "Peer URLs differ", "For the member %s, initial_cluster has %s, but initial_advertise_peer_urls is %s. etcd starts only if both are the same.",
			name, strings.Join(want, ","), advertised)
	}
}

// checkExpansions reports % and $ in values, which systemd expands in the
// drop-in.
func (k *checker) checkExpansions() {
	for _, o := range k.Options {
		s, ok := o.Value.(string)
		if !ok {
			continue
		}
		for _, sign := range []string{"%", "$"} {
			if strings.Contains(strings.ReplaceAll(s, sign+sign, ""), sign) {
				k.addWarning(diag.ConfigExpanded, k.valueRange(o.Key), "Expanded by systemd", "The transpiler copies the %[1]s in %[2]s into the drop-in, where systemd expands it. Write %[1]s%[1]s for a literal %[1]s.", sign, o.Key)
			}
		}
	}
}

// checkShadowedVariables reports environment variables of the unit for which
// the config also sets the flag. Since 3.4, etcd does not start with both.
func (k *checker) checkShadowedVariables() {
	// Without a version, the one in the image of the system runs: for Flatcar
	// 3.5 or later for years, for CoreOS at last 3.3.
	modern := k.Flavour == Flatcar
	if v, err := parseVersion(k.Version); err == nil {
		modern = v.major > 3 || v.major == 3 && v.minor >= 4
	}
	if !modern {
		return
	}
	own := map[string]string{"data_dir": "ETCD_DATA_DIR"}
	if k.Flavour == CoreOS { // the wrapper of Flatcar unsets this variable
		own["name"] = "ETCD_NAME"
	}
	for _, o := range k.Options {
		if v := own[o.Key]; v != "" {
			k.addWarning(diag.ConfigShadowed, k.keyRange(o.Key), "Conflicting environment variable", "etcd-member.service already sets %s. Since version 3.4, etcd does not start with both the variable and the flag: conflicting environment variable %q is shadowed by corresponding command-line flag. Remove %s, or set UnsetEnvironment=%s in a drop-in.", v, v, o.Key, v)
		}
		v := "ETCD_" + strings.ToUpper(o.Key)
		for _, e := range k.unitVariables {
			if e.name == v {
				k.addWarning(diag.ConfigShadowed, &e.at, "Conflicting environment variable", "This sets %s, and %s in the section etcd sets the flag for the same setting. Since version 3.4, etcd does not start with both. Keep one of them.", v, o.Key)
			}
		}
	}
}

// keyRange returns the range of a key, or that of the section if the key is
// missing. It is nil if the config was not read from a file.
func (c *Config) keyRange(name string) *engine.Range {
	if r, ok := c.keyRanges[name]; ok {
		return &r
	}
	return c.sectionRange
}

// checkFlags reports keys whose flags the configured version of etcd does not
// have any more.
func (k *checker) checkFlags() {
	release, known := etcdflags.Release(k.Version)
	if !known {
		return
	}
	for _, o := range k.Options {
		if since := etcdflags.Since(k.Version, o.Flag()); since != "" {
			k.addWarning(diag.ConfigFlag, k.keyRange(o.Key), "Unknown flag", "etcd has --%s from %s on, and %s does not start with it. Use that version, or remove %s.", o.Flag(), since, k.Version, o.Key)
		} else if !etcdflags.Has(release, o.Flag()) {
			k.addWarning(diag.ConfigFlag, k.keyRange(o.Key), "Unknown flag", "etcd %s does not know --%s, and does not start with it. %s", release, o.Flag(), etcdflags.Advice(release, o.Flag()))
		}
	}
}

// checkURLs checks the URLs of the member.
func (k *checker) checkURLs() {
	for _, key := range []string{"listen_peer_urls", "listen_client_urls", "initial_advertise_peer_urls", "advertise_client_urls"} {
		value := k.stringValue(key)
		if value == "" || hasTemplate(value) {
			continue
		}
		for _, s := range splitURLs(value) {
			if problem := urlProblem(s, strings.HasPrefix(key, "listen")); problem != "" {
				k.addWarning(diag.ConfigURL, k.valueRange(key), "Unsuitable URL", "%q %s", s, problem)
			}
		}
	}
}

func urlProblem(s string, listen bool) string {
	u, err := url.Parse(s)
	switch {
	case err != nil:
		return "is not a URL."
	case listen && (u.Scheme == "unix" || u.Scheme == "unixs"):
		return ""
	case u.Scheme != "http" && u.Scheme != "https":
		return "does not begin with http:// or https://."
	case u.Hostname() == "":
		return "has no host."
	case u.Port() == "":
		return "has no port."
	case u.Path != "":
		return fmt.Sprintf("has %q after the port, with which etcd does not start.", u.Path)
	}
	ip, err := netip.ParseAddr(u.Hostname())
	switch {
	case err != nil && listen && u.Hostname() != "localhost":
		return "has a host name, but etcd only listens on IP addresses."
	case err == nil && !listen && ip.IsUnspecified():
		return "is an address to listen on; other machines cannot reach the member there."
	}
	return ""
}

// checkPaths reports files that etcd cannot read in its container.
func (k *checker) checkPaths() {
	for _, o := range k.Options {
		s, ok := o.Value.(string)
		if !ok || !strings.HasPrefix(s, "/") {
			continue
		}
		seen := []string{"/var/lib/etcd", "/etc/ssl/certs", "/usr/share/ca-certificates", "/run"}
		if !slices.ContainsFunc(seen, func(dir string) bool { return s == dir || strings.HasPrefix(s, dir+"/") }) {
			k.addWarning(diag.ConfigContainer, k.valueRange(o.Key), "File not in the container", "etcd runs in a container with only the directories %s of the machine, so it cannot read %s. Use a path in one of them.", strings.Join(seen, ", "), s)
		}
	}
}

// checkAllowedValues checks settings with a fixed list of values. The
// transpilers do not check them.
func (k *checker) checkAllowedValues() {
	for _, w := range []struct {
		key   string
		words []string
	}{
		{"initial_cluster_state", []string{"new", "existing"}},
		{"proxy", []string{"off", "readonly", "on"}},
		{"discovery_fallback", []string{"exit", "proxy"}},
		{"auto_compaction_mode", []string{"periodic", "revision"}},
		{"metrics", []string{"basic", "extensive"}},
	} {
		value := k.stringValue(w.key)
		if value == "" || hasTemplate(value) || slices.Contains(w.words, value) {
			continue
		}
		k.addWarning(diag.ConfigWord, k.valueRange(w.key), "Unknown value", "%s must be one of %s.%s", w.key, strings.Join(lists.Map(w.words, strconv.Quote), ", "), diag.DidYouMean(value, w.words))
	}
}

// Escaped reports whether the warning d no longer applies if Rendering.Escape
// is set.
func Escaped(d engine.Diagnostic) bool { return d.Code == string(diag.ConfigExpanded) }
