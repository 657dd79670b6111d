package ssh

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// hostBlocks is what client configurations tell hosts apart by: the patterns of their Host lines.
// For two hosts that match the same ones, ssh -G prints the same but for their names. It takes
// several milliseconds, and an inventory may have a thousand hosts.
type hostBlocks struct {
	patterns []string
	sets     bool // something that Host uses, or that only ssh understands
	apart    bool // anything else may depend on the host, so that ssh has to be asked for each
}

// indifferent are the keywords that change nothing in what ssh -G prints for Host, such as those in
// the configurations that come with an operating system.
var indifferent = []string{
	"addkeystoagent", "ciphers", "compression", "controlmaster", "controlpath", "controlpersist", "forwardagent", "forwardx11",
	"forwardx11trusted", "gssapiauthentication", "gssapidelegatecredentials", "hashknownhosts", "host", "include", "kexalgorithms",
	"loglevel", "macs", "sendenv", "serveralivecountmax", "serveraliveinterval", "tcpkeepalive", "visualhostkey",
}

// defaultSettings is what ssh -G prints without a configuration, as far as Host uses it.
var defaultSettings = settings{
	"userknownhostsfile":   {"~/.ssh/known_hosts ~/.ssh/known_hosts2"},
	"globalknownhostsfile": {"/etc/ssh/ssh_known_hosts /etc/ssh/ssh_known_hosts2"},
}

func (b *hostBlocks) sayNothing() bool { return !b.sets && !b.apart }

// readHostBlocks reads the configurations that ssh reads with these arguments.
func readHostBlocks(program string, args []string) *hostBlocks {
	b := &hostBlocks{}
	if i := slices.Index(args, "-F"); i >= 0 {
		b.read(args[i+1], "", 0)
		return b
	}
	b.read(filepath.Join(accountHome(), ".ssh", "config"), filepath.Join(accountHome(), ".ssh"), 0)
	b.read("/etc/ssh/ssh_config", "/etc/ssh", 0)
	b.apart = b.apart || program != "/usr/bin/ssh" && program != "/bin/ssh" // another one may have its configuration elsewhere
	return b
}

// read adds a file. dir is where it includes files from that have no absolute path; "" if that is not
// known.
func (b *hostBlocks) read(file, dir string, depth int) {
	text, err := input.Read(input.SSHConfig, file)
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	b.apart = b.apart || err != nil || depth > 16
	for line := range strings.Lines(string(text)) {
		if b.apart {
			return
		}
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		end := strings.IndexAny(line, " \t=")
		if end < 0 {
			b.sets = true // ssh reports the mistake
			continue
		}
		keyword, value := strings.ToLower(line[:end]), strings.TrimLeft(line[end:], " \t=")
		b.sets = b.sets || !slices.Contains(indifferent, keyword)
		switch {
		case keyword == "controlpath": // which usually has the name of the host
		case strings.Contains(value, "%"), keyword == "match", strings.HasPrefix(keyword, "canonical"):
			b.apart = true
		case keyword != "host" && keyword != "include":
		case strings.ContainsAny(value, "\"'\\$"):
			b.apart = true
		case keyword == "host":
			b.patterns = append(b.patterns, strings.Fields(value)...)
		default:
			b.include(strings.Fields(value), dir, depth)
		}
	}
}

// include adds the files of an Include line.
func (b *hostBlocks) include(patterns []string, dir string, depth int) {
	for _, p := range patterns {
		if rest, home := strings.CutPrefix(p, "~/"); home {
			p = filepath.Join(accountHome(), rest)
		} else if !filepath.IsAbs(p) && dir != "" {
			p = filepath.Join(dir, p)
		}
		files, err := filepath.Glob(p)
		b.apart = b.apart || err != nil || !filepath.IsAbs(p)
		for _, file := range files {
			b.read(file, dir, depth+1)
		}
	}
}

// group returns the same text for hosts that the configuration does not tell apart.
func (b *hostBlocks) group(host string) string {
	if b.apart || host != strings.ToLower(host) {
		return "host " + host
	}
	matched := lists.Map(b.patterns, func(p string) bool { return matchWildcard(strings.TrimPrefix(p, "!"), host) })
	return fmt.Sprint(matched)
}
