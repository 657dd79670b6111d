package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// usualUnits are the names of etcd's unit in the packages and guides that are common.
// Container Linux always has etcd-member.service, whether it is used or not.
var usualUnits = []string{"etcd.service", "etcd-member.service", "etcd3.service", "etcd2.service"}

// unitDir has the units of a site, some of which have names of their own.
const unitDir = "/etc/systemd/system"

// An instance of a template, such as etcd@pg.service, has no unit file. It has a link in enabledDir if
// it is enabled, and one in startedDir while it runs.
const (
	enabledDir = unitDir + "/multi-user.target.wants"
	startedDir = "/run/systemd/units"
)

// coreosWrapper is the script that starts etcd on Container Linux and Flatcar.
const coreosWrapper = "/usr/lib/coreos/etcd-wrapper"

// FindInstallation determines how etcd is installed on a host: it chooses the unit, and returns a view of
// ReadHost. named is the unit that the inventory names; "" means the one that runs etcd, else one that
// is enabled, else one that has the settings of a member. The result has no Unit if etcd runs without one, and
// is empty if the host has no etcd. An error says what could not be read.
//
// r is to remember what it was asked, see conn.Remember: while systemd answers, much is read that the
// settings of a unit usually depend on.
func FindInstallation(ctx context.Context, r conn.Reader, named string) (engine.Installation, error) {
	if named == engine.StaticPod {
		return readPodInstallation(ctx, r)
	}
	if engine.IsComposeService(named) {
		return readComposeInstallation(ctx, r, named)
	}
	names := usualUnits
	if named != "" {
		names = []string{named}
	}
	processes := beginListing(ctx, r)
	defer processes()
	site := conn.Glance{What: conn.ReadDir, Path: unitDir}
	enabled := conn.Glance{What: conn.ReadDir, Path: enabledDir}
	var reads sync.WaitGroup
	reads.Go(func() {
		configs := []*conn.Glance{{What: conn.ReadFile, Path: k3sData + "/config"}, {What: conn.ReadFile, Path: rke2Data + "/config"}}
		conn.LookAt(ctx, r, slices.Concat(managerReads(), configs, []*conn.Glance{&site, &enabled}, usualReads())...)
	})
	units, err := readUnits(ctx, r, names)
	reads.Wait()
	if err != nil {
		return engine.Installation{}, err
	}
	if named == "" && !slices.ContainsFunc(units, isRunning) {
		started := conn.Glance{What: conn.ReadDir, Path: startedDir}
		if slices.ContainsFunc(site.Infos, isEtcdTemplate) {
			conn.LookAt(ctx, r, &started)
		}
		others, err := readUnits(ctx, r, siteUnits(slices.Concat(site.Infos, enabled.Infos, started.Infos)))
		if err == nil {
			err = checkOneInstance(others)
		}
		if err != nil {
			return engine.Installation{}, err
		}
		units = append(units, others...)
	}
	found, err := chooseInstallation(ctx, r, units)
	if err != nil || named != "" {
		return found, err
	}
	if found.Running && found.HasMember() {
		return preferCompose(ctx, r, found, units)
	}
	if !found.HasMember() {
		if service, err := findComposeService(ctx, r); err != nil {
			return found, err
		} else if service != "" {
			return readComposeInstallation(ctx, r, service)
		}
	}
	if !found.Running {
		if m, err := readManaged(ctx, r); err != nil || (m.Manager != "" && (m.Running || !found.HasMember())) {
			return m, err
		}
	}
	// A member that is down keeps its unit, since the etcd beside it may be of another cluster.
	all := processes().Processes
	if found.HasMember() || len(all) == 0 {
		return found, nil
	}
	if other, err := followProcess(ctx, r, all[0]); err != nil || other.HasMember() || !found.Running {
		return other, err
	}
	return found, nil
}

// followProcess returns the installation of an etcd that no unit with etcd in its name has started.
func followProcess(ctx context.Context, r conn.Reader, p proc.Process) (engine.Installation, error) {
	if path.Ext(p.Unit) == ".service" && engine.ManagerOf(p.Unit) == "" {
		if h, err := ReadHost(ctx, r, p.Unit, nil); err == nil && h.isOwnUnit() {
			return h.describeInstallation(ctx, r)
		}
	}
	h := Host{NoUnit: true}
	h.findProcess(ctx, r, []proc.Process{p}, func(proc.Process, Start) bool { return true })
	return h.describeInstallation(ctx, r)
}

// ReadUsualFiles asks r in one round trip for what the settings of etcd usually depend on. It is for a host
// that remembers its answers, see conn.Remember.
func ReadUsualFiles(ctx context.Context, r conn.Reader) { conn.LookAt(ctx, r, usualReads()...) }

// usualReads returns reads of what the settings of etcd usually depend on, besides the files of its
// unit.
func usualReads() []*conn.Glance {
	all := []*conn.Glance{
		{What: conn.ReadDir, Path: "/var/lib"}, // with the data directory and its owner
		{What: conn.Stat, Path: "/var/lib/etcd/member"},
		{What: conn.Stat, Path: rawformat.DefaultDirs("/var/lib/etcd").WAL},
		{What: conn.ReadFile, Path: "/etc/default/etcd"},
		{What: conn.ReadFile, Path: "/etc/hostname"}, // for %H
		{What: conn.ReadFile, Path: coreosWrapper},
		{What: conn.Stat, Path: kubeadmPod},
		{What: conn.Stat, Path: dockerSocket},
	}
	for _, dir := range []string{"/", "/var", "/var/lib", "/etc", "/etc/systemd", unitDir} { // a plan reads the folders above what it changes
		all = append(all, &conn.Glance{What: conn.Stat, Path: dir})
	}
	for _, dir := range []string{"/usr/bin", "/usr/local/bin", "/opt/bin", "/opt/etcd"} {
		all = append(all, &conn.Glance{What: conn.Stat, Path: path.Join(dir, "etcd")})
	}
	return all
}

// siteUnits returns the units that may run etcd and have an unusual name: those with a file in unitDir,
// and instances with a link or drop-ins. Jobs are left out: those of etcdplay, and all that have a timer.
func siteUnits(files []conn.Info) (names []string) {
	for _, f := range files {
		name := path.Base(f.Path)
		if strings.Contains(name, "@") {
			name = strings.TrimSuffix(strings.TrimPrefix(name, "invocation:"), ".d")
		} else if path.Dir(f.Path) != unitDir {
			continue
		}
		stem, isService := strings.CutSuffix(name, ".service")
		if !isService || !strings.Contains(stem, "etcd") || strings.HasSuffix(stem, "@") || strings.HasPrefix(stem, "etcdplay") {
			continue
		}
		hasTimer := slices.ContainsFunc(files, func(o conn.Info) bool { return path.Base(o.Path) == stem+".timer" })
		if !hasTimer && !slices.Contains(usualUnits, name) && !slices.Contains(names, name) && engine.ManagerOf(name) == "" {
			names = append(names, name)
		}
	}
	return names
}

func isEtcdTemplate(f conn.Info) bool {
	return strings.Contains(path.Base(f.Path), "etcd") && strings.HasSuffix(f.Path, "@.service")
}

// checkOneInstance refuses two instances of one template. They are members of different clusters, and
// their names do not say which one is meant.
func checkOneInstance(units []conn.Unit) error {
	seen := map[string]string{}
	for _, u := range units {
		template, _, _ := strings.Cut(u.Name, "@")
		if other, taken := seen[template]; taken {
			return fmt.Errorf("the host has both %s and %s; set this cluster's unit in the inventory, such as unit = %[1]q", other, u.Name)
		}
		seen[template] = u.Name
	}
	return nil
}

// readUnits returns those of the units that exist and start something, in the same order. A
// masked unit is as it will be without its mask: a member may be masked for a while. Units that
// preferred would leave out may be missing.
func readUnits(ctx context.Context, r conn.Reader, names []string) ([]conn.Unit, error) {
	units := make([]conn.Unit, len(names))
	err := together(names, func(i int, name string) (err error) {
		units[i], err = r.Unit(ctx, name)
		return err
	})
	if err != nil {
		return nil, err
	}
	units = preferred(units)
	names = lists.Map(units, func(u conn.Unit) string { return u.Name })
	err = together(names, func(i int, name string) (err error) {
		units[i], err = Unmasked(ctx, r, units[i], name)
		return err
	})
	return slices.DeleteFunc(units, func(u conn.Unit) bool { return len(u.ExecStart) == 0 }), err
}

// together calls read for all units at the same time. That there is no such unit is no error.
func together(names []string, read func(i int, name string) error) error {
	errs := make([]error, len(names))
	var all sync.WaitGroup
	for i, name := range names {
		all.Go(func() {
			if err := read(i, name); err != nil && !errors.Is(err, conn.ErrNoUnit) {
				errs[i] = fmt.Errorf("%s: %w", name, err)
			}
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

func isRunning(u conn.Unit) bool {
	return slices.Contains([]string{"active", "activating", "reloading"}, u.ActiveState)
}

func isEnabled(u conn.Unit) bool { return strings.HasPrefix(u.UnitFileState, "enabled") }

// preferred returns the units that run, if there are any, and of these the enabled ones, if there are
// any. It leaves out none if that depends on a masked unit, of which it is not known yet whether it
// starts anything.
func preferred(units []conn.Unit) []conn.Unit {
	for _, fits := range []func(conn.Unit) bool{isRunning, isEnabled} {
		fitting := lists.Filter(units, fits)
		if len(fitting) == 0 {
			continue
		}
		if !slices.ContainsFunc(fitting, func(u conn.Unit) bool { return len(u.ExecStart) > 0 }) {
			return units
		}
		units = fitting
	}
	return units
}

// chooseInstallation returns the installation of the unit that runs etcd: see
// FindInstallation. Of several units that are equal in this, the first one counts.
func chooseInstallation(ctx context.Context, r conn.Reader, units []conn.Unit) (engine.Installation, error) {
	var first engine.Installation
	for _, u := range preferred(units) {
		found, err := readInstallation(ctx, r, u)
		if err != nil || found.HasMember() {
			return found, err
		}
		if first.Unit == "" && !strings.HasPrefix(u.UnitFileState, "masked") { // which else is masked for good
			first = found
		}
	}
	return first, nil
}

// readInstallation returns the installation of a unit.
func readInstallation(ctx context.Context, r conn.Reader, u conn.Unit) (engine.Installation, error) {
	others, _ := unitfiles.Reads(u, u.Name) // where a plan reads next
	h, err := ReadHost(ctx, r, u.Name, nil, append(others, &conn.Glance{What: conn.ReadFile, Path: "/etc/hostname"})...)
	if err = cmp.Or(err, h.Unread); err != nil {
		return engine.Installation{}, err
	}
	return h.describeInstallation(ctx, r)
}

// describeInstallation returns what an inventory states of the host.
func (h Host) describeInstallation(ctx context.Context, r conn.Reader) (engine.Installation, error) {
	found := engine.Installation{
		Unit: h.Loaded.Name, Running: isRunning(h.Unit) || (h.NoUnit && h.Process != nil), Layout: "other",
		Token: h.value("initial-cluster-token"), Member: readMember(h.value),
	}
	dir, _ := h.Next.DataDir()
	if now, _ := h.Now.DataDir(); now.Value != "" && (dir.Value == "" || h.Next.GuessesDataDir()) {
		found.DataDir = now.Value
	} else if dir.Name != "" || found.HasMember() {
		found.DataDir = dir.Value
		if h.Process != nil && now.Value != "" && now.Value != dir.Value {
			found.Conflicts = append(found.Conflicts, fmt.Sprintf("The settings name the data directory %s, but the etcd that runs uses %s. "+
				"The inventory has the directory of the settings, because the next start uses it. If you correct the settings, correct data_dir too.", dir.Value, now.Value))
		}
	}
	if found.Unit != "" && len(h.Next.Argv) > 0 {
		found.Layout, found.Dropin, found.EnvFile = h.Next.layout(h.Loaded, found.HasMember())
	}
	listens := found.Member.ListenClientURLs
	isConfigured := listens != nil && (h.Process != nil || !slices.Equal(listens, []string{etcdflags.DefaultClientURL}))
	if found.Unit != "" && !found.HasMember() && !isConfigured {
		found.Member = engine.MemberSpec{} // Container Linux's unit has a name for every host
	}
	err := h.addOwner(ctx, r, &found)
	return found, err
}

// AdvertisedURLs returns the URLs that the member advertises; nil for those that are not set or cannot be determined.
func (s Start) AdvertisedURLs() (peers, clients []string) {
	m := readMember(Host{Next: s}.value)
	return m.PeerURLs, m.ClientURLs
}

// readMember returns the settings of a member.
func readMember(get func(flag string) string) engine.MemberSpec {
	m := engine.MemberSpec{
		Name:             get("name"),
		PeerURLs:         splitURLs(get("initial-advertise-peer-urls")),
		ClientURLs:       splitURLs(get("advertise-client-urls")),
		ListenPeerURLs:   splitURLs(get("listen-peer-urls")),
		ListenClientURLs: splitURLs(get("listen-client-urls")),
	}
	tls := engine.ServerTLS{
		CertFile: get("cert-file"), KeyFile: get("key-file"), CAFile: get("trusted-ca-file"), ClientCertAuth: get("client-cert-auth") == "true",
		PeerCertFile: get("peer-cert-file"), PeerKeyFile: get("peer-key-file"), PeerCAFile: get("peer-trusted-ca-file"), PeerClientCertAuth: get("peer-client-cert-auth") == "true",
	}
	if tls != (engine.ServerTLS{}) {
		m.ServerTLS = &tls
	}
	return m
}

func splitURLs(list string) []string {
	return lists.Without(lists.Map(strings.Split(list, ","), strings.TrimSpace), "")
}

// layout returns where the settings of the member are, or where a playbook can write them if
// there are none yet.
func (s Start) layout(u conn.Unit, configured bool) (layout, dropin, envFile string) {
	variables := lists.Map(u.EnvironmentFiles, func(f string) string { return path.Clean(strings.TrimPrefix(f, "-")) })
	if !configured {
		switch n := len(variables); {
		case path.Base(s.Argv[0]) == "etcd-wrapper":
			return "etcd-member", "", ""
		case s.Value("config-file") != "": // etcd then ignores the environment file
		case n > 0 && !strings.ContainsAny(variables[n-1], "*?["):
			return "debian", "", variables[n-1]
		}
		return "other", "", ""
	}
	file := s.memberFile()
	switch {
	case slices.Contains(variables, file):
		return "debian", "", file
	case slices.Contains(u.DropInPaths, file) && path.Dir(file) == path.Join(unitDir, u.Name+".d"):
		return "etcd-member", path.Base(file), ""
	}
	return "other", "", ""
}

// memberFile returns the file that has the settings of the member; "" if it is not known.
func (s Start) memberFile() string {
	for _, flag := range []string{"initial-advertise-peer-urls", "initial-cluster", "listen-peer-urls", "advertise-client-urls", "listen-client-urls"} {
		if set, why := s.Setting(flag); why == "" && set.At != "" {
			file, _, _ := strings.CutLast(set.At, ":")
			return file
		}
	}
	return ""
}
