package proc

import (
	"cmp"
	"encoding/hex"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// observation is a part of the script's output: the rest of each line, by its first word.
type observation map[string][]string

func parseObservation(text string) observation {
	f := observation{}
	for line := range strings.SplitSeq(text, "\n") {
		key, rest, _ := strings.Cut(line, " ")
		f[key] = append(f[key], rest)
	}
	return f
}

func (f observation) first(key string) string { return cmp.Or(f[key]...) }

func parseHost(printed string) Host {
	parts := strings.Split(printed, "\nprocess ")
	host := parseObservation(parts[0])
	h := Host{Concealed: host["concealed"] != nil, Sandbox: host["root"] != nil, Immutable: host["immutable"] != nil}
	for _, part := range parts[1:] {
		for _, root := range host["root"] { // a sandbox puts it before paths, also within values
			part = strings.NewReplacer(root+"/", "/", root, "/").Replace(part)
		}
		if h.Sandbox {
			part = restoreWildcards(part)
		}
		if p, ok := parseProcess(host, parseObservation("process "+part)); ok {
			h.Processes = append(h.Processes, p)
		}
	}
	slices.SortFunc(h.Processes, func(a, b Process) int { return a.PID - b.PID })
	return h
}

// A sandbox lets etcd listen on the address of its host in the place of 0.0.0.0 and [::], and spells that address in
// these ways. It may also have moved etcd's usual ports by a multiple of 10000.
var sandboxWildcard = lazyregexp.New(`://\[(0?)::ffff:127[0-9.]+\]:(?:[1-4](2379|2380)\b)?`)

// restoreWildcards returns a text with the URLs as the settings of a sandbox's host have them.
func restoreWildcards(text string) string {
	return sandboxWildcard.ReplaceAllStringFunc(text, func(mapped string) string {
		found := sandboxWildcard.FindStringSubmatch(mapped)
		if found[1] != "" {
			return "://[::]:" + found[2]
		}
		return "://0.0.0.0:" + found[2]
	})
}

// etcdName matches the names under which etcd is installed, such as etcd3 and etcd-v3.5.9.
var etcdName = lazyregexp.New(`^etcd([._-]?v?[0-9].*)?$`)

// HasEtcdName reports whether a file is named like an etcd binary.
func HasEtcdName(file string) bool { return etcdName.MatchString(path.Base(file)) }

// parseProcess returns false for a process that is no server of etcd.
func parseProcess(host, f observation) (p Process, ok bool) {
	// The ID, and then the fields of proc_pid_stat(5) from the third on.
	stat := strings.Fields(f.first("process"))
	const state, start = 1, 20
	if len(stat) <= start || stat[state] == "Z" {
		return p, false
	}
	p = Process{
		PID: int(parseNumber(stat[0])), Frozen: stat[state] == "T" || f["frozen"] != nil, Began: parseStart(host.first("clock"), stat[start]),
		Argv: strings.Split(strings.TrimSuffix(f.first("argv"), "\x01"), "\x01"),
		Unit: findUnit(host["top"], f["cgroup"]), Contained: f["contained"] != nil, Stalled: f["stalled"] != nil,
	}
	p.Ancestors = lists.Map(f["ancestor"], func(id string) int { return int(parseNumber(id)) })
	if f["environ"] != nil {
		p.Env = map[string]string{}
	}
	for _, v := range f["variable"] {
		name, value, _ := strings.Cut(v, "=")
		p.Env[name] = value
	}
	p.setFiles(f)
	p.setNetwork(f)
	p.setSockets(f, strings.TrimSpace(host.first("order")) == "0100")
	hasData := len(p.Logs) > 0 || strings.HasSuffix(p.Database.Path, "/"+rawformat.DatabaseFile)
	if hasData && len(p.Listeners) > 0 { // the flags of the etcd that is built into this program follow a command
		for len(p.Argv) > 1 && (p.Argv[1] == "--" || !strings.HasPrefix(p.Argv[1], "-")) {
			p.Argv = slices.Delete(p.Argv, 1, 2)
		}
		return p, true
	}
	isOther := func(w string) bool {
		return w == "grpc-proxy" || w == "gateway" || strings.TrimLeft(w, "-") == "version"
	}
	return p, HasEtcdName(p.Argv[0]) && (len(p.Argv) == 1 || !isOther(p.Argv[1]))
}

// parseNumber returns 0 for what is no number.
func parseNumber(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// parseStart returns when a process began, from the host's time and ticks since its boot, and the ticks from the boot to then.
func parseStart(clock, ticks string) time.Time {
	const ticksPerSecond = 100 // on all processors that etcd supports
	nowText, uptimeText, _ := strings.Cut(clock, " ")
	now, err := strconv.ParseFloat(nowText, 64)
	uptime, uptimeErr := strconv.ParseFloat(uptimeText, 64)
	if err != nil || uptimeErr != nil {
		return time.Time{}
	}
	return time.UnixMilli(int64(1000 * (now - (uptime-float64(parseNumber(ticks)))/ticksPerSecond)))
}

// findUnit returns the outermost unit in the cgroups of a process, below those of the host's systemd.
func findUnit(tops, cgroups []string) string {
	for i, cgroup := range cgroups {
		if i < len(tops) {
			cgroup = strings.TrimPrefix(cgroup, strings.TrimSuffix(tops[i], "init.scope"))
		}
		for name := range strings.SplitSeq(cgroup, "/") {
			if ext := path.Ext(name); ext == ".service" || ext == ".scope" {
				return name
			}
		}
	}
	return ""
}

func (p *Process) setFiles(f observation) {
	files := map[string]File{} // by descriptor, or "exe" and "cwd"
	for _, line := range f["link"] {
		name, target, _ := strings.Cut(line, " ")
		target, deleted := strings.CutSuffix(target, " (deleted)")
		files[name] = File{Path: target, Deleted: deleted, Hidden: slices.Contains(f["hidden"], name)}
	}
	for _, line := range f["inode"] {
		switch w := strings.SplitN(line, " ", 6); { // the path, the inode, and the owner in numbers and in names
		case len(w) < 6:
		case strings.Contains(w[0], "/fd/"):
			file := files[path.Base(w[0])]
			file.Inode = parseNumber(w[1])
			files[path.Base(w[0])] = file
		default:
			p.User, p.Group = strings.Replace(w[4], "UNKNOWN", w[2], 1), strings.Replace(w[5], "UNKNOWN", w[3], 1)
		}
	}
	p.Program, p.Dir = files["exe"], files["cwd"].Path
	// A database that was renamed is known by its lock. For a moment, etcd has both an old and a new one open.
	best := 0
	for _, fd := range slices.Sorted(maps.Keys(files)) {
		file, rank := files[fd], 0
		switch isNamed := strings.HasSuffix(file.Path, "/"+rawformat.DatabaseFile); {
		case path.Ext(file.Path) == ".wal":
			p.Logs = append(p.Logs, file)
		case isNamed && !file.Deleted:
			rank = 3
		case isNamed:
			rank = 2
		case slices.Contains(f["locked"], fd) && !strings.Contains(path.Base(file.Path), ".tmp"):
			rank = 1
		}
		if rank > best {
			p.Database, best = file, rank
		}
	}
	slices.SortFunc(p.Logs, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\134`, `\`).Replace
	p.volumes = map[string]string{}
	for _, line := range f["volume"] {
		inside, outside, _ := strings.Cut(line, " ")
		p.volumes[unescape(inside)] = unescape(outside)
	}
}

var containerID = lazyregexp.New(`[0-9a-f]{64}`)

func (p *Process) setNetwork(f observation) {
	p.Isolated = f["isolated"] != nil
	if ids := containerID.FindAllString(strings.Join(f["cgroup"], " "), -1); len(ids) > 0 {
		p.Container = ids[len(ids)-1] // the host may be a container too
	}
	for _, text := range f["address"] {
		if address, err := netip.ParseAddr(text); err == nil {
			p.Addresses = append(p.Addresses, address)
		}
	}
	for _, digits := range f["address6"] {
		p.Addresses = append(p.Addresses, ParseAddress(digits, true).Addr())
	}
}

func (p *Process) setSockets(f observation, bigEndian bool) {
	p.Listeners = lists.Map(f["listens"], func(text string) netip.AddrPort { return ParseAddress(text, bigEndian) })
	slices.SortFunc(p.Listeners, netip.AddrPort.Compare)
	for _, line := range f["connection"] {
		if w := strings.Fields(line); len(w) == 3 {
			p.Connections = append(p.Connections, Link{ParseAddress(w[0], bigEndian), ParseAddress(w[1], bigEndian), w[2] != "out"})
		}
	}
	for _, line := range f["accepted"] {
		at, from, _ := strings.Cut(line, " ")
		p.Accepted = append(p.Accepted, Connection{ParseAddress(at, bigEndian), ParseAddress(from, bigEndian).Addr()})
	}
}

// ParseAddress parses an address of /proc/net/tcp, whose words of four bytes are in the host's byte order.
func ParseAddress(text string, bigEndian bool) netip.AddrPort {
	digits, portDigits, _ := strings.Cut(text, ":")
	bytes, _ := hex.DecodeString(digits) // what is not an address matches nothing
	if !bigEndian {
		for word := range slices.Chunk(bytes, 4) {
			slices.Reverse(word)
		}
	}
	address, _ := netip.AddrFromSlice(bytes)
	port, _ := strconv.ParseUint(portDigits, 16, 16)
	return netip.AddrPortFrom(address.Unmap(), uint16(port))
}
