package bugreport

import (
	"cmp"
	"fmt"
	"io/fs"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/playbooks"
)

// Kind is what a name is for. Its replacement says so: "host-3".
type Kind string

// The kinds of names.
const (
	Host    Kind = "host"
	User    Kind = "user"
	Cluster Kind = "cluster"
	Domain  Kind = "domain"
	Label   Kind = "label" // of a host, a group or a place for backups
	Folder  Kind = "folder"
	address Kind = "address"
)

// Names replaces names and addresses by neutral ones, always the same by the same. Add all names and
// texts before the first call of Replace.
type Names struct {
	kinds    map[string]Kind // by name in lower case
	order    []string
	ordinary map[string]bool
	kept     []string // ordinary words that were added
	aliases  map[string]string
	byFirst  map[byte][]string // names by their first byte, longest first
}

// NewNames returns an empty Names. Words of the playbooks that come with the program say nothing about a
// user, and stay.
func NewNames() *Names {
	n := &Names{kinds: map[string]Kind{}, ordinary: map[string]bool{}}
	for w := range strings.FieldsSeq(vocabulary) {
		n.ordinary[w] = true
	}
	// The files are a part of the program, so none is missing.
	_ = fs.WalkDir(playbooks.FS, ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		n.ordinary[strings.TrimSuffix(path.Base(name), path.Ext(name))] = true
		src, err := fs.ReadFile(playbooks.FS, name)
		for _, w := range plainWords.FindAllString(string(src), -1) {
			n.ordinary[w] = true
		}
		for _, d := range domains.FindAllString(string(src), -1) {
			n.ordinary[d] = true
		}
		return err
	})
	return n
}

// vocabulary is words that journals, plans and inventories have of themselves.
const vocabulary = `abort aborted already answer answers args assert at attempt begun bool boolean budget by call cause change changed
changes check checks cluster clusters confirm connection contacts control counts debian default demo destroy done effect end epoch
executed expected fail failed false file found gone group groups guard hash home host hosts how id incarnation inputs intent
interrupted inventory invocation journal key kind labels language learner line list local localhost loop map members message name
names none null number object ok open operation order output outputs override partial path peers phase place plan playbook
playbooks quorum read reconciled recorded refused removed rescue rescued rescuing results resume root run running runs sandbox
sensitive set settings skipped sources spare spares spec srv ssh state status step steps stop string sudo summary task tasks text
there s3 ssh api auth tls notify backup keep url tmp tool true tuple type unchanged unit unknown usr value values var vars verdict version warning work etc opt lib
ca cert client server peer password env left_out example.com example.org github.com etcd.io removed.invalid`

var (
	plainWords = lazyregexp.New(`\b[a-z]{2,}\b`)
	// domains are names of the public DNS, and of the usual private ones.
	domains  = lazyregexp.New(`(?i)\b(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?\.)+(?:com|net|org|info|biz|io|dev|app|cloud|ai|co|eu|de|at|ch|fr|it|es|nl|be|uk|ie|dk|se|no|fi|pl|cz|pt|ru|ua|us|ca|mx|br|ar|au|nz|jp|cn|hk|tw|kr|in|sg|za|edu|gov|mil|int|arpa|internal|intern|intra|intranet|local|lan|corp|home|private|invalid|example)\b`)
	urlHosts = lazyregexp.New(`://(?:[^/@\s"'\\]*@)?([A-Za-z0-9][A-Za-z0-9.-]*)`)
	mails    = lazyregexp.New(`([A-Za-z0-9._+-]+)@[A-Za-z0-9][A-Za-z0-9.-]*\.[A-Za-z]{2,}`)
	homes    = lazyregexp.New(`/(?:home|Users)/([A-Za-z0-9._-]+)`)
	numbers  = lazyregexp.New(`(?:^|[^0-9A-Za-z_:.])([0-9A-Fa-f:.]*[:.][0-9A-Fa-f:.]*)(?:$|[^0-9A-Za-z_])`)
	// settings of an inventory name files, folders and places.
	settings = lazyregexp.New(`(?:_files?|known_hosts|dir|directory|template|signers|bucket|prefix|region|profile|roots)\s*=\s*(?:"[^"]*"|\[[^\]]*\])`)
	quoted   = lazyregexp.New(`"([^"]*)"`)
	// references of a playbook look like domains: local.dev.
	references = lazyregexp.New(`^(?:task|local|var|host|group|cluster|run|each|target|self|error|member)\.[^.]+$`)
)

// Add adds a name. What is too short, a path or a text with spaces is no name.
func (n *Names) Add(k Kind, name string) {
	low := strings.ToLower(strings.Trim(name, ". "))
	switch {
	case len(low) < 2 || strings.ContainsAny(low, " /\\\"\n\t,"):
		return
	case n.kinds[low] != "":
		return
	case n.ordinary[low]:
		n.kept = lists.AppendNew(n.kept, low)
		return
	}
	if a, err := netip.ParseAddr(low); err == nil {
		if isNeutral(a) {
			return
		}
		k = address
	} else if strings.Trim(low, "0123456789.") == "" { // a version, or a number
		return
	}
	n.kinds[low] = k
	n.order = append(n.order, low)
	if k == address {
		return
	}
	first, rest, dotted := strings.Cut(low, ".")
	switch {
	case dotted && (k == Domain || strings.Contains(rest, ".")):
		if strings.Contains(rest, ".") {
			n.Add(Host, first)
			n.Add(Domain, rest)
		} else {
			n.Add(Domain, first) // the name of a company, which stands in other places too
		}
	case dotted:
		n.Add(k, first)
	}
}

// AddPath adds the folders and the name of a file on the operator's machine.
func (n *Names) AddPath(file string) {
	for part := range strings.SplitSeq(strings.TrimSuffix(file, path.Ext(file)), "/") {
		n.Add(Folder, part)
	}
}

// ScanInventory adds the names of files and of other places in an inventory.
func (n *Names) ScanInventory(src string) {
	for _, setting := range settings.FindAllString(src, -1) {
		for _, m := range quoted.FindAllStringSubmatch(setting, -1) {
			n.AddPath(m[1])
		}
	}
}

// Scan adds the addresses, the domains and the users that a text shows to be such.
func (n *Names) Scan(text string) {
	for _, m := range urlHosts.FindAllStringSubmatch(text, -1) {
		n.Add(Host, m[1])
	}
	for _, d := range domains.FindAllString(text, -1) {
		if !references.MatchString(d) {
			n.Add(Domain, d)
		}
	}
	for _, m := range mails.FindAllStringSubmatch(text, -1) {
		n.Add(User, m[1])
	}
	for _, m := range homes.FindAllStringSubmatch(text, -1) {
		n.Add(User, m[1])
	}
	for _, a := range addressesIn(text) {
		n.Add(address, a.String())
	}
}

// addressesIn returns the addresses in a text. What else looks like one is none: versions and times.
func addressesIn(text string) (all []netip.Addr) {
	for from := 0; ; {
		at := numbers.FindStringSubmatchIndex(text[from:])
		if at == nil {
			return all
		}
		m := text[from+at[2] : from+at[3]]
		from += at[3] // what follows an address can precede the next one
		a, err := netip.ParseAddr(strings.TrimSuffix(strings.Trim(m, "."), "."))
		if err != nil { // perhaps with a port, or before a colon
			host, _, _ := strings.Cut(m, ":")
			a, err = netip.ParseAddr(host)
		}
		if err == nil {
			all = append(all, a)
		}
	}
}

// isNeutral reports whether an address is the same on every machine.
func isNeutral(a netip.Addr) bool {
	return a.IsUnspecified() || a == netip.AddrFrom4([4]byte{127, 0, 0, 1}) || a == netip.IPv6Loopback() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255})
}

// choose chooses the replacements.
func (n *Names) choose() {
	if n.aliases != nil {
		return
	}
	n.aliases, n.byFirst = map[string]string{}, map[byte][]string{}
	count := map[Kind]int{}
	next := func(k Kind) string {
		for {
			count[k]++
			if alias := fmt.Sprintf("%s-%d", k, count[k]); n.kinds[alias] == "" {
				return alias
			}
		}
	}
	v4, v6 := netip.MustParseAddr("198.18.0.0"), netip.MustParseAddr("2001:db8::") // of no real host
	free := func(a *netip.Addr) string {
		for *a = a.Next(); n.kinds[a.String()] != ""; *a = a.Next() {
		}
		return a.String()
	}
	for _, name := range n.order {
		switch k := n.kinds[name]; {
		case k == address && strings.Contains(name, ":"):
			n.aliases[name] = free(&v6)
		case k == address:
			n.aliases[name] = free(&v4)
		case !strings.Contains(name, "."):
			n.aliases[name] = next(k)
		}
	}
	// The shorter ones first: a longer one ends with the replacement of a shorter one.
	dotted := slices.DeleteFunc(slices.Clone(n.order), func(name string) bool { return n.aliases[name] != "" })
	slices.SortStableFunc(dotted, func(a, b string) int { return strings.Count(a, ".") - strings.Count(b, ".") })
	for _, name := range dotted {
		first, rest, _ := strings.Cut(name, ".")
		if parent := n.aliases[rest]; parent != "" && strings.Contains(rest, ".") {
			n.aliases[name] = cmp.Or(n.aliases[first], first) + "." + parent
			continue
		}
		n.aliases[name] = cmp.Or(n.aliases[first], next(Domain)) + ".example"
	}
	for name := range n.aliases {
		n.byFirst[name[0]] = append(n.byFirst[name[0]], name)
	}
	for _, names := range n.byFirst {
		slices.SortFunc(names, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	}
}

// Replace returns a text with all names replaced.
func (n *Names) Replace(text string) string {
	n.choose()
	var b strings.Builder
	for i := 0; i < len(text); {
		if name := n.at(text, i); name != "" {
			b.WriteString(n.aliases[name])
			i += len(name)
		} else {
			b.WriteByte(text[i])
			i++
		}
	}
	return b.String()
}

// at returns the name that begins at text[i]; "" if none does.
func (n *Names) at(text string, i int) string {
	for _, name := range n.byFirst[lower(text[i])] {
		end := i + len(name)
		if end > len(text) || !strings.EqualFold(text[i:end], name) {
			continue
		}
		beginsWord := i == 0 || isApart(text[i-1], text[i], len(name))
		endsWord := end == len(text) || isApart(text[end], text[end-1], len(name))
		if beginsWord && endsWord {
			return name
		}
	}
	return ""
}

// isApart reports whether a neighbour does not belong to a name that has the byte edge there. A long
// name is recognized within words too: a1b2c3 in backup_a1b2c3x.
func isApart(neighbour, edge byte, length int) bool {
	digit := func(c byte) bool { return '0' <= c && c <= '9' }
	letter := func(c byte) bool { return 'a' <= lower(c) && lower(c) <= 'z' }
	const long = 6
	if length >= long {
		return !digit(neighbour) || !digit(edge)
	}
	return !digit(neighbour) && !letter(neighbour)
}

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// Left returns the names and addresses that a text still has after Replace. It should have none.
func (n *Names) Left(text string) []string {
	n.choose()
	var left []string
	for i := range len(text) {
		if name := n.at(text, i); name != "" {
			left = append(left, name)
		}
	}
	ours := map[string]bool{}
	for _, alias := range n.aliases {
		ours[alias] = true
	}
	for _, a := range addressesIn(text) {
		if !isNeutral(a) && !ours[a.String()] {
			left = append(left, a.String())
		}
	}
	return lists.Union(left)
}

// Describe says what was replaced, and what was not.
func (n *Names) Describe() string {
	n.choose()
	addresses := 0
	for _, k := range n.kinds {
		if k == address {
			addresses++
		}
	}
	text := fmt.Sprintf("%d names and %d addresses are replaced, and none of them is left.", len(n.kinds)-addresses, addresses)
	if len(n.kept) > 0 {
		slices.Sort(n.kept)
		text += " These names are ordinary words, and were not replaced: " + strings.Join(n.kept, ", ") + "."
	}
	return text
}
