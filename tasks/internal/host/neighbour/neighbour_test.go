package neighbour

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/systemd"
)

func newMember(name, id, peerURL string) Member {
	return Member{
		Unit: name + ".service", ClusterID: id, PeerURLs: []string{peerURL}, DataDir: "/var/lib/" + name, Dirs: []string{"/var/lib/" + name},
		Files: []string{"/etc/" + name + ".env", "/etc/ssl/etcd/member.pem"}, Binaries: []string{"/usr/local/bin/etcd"},
	}
}

var (
	eventsMember = newMember("etcd-events", "e", "http://10.0.0.1:2382")
	mainMember   = newMember("etcd", "a", "http://10.0.0.1:2380")
)

// TestSort judges the first installation for the events cluster, whose inventory names etcd.service.
func TestSort(t *testing.T) {
	onOtherAddress := newMember("etcd", "a", "http://10.9.0.1:2382")
	onOtherAddress.listensElsewhere = true
	oldUnit := newMember("etcd2", "", "http://10.9.0.1:7001")
	oldUnit.Dirs = eventsMember.Dirs
	single := newMember("etcd-app", "a", "")
	single.PeerURLs, single.listensElsewhere = nil, true
	proxy, atOurURL := single, single
	proxy.ClusterID, atOurURL.listensElsewhere = "", false
	for name, c := range map[string]struct {
		id   string
		all  []Member
		want bool
	}{
		"beside the member":         {"e", []Member{mainMember, eventsMember}, true},
		"beside it, without IDs":    {"", []Member{newMember("etcd", "", "http://10.0.0.1:2380"), eventsMember}, true},
		"no peer URL, beside it":    {"e", []Member{single, eventsMember}, true},
		"no peer URL, alone":        {"e", []Member{single}, false},
		"no peer URL, and no data":  {"e", []Member{proxy, eventsMember}, false},
		"no peer URL, at our port":  {"e", []Member{atOurURL, eventsMember}, false},
		"alone, with another ID":    {"e", []Member{mainMember}, true},
		"alone, in another unit":    {"", []Member{newMember("etcd-main", "", "http://10.0.0.1:2380")}, true},
		"alone, on another address": {"e", []Member{onOtherAddress}, true},
		"alone, and no ID is known": {"", []Member{mainMember}, false},
		"the port has changed":      {"a", []Member{mainMember}, false},
		"moved and restored":        {"e", []Member{newMember("etcd", "a", "http://10.9.0.1:2382")}, false},
		"other data at the URL":     {"e", []Member{newMember("etcd", "a", "https://10.0.0.1:2382")}, false},
		"a package's cluster":       {"e", []Member{newMember("etcd", "a", "http://localhost:2380")}, false},
		"an old unit of the member": {"e", []Member{oldUnit, eventsMember}, false},
		"another member":            {"", []Member{newMember("etcd", "e", "http://10.0.0.1:2384"), eventsMember}, false},
	} {
		cluster := engine.Cluster{ID: c.id, Unit: "etcd.service", PeerURLs: map[string][]string{"h": eventsMember.PeerURLs, "i": {"http://10.0.0.1:2384"}}}
		got := identify(cluster, "h", world.Cluster{}).sort(c.all).Neighbours
		if (len(got) == 1) != c.want {
			t.Errorf("%s: got %v, want a neighbour: %t", name, got, c.want)
		}
	}
}

// A new address needs a new certificate, which the two clusters may share.
func TestMovedMemberKeepsSharedFiles(t *testing.T) {
	cluster := engine.Cluster{ID: "e", Unit: eventsMember.Unit, PeerURLs: map[string][]string{"h": {"http://10.9.0.1:2382"}}}
	h := identify(cluster, "h", world.Cluster{}).sort([]Member{mainMember, eventsMember})
	renewal := Change{Type: &engine.Type{}, Paths: []string{"/etc/ssl/etcd/member.pem"}}
	if hit := h.findHit(mainMember, renewal); hit != "" {
		t.Errorf("the renewal is refused because of %s", hit)
	}
	upgrade := Change{Type: &engine.Type{Purpose: engine.ReplacesProgram}}
	if h.findSharedEffect(mainMember, upgrade) == "" {
		t.Error("there is no warning about the shared binary")
	}
}

func TestFindMistake(t *testing.T) {
	for _, c := range []struct{ unit, dir, want string }{
		{"etcd.service", "/var/lib/etcd-events", "the inventory's unit is etcd.service"},
		{"etcd-events.service", "/var/lib/etcd", "the inventory's data_dir /var/lib/etcd belongs to etcd.service"},
		{"etcd-events.service", "/var/lib/etcd-events", ""},
	} {
		h := Host{Own: eventsMember, Neighbours: []Member{mainMember}, inventoryDirs: []string{c.dir}}
		mistake, _ := h.FindMistake(engine.Cluster{Unit: c.unit, DataDir: c.dir})
		if got, _, _ := strings.Cut(mistake, ","); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestChanges(t *testing.T) {
	h := Host{Own: eventsMember, inventoryDirs: []string{"/var/lib/etcd/nested"}}
	plain, move := &engine.Type{}, &engine.Type{Purpose: engine.MovesData}
	at := func(t *engine.Type, p string) Change { return Change{Type: t, Paths: []string{p}} }
	for want, changes := range map[string][]Change{
		"refused": {
			{Type: plain, Units: []string{"etcd.service"}},
			at(plain, "/etc/etcd.env"), at(plain, "/etc/systemd/system/etcd.service.d/new.conf"),
			at(plain, "/var/lib/etcd/member"), at(move, "/var/lib/etcd"), at(move, "/var/lib"),
		},
		"named": {
			{Type: systemd.Reboot()},
			{Type: &engine.Type{Purpose: engine.ReplacesProgram}},
			at(plain, "/usr/local/bin/etcd"), at(plain, "/etc/ssl/etcd/member.pem"),
		},
		"allowed": {
			{Type: plain, Units: []string{"etcd-events.service"}},
			at(plain, "/etc/etcd-events.env"), at(plain, "/var/lib"), at(move, "/var/lib/etcd-events"), at(move, "/var/lib/etcd/nested.replaced-1"),
		},
	} {
		for _, c := range changes {
			got := "allowed"
			if h.findHit(mainMember, c) != "" {
				got = "refused"
			} else if h.findSharedEffect(mainMember, c) != "" {
				got = "named"
			}
			if got != want {
				t.Errorf("%s%s %v %v: got %s, want %s", c.Type.Name, c.Type.Purpose, c.Units, c.Paths, got, want)
			}
		}
	}
}

func TestHasOnlyStray(t *testing.T) {
	c := engine.Cluster{Unit: "etcd.service", Members: []string{"member"}}
	h := Host{Neighbours: []Member{mainMember}}
	if !h.hasOnlyStray(c, "spare", world.Cluster{}) || h.hasOnlyStray(c, "member", world.Cluster{}) {
		t.Error("want a stray on the spare, and only there")
	}
	h.Own = eventsMember
	if h.hasOnlyStray(c, "spare", world.Cluster{}) {
		t.Error("a cluster beside the unit of a removed member is taken for the stray")
	}
}
