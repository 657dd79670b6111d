package etcdunit

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

// keyOf returns the key of a flag in a configuration file, and the section that it is in;
// "" for a key of the file itself. It is the inverse of flagOf.
func keyOf(flag string) (section, key string) {
	if flag == catchUpFlag {
		return "", catchUpKey
	}
	section, key = "client-transport-security", flag
	if rest, ok := strings.CutPrefix(flag, "peer-"); ok {
		section, key = "peer-transport-security", rest
	}
	if allowed := strings.TrimPrefix(strings.TrimPrefix(key, "client-"), "cert-"); strings.HasPrefix(allowed, "allowed-") {
		key = allowed
	}
	known := []string{"cert-file", "key-file", "client-cert-file", "client-key-file", "client-cert-auth", "trusted-ca-file", "auto-tls", "skip-client-san-verification"}
	if slices.Contains(known, key) || strings.HasPrefix(key, "allowed-") {
		return section, key
	}
	return "", flag
}

// findKeys returns the places of a setting in a configuration file.
func findKeys(path, text, flag string) (all []place) {
	section, key := keyOf(flag)
	from, to := 0, len(text)
	if section != "" {
		at := regexp.MustCompile(`(?im)^["']?` + section + `["']?[ \t]*:`).FindStringIndex(text)
		if at == nil {
			return nil
		}
		from, to = at[1], at[1]+blockLength(text, at[1])
	}
	for _, p := range findNames(path, text, asKey, `(?i)(?:^|[{,\s])(["']?`+regexp.QuoteMeta(key)+`["']?)([ \t]*:[ \t]*)`) {
		if p.name[0] >= from && p.value[1] <= to {
			p.section = section
			all = append(all, p)
		}
	}
	return all
}

// addSection adds a setting to a configuration file that does not have its section yet.
func (c *Configuration) addSection(ctx context.Context, flag, value string) (bool, error) {
	section, key := keyOf(flag)
	file := c.configFile()
	if file == "" || section == "" || c.isPackaged(ctx, file) {
		return false, nil
	}
	text := c.wholeLines(ctx, file)
	done, _, err := c.try(ctx, file, text+section+":\n  "+key+": "+place{form: asKey, text: key, name: [2]int{0, len(key)}, section: section}.spell(value)[0]+"\n", flag, value)
	return done, err
}

// blockLength returns the length of a YAML value of several lines: all lines that are
// indented more than that of its key.
func blockLength(text string, from int) int {
	indent := func(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }
	begin := strings.LastIndexByte(text[:from], '\n') + 1
	depth, n := indent(text[begin:]), 0
	for i, line := range slices.Collect(strings.Lines(text[from:])) {
		if i > 0 && strings.TrimSpace(line) != "" && indent(line) <= depth {
			break
		}
		n += len(line)
	}
	n = len(strings.TrimRight(text[from:from+n], " \t\r\n"))
	if !strings.Contains(text[from:from+n], "\n") {
		return 0
	}
	return n
}

// spellYAML writes a value for YAML. Where etcd wants text, a number needs quotes; a list has
// its items in brackets.
func (p place) spellYAML(value string) []string {
	quoted, _ := json.Marshal(value) // every text can be encoded
	kind := etcdflags.KindOf(flagOf(p.section, strings.ToLower(strings.Trim(p.text[p.name[0]:p.name[1]], `"'`))))
	if kind == etcdflags.List && p.quote == "" {
		items, _ := json.Marshal(strings.Split(value, ",")) // likewise
		return []string{string(items)}
	}
	switch p.quote {
	case `"`:
		return []string{string(quoted[1 : len(quoted)-1])}
	case "'":
		return []string{strings.ReplaceAll(value, "'", "''")}
	}
	var plain any
	err := yaml.Unmarshal([]byte(value), &plain)
	text, isText := plain.(string)
	staysSameText := isText && text == value
	isTypedValue := !isText && kind != etcdflags.Text
	if err == nil && (staysSameText || isTypedValue) {
		return []string{value, string(quoted)}
	}
	return []string{string(quoted)}
}
