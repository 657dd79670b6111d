package drilltest

import (
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/shellword"
)

// The generator knows no cause of a failure. It applies each of a few operations to each thing that it finds on a
// host. Which of the results keep a member from serving is found by trying.

// change is a reversible fault on one host. Its scripts run in the host's root folder, so their paths begin with a dot.
type change struct {
	name     string // FAMILY:THING:OPERATION; the same on each host
	do, undo string
	thing    string // a regular expression that a text matches if it names what was touched
	file     string // in which that is, if it is no file itself
	live     bool   // etcd is not stopped for it
	lasting  bool   // etcd may make it a part of its data, so the cluster gets no further fault
	labOnly  bool   // a sandbox cannot show it, or etcd might use an address that is not the sandbox's
}

func (c change) family() string { return strings.Split(c.name, ":")[0] }

// layout is where a cluster has etcd on each host.
type layout struct {
	unit, dataDir string
	programs      []string
	configs       []string // the unit's file, and that of the member's settings
}

// surveyed is what the generator has found on a host.
type surveyed struct {
	layout
	texts    map[string]string // of the configs, and of /etc/hosts
	settings []setting
	data     []entry
	flags    []string // all that etcd knows
}

// setting is a flag or a variable of etcd. text is how it is written in file.
type setting struct{ file, text, name, flag, value string }

// entry is a file or folder of the data.
type entry struct{ path, mode, owner string }

var (
	settingText = regexp.MustCompile(`(?m)(?:^Environment="?|^|\s)(--[a-z-]+|ETCD_[A-Z_]+)="?([^"\s]+)"?`)
	helpFlag    = regexp.MustCompile(`(?m)^  --([a-z0-9-]+)`)
	hostsLine   = regexp.MustCompile(`(?m)^(10\.\S+) (\S+)$`)
	number      = regexp.MustCompile(`\d+`)
	lastDigit   = regexp.MustCompile(`\d\D*$`)
	// hasAddress matches the flags that lead to an address, also by their default.
	hasAddress = regexp.MustCompile(`url|discovery|tracing|proxy|^initial-cluster$`)
)

func listSettings(file, text string) (all []setting) {
	for _, m := range settingText.FindAllStringSubmatch(text, -1) {
		flag := strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(strings.TrimPrefix(m[1], "--"), "ETCD_")), "_", "-")
		all = append(all, setting{file: file, text: strings.TrimSpace(m[0]), name: m[1], flag: flag, value: m[2]})
	}
	return all
}

// examine reads a host whose member serves.
func examine(ctx context.Context, m machines, host int, help string) (f surveyed, err error) {
	f = surveyed{layout: m.describe(), texts: map[string]string{}}
	for _, file := range append([]string{"/etc/hosts"}, f.configs...) {
		if f.texts[file], err = m.shell(ctx, host, fmt.Sprintf("[ ! -e .%[1]s ] || cat .%[1]s", file)); err != nil {
			return f, err
		}
		f.settings = append(f.settings, listSettings(file, f.texts[file])...)
	}
	for _, found := range helpFlag.FindAllStringSubmatch(help, -1) {
		f.flags = append(f.flags, found[1])
	}
	out, err := m.shell(ctx, host, "find ."+f.dataDir+` ! -name '*.tmp' -printf '%p %m %U\n'`)
	for line := range strings.Lines(out) {
		words := strings.Fields(line)
		f.data = append(f.data, entry{words[0][1:], words[1], words[2]})
	}
	return f, err
}

// generate returns the changes of a host by name. other is the next host.
func (f surveyed) generate(other surveyed) map[string]change {
	all := map[string]change{}
	for _, c := range slices.Concat(f.changeSettings(other), f.addVariables(), f.addDirectives(), f.takeFiles(),
		f.takeRights(), f.addStrays(), f.closePorts(), f.changeNames(), f.changeMounts()) {
		all[c.name] = c
	}
	return all
}

func write(file, text string) string {
	return fmt.Sprintf("printf %%s %s >.%s", shellword.Quote(text), file)
}

// word returns a regular expression for a text that is no part of a longer name or path.
func word(text string) string {
	return `(?:^|[^\w/-])` + regexp.QuoteMeta(text) + `(?:$|[^\w/.-]|\.(?:\s|$))`
}

func variableOf(flag string) string {
	return "ETCD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// nameOf matches each spelling of a flag, also with a letter too many. A flag of one word is too common without dashes.
func nameOf(flag string) string {
	if strings.Contains(flag, "-") {
		return `(?:^|[^\w-])-*` + flag + `x?(?:$|[^\w-])|` + variableOf(flag) + `X?\b`
	}
	return word("--"+flag) + `|-` + flag + `x|` + variableOf(flag) + `X?\b`
}

func raise(digits string) string {
	return digits[:len(digits)-1] + strconv.Itoa(int(digits[len(digits)-1]-'0'+1)%10)
}

// replace returns the change that replaces a text in a file.
func (f surveyed) replace(name, file, old, with string) change {
	return change{name: name, file: file, do: write(file, strings.Replace(f.texts[file], old, with, 1)), undo: write(file, f.texts[file])}
}

func (f surveyed) changeSettings(other surveyed) (all []change) {
	for i, s := range f.settings {
		add := func(operation, text string, toDefault bool) *change {
			c := f.replace("setting:"+s.name+"@"+path.Base(s.file)+":"+operation, s.file, s.text, text)
			c.thing, c.labOnly = nameOf(s.flag), toDefault && hasAddress.MatchString(s.flag)
			c.undo += "; rm -rf ./*.etcd" // the default of the data directory
			all = append(all, c)
			return &all[len(all)-1]
		}
		add("removed", "", true)
		misspelt := s.name + "x"
		if s.name[0] != '-' {
			misspelt = strings.ToUpper(misspelt)
		}
		add("misspelt", strings.Replace(s.text, s.name, misspelt, 1), true)
		for operation, value := range map[string]string{
			"longer": s.value + "x", "halved": s.value[:len(s.value)/2], "of-other-host": other.settings[i].value,
			"raised": lastDigit.ReplaceAllStringFunc(s.value, func(end string) string { return raise(end[:1]) + end[1:] }),
		} {
			if value == s.value {
				continue
			}
			at := strings.LastIndex(s.text, s.value)
			c := add(operation, s.text[:at]+value+s.text[at+len(s.value):], operation == "halved")
			if operation != "of-other-host" && len(value) > 8 {
				c.thing += "|" + word(value)
			}
			if path.IsAbs(value) { // etcd may make it
				c.do += fmt.Sprintf("; [ -e .%s ] || touch ./.was-new", value)
				c.undo += fmt.Sprintf("; [ ! -e ./.was-new ] || rm -rf ./.was-new .%s", value)
			}
		}
	}
	return all
}

// addLine returns the change that adds a line to the service by a drop-in.
func (f surveyed) addLine(name, line, thing string) change {
	file := "/etc/systemd/system/" + f.unit + ".d/90-local.conf"
	return change{name: name, file: file, thing: thing, do: "mkdir -p ." + path.Dir(file) + "; " + write(file, "[Service]\n"+line+"\n"), undo: "rm ." + file}
}

// variables are those that Go's libraries, the loader and the shell read. The proxy is a closed port of the host.
var variables = strings.Fields(`HTTP_PROXY=http://127.0.0.1:3128 HTTPS_PROXY=http://127.0.0.1:3128 ALL_PROXY=http://127.0.0.1:3128
	GOMAXPROCS=1 GOMEMLIMIT=1 GOMEMLIMIT=1G GOGC=x GODEBUG=fips140=only GODEBUG=http2server=0 GRPC_GO_LOG_SEVERITY_LEVEL=x
	PATH=/none TMPDIR=/none TZ=x LD_PRELOAD=/none SSL_CERT_FILE=/none NOTIFY_SOCKET=/none`)

// addVariables sets those, and each flag of etcd to 1, which is a number, a truth value and a name.
func (f surveyed) addVariables() (all []change) {
	for _, v := range variables {
		c := f.addLine("environment:"+v, "Environment="+v, `\b`+strings.Split(v, "=")[0]+`\b`)
		c.labOnly = true
		all = append(all, c)
	}
	for _, flag := range f.flags {
		c := f.addLine("flag:"+variableOf(flag)+"=1", "Environment="+variableOf(flag)+"=1", nameOf(flag))
		c.undo += "; rm -rf ./1 ./1.tmp"
		c.labOnly = hasAddress.MatchString(flag)
		all = append(all, c)
	}
	return all
}

// directives are those of systemd 252 for limits, time-outs and hardening, with strict values. DATA and PROGRAM
// stand for the folders of these.
var directives = map[string]string{
	"LimitCPU LimitNPROC TasksMax":                 "1",
	"LimitNOFILE":                                  "8 16 100",
	"LimitFSIZE LimitDATA LimitAS LimitRSS":        "4K 20M",
	"LimitSTACK LimitMEMLOCK MemoryMax MemoryHigh": "16K",
	"LimitLOCKS LimitSIGPENDING":                   "0",
	"TimeoutStartSec TimeoutSec RuntimeMaxSec":     "10ms",
	"WatchdogSec":                                  "100ms",
	"CPUQuota":                                     "1%",
	"ProtectSystem":                                "full strict",
	"ProtectHome ProtectClock ProtectHostname ProtectKernelTunables ProtectControlGroups NoNewPrivileges DynamicUser": "yes",
	"PrivateTmp PrivateDevices PrivateNetwork PrivateUsers MemoryDenyWriteExecute RestrictNamespaces LockPersonality": "yes",
	"ReadOnlyPaths InaccessiblePaths NoExecPaths TemporaryFileSystem":                                                 "DATA PROGRAM /etc",
	"RestrictAddressFamilies":        "AF_UNIX AF_INET6 ~AF_UNIX ~AF_NETLINK",
	"SystemCallFilter":               "~@network-io ~@sync ~@resources ~@privileged ~@io-event @basic-io",
	"IPAddressDeny SocketBindDeny":   "any",
	"CapabilityBoundingSet":          "CAP_NET_BIND_SERVICE",
	"User Group SupplementaryGroups": "nobody none",
	"WorkingDirectory RootDirectory": "/none /tmp",
}

func (f surveyed) addDirectives() (all []change) {
	folders := strings.NewReplacer("DATA", f.dataDir, "PROGRAM", path.Dir(f.programs[0]))
	for names, values := range directives {
		for name := range strings.FieldsSeq(names) {
			for value := range strings.FieldsSeq(values) {
				c := f.addLine("directive:"+name+"="+value, name+"="+folders.Replace(value), `\b`+name+`\b`)
				c.labOnly = true
				all = append(all, c)
			}
		}
	}
	return all
}

// takeFiles moves away each file that the unit or the settings name, and may leave something in its place.
func (f surveyed) takeFiles() (all []change) {
	files := slices.Concat(f.programs, f.configs)
	for _, s := range f.settings {
		if strings.HasSuffix(s.flag, "-file") {
			files = append(files, s.value)
		}
	}
	for _, file := range files {
		for operation, script := range map[string]string{
			"missing": ":", "empty": ": >$f; chmod 755 $f", "cut": "head -c 100 ./.away >$f; chmod 755 $f", "no-rights": "cp -L ./.away $f; chmod 0 $f",
		} {
			all = append(all, change{
				name: "file:" + file + ":" + operation, thing: word(file), labOnly: operation == "no-rights" || slices.Contains(f.configs, file),
				do: "f=." + file + "; mv $f ./.away; " + script, undo: "mv -f ./.away ." + file,
			})
		}
	}
	return all
}

func (f surveyed) takeRights() (all []change) {
	for _, e := range f.data {
		for operation, command := range map[string]string{"none": "chmod 0", "read-only": "chmod a-w", "of-root": "chown 0"} {
			all = append(all, change{
				name: "rights:" + e.path + ":" + operation, thing: word(e.path), labOnly: true,
				do: command + " ." + e.path, undo: fmt.Sprintf("chmod %s .%[2]s; chown %s .%[2]s", e.mode, e.path, e.owner),
			})
		}
	}
	return all
}

// addStrays puts something beside each file and folder of the data: under a name that is made of its name, or under
// one that etcd uses in that folder.
func (f surveyed) addStrays() (all []change) {
	const later = "0000000000000009-0000000000000fff"
	usual := map[string][]string{"member": {"proxy"}, "db": {later + ".snap", later[17:] + ".snap.db"}}
	for _, e := range f.data[1:] {
		dir, base := path.Split(e.path)
		for _, name := range append(usual[base], base+".tmp", number.ReplaceAllStringFunc(base, raise)) {
			for kind, script := range map[string]string{"garbage": "seq 999 >$f", "folder": "mkdir $f", "copy": "cp -r --sparse=always ." + e.path + " $f"} {
				if stray := dir + name; name != base {
					c := change{
						name: "stray:" + stray + ":" + kind, thing: word(stray) + "|" + word(name),
						do: fmt.Sprintf("f=.%s; %s; chown -R %s $f", stray, script, e.owner), undo: fmt.Sprintf("rm -rf .%[1]s .%[1]s.broken", stray),
					}
					// etcd takes garbage at the end of its log for a torn write, empties that file, and goes on in it.
					// If it has a snapshot, it fails instead, and the file stays empty.
					if c.lasting = kind == "garbage" && path.Ext(name) == ".wal"; c.lasting {
						c.undo = fmt.Sprintf("if [ ! -s .%[1]s ] || seq 999 | cmp -s - .%[1]s; then %[2]s; fi", stray, c.undo)
					}
					all = append(all, c)
				}
			}
		}
	}
	return all
}

// closePorts drops or refuses the packets of each port at which etcd listens, or has another program listen there.
func (f surveyed) closePorts() (all []change) {
	for _, s := range f.settings {
		if !strings.HasPrefix(s.flag, "listen-") {
			continue
		}
		port := s.value[strings.LastIndex(s.value, ":")+1:]
		for direction, ends := range map[string]string{"in": "sport", "out": "dport", "both": "sport dport"} {
			for _, action := range []string{"blackhole", "prohibit"} {
				rules := fmt.Sprintf("for end in %s; do ip rule %%s ipproto 6 $end %s %s; done", ends, port, action)
				all = append(all, change{
					name: "port:" + port + ":" + direction + "-" + action, thing: `\b` + port + `\b`, live: true, labOnly: true,
					do: fmt.Sprintf(rules, "add"), undo: fmt.Sprintf(rules, "del"),
				})
			}
		}
		const units = "/etc/systemd/system/other"
		all = append(all, change{
			name: "port:" + port + ":taken", thing: `\b` + port + `\b`, labOnly: true,
			do: write(units+".socket", "[Socket]\nListenStream="+port+"\nAccept=yes\nTriggerLimitIntervalSec=0\n[Install]\nWantedBy=sockets.target\n") + "; " +
				write(units+"@.service", "[Service]\nExecStart=/bin/sleep 30\n") + "; systemctl enable -q --now other.socket",
			undo: "systemctl disable -q --now other.socket; systemctl stop 'other@*'; rm ." + units + "*",
		})
	}
	return all
}

// changeNames changes the host's own name, and what it knows of the names of the members.
func (f surveyed) changeNames() (all []change) {
	const file = "/etc/hosts"
	for _, m := range hostsLine.FindAllStringSubmatch(f.texts[file], -1) {
		for operation, line := range map[string]string{"removed": "", "raised": raise(m[1]) + " " + m[2], "loopback": "127.0.1.1 " + m[2]} {
			c := f.replace("name:"+m[2]+":"+operation, file, m[0], line)
			c.thing, c.labOnly = word(file)+"|(?:lookup|resolve) "+m[2], true
			all = append(all, c)
		}
	}
	emptied := f.replace("name:all:removed", file, f.texts[file], "")
	emptied.thing, emptied.labOnly = word(file)+"|(?:lookup|resolve) ", true
	return append(all, emptied, change{
		name: "name:own:changed", thing: `\belsewhere\b`, file: "/etc/hostname", labOnly: true,
		do: "mv etc/hostname .away; echo elsewhere >etc/hostname; hostname elsewhere", undo: "mv .away etc/hostname; hostname -F etc/hostname",
	})
}

// changeMounts takes the disk of the data away or uses it up, and hides each folder of the data under an empty disk.
func (f surveyed) changeMounts() (all []change) {
	const (
		empty   = "mountpoint -q " + labMount + " || find " + labMount + " -mindepth 1 -delete" // what etcd has begun on the root disk
		mount   = "systemctl daemon-reload; " + empty + "; mount " + labMount
		remount = "mount -o remount,%s " + labDisk
	)
	add := func(name, what, do, undo string) {
		all = append(all, change{name: "mount:" + name, thing: what, file: "/etc/fstab", labOnly: true, do: do, undo: undo})
	}
	unreserve := "rm -f ." + f.dataDir + "/member/wal/*.tmp; " // as etcd does when it is stopped
	mountAt := func(dir string) string { return `(?i)mount.*` + word(dir) + `|` + word(dir) + `.*mount` }
	add("disk:fails", mountAt(labMount), "systemctl mask -q var-lib-etcd.mount; umount "+labMount, "systemctl unmask -q var-lib-etcd.mount; "+mount)
	add("disk:forgotten", mountAt(labMount), "cp etc/fstab .away; : >etc/fstab; umount "+labMount, "mv .away etc/fstab; "+mount)
	add("disk:read-only", "read-only", fmt.Sprintf(remount, "ro"), fmt.Sprintf(remount, "rw"))
	add("disk:no-space", "is full|no space", unreserve+fmt.Sprintf(remount, "size=$(df -B1 --output=used "+labDisk+" | tail -1 | xargs)"), fmt.Sprintf(remount, "size="+labDiskSize))
	add("disk:no-inodes", "inodes", unreserve+"seq -f "+labDisk+"/other%g 999 | xargs touch 2>/dev/null || :", "rm "+labDisk+"/other*")
	for _, e := range f.data {
		if e.mode == "700" && e.path != labMount { // systemd takes one entry for a folder
			options := fmt.Sprintf("size=%s,mode=700,uid=%s,x-systemd.before=%s", labDiskSize, e.owner, f.unit)
			do := fmt.Sprintf("cp etc/fstab .away; echo tmpfs %[1]s tmpfs %s >>etc/fstab; mount %[1]s", e.path, options)
			add(e.path+":hidden", mountAt(e.path), do, "mv .away etc/fstab; umount "+e.path)
		}
	}
	return all
}

// TestGenerate: each setting is found in both spellings, and a sandbox gets no change that leads to another address.
func TestGenerate(t *testing.T) {
	find := func(host string) surveyed {
		text := "Environment=\"ETCD_DATA_DIR=/d\"\nETCD_NAME=\"m" + host + "\"\nExecStart=/etcd \\\n  --listen-peer-urls=\"http://127.9.9." + host + ":2380\"\n"
		return surveyed{
			unit: "etcd.service", dataDir: "/d", programs: []string{"/etcd"}, configs: []string{"/unit"},
			texts: map[string]string{"/unit": text}, settings: listSettings("/unit", text), data: []entry{{"/d", "700", "1"}}, flags: []string{"discovery-srv"},
		}
	}
	all := find("1").generate(find("2"))
	for name, want := range map[string]string{
		"setting:ETCD_DATA_DIR@unit:longer":             `"ETCD_DATA_DIR=/dx"`,
		"setting:ETCD_DATA_DIR@unit:misspelt":           `"ETCD_DATA_DIRX=/d"`,
		"setting:ETCD_NAME@unit:of-other-host":          `ETCD_NAME="m2"`,
		"setting:--listen-peer-urls@unit:raised":        `"http://127.9.9.1:2381"`,
		"setting:--listen-peer-urls@unit:of-other-host": `"http://127.9.9.2:2380"`,
	} {
		if c := all[name]; !strings.Contains(c.do, want) || strings.Contains(c.undo, want) || c.labOnly {
			t.Errorf("%s: got %+v, want %s on any host, of %v", name, c, want, slices.Sorted(maps.Keys(all)))
		}
	}
	for _, name := range []string{"setting:--listen-peer-urls@unit:removed", "setting:--listen-peer-urls@unit:halved", "file:/unit:missing", "flag:ETCD_DISCOVERY_SRV=1"} {
		if !all[name].labOnly {
			t.Errorf("a sandbox gets %s", name)
		}
	}
	for text, want := range map[string]bool{"--cert-file=/a": true, "no cert-file.": true, "ETCD_CERT_FILE in": true, "--peer-cert-file=/a": false, "ETCD_PEER_CERT_FILE": false} {
		if got := regexp.MustCompile(nameOf("cert-file")).MatchString(text); got != want {
			t.Errorf("%q names cert-file: got %t, want %t", text, got, want)
		}
	}
}
