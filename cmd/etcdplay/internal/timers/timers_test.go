package timers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// network has the ID of the cluster that serves at each endpoint.
type network map[string]string

func (n network) survey(id string, endpoints []string) (c world.Cluster) {
	for _, e := range endpoints {
		if n[e] != "" && (id == "" || id == n[e]) {
			c.Known, c.ID = true, n[e]
		}
	}
	for e, of := range n {
		if of == c.ID {
			c.Members = append(c.Members, world.Member{ID: e, Name: e, Endpoint: e, ClientURLs: []string{e}, Health: world.Healthy})
		}
	}
	return c
}

func TestFollow(t *testing.T) {
	type night struct {
		network
		want string // ID and endpoints
	}
	for name, test := range map[string]struct {
		stated string // the ID in the inventory
		nights []night
	}{
		"to hosts that it never knew": {"", []night{{network{"b": "1", "x": "1"}, "1 [b x]"}, {network{"x": "1", "y": "1"}, "1 [x y]"}, {network{"y": "1"}, "1 [y]"}}},
		"to a spare in one day":       {"1", []night{{network{"spare": "1", "a": "other"}, "1 [spare]"}}},
		"old hosts are used again":    {"", []night{{network{"spare": "1", "a": "other", "b": "other"}, "1 [spare]"}, {network{"a": "other"}, " [spare]"}}},
		"another cluster on a spare":  {"", []night{{network{"spare": "other"}, " [a b]"}}},
		"a night of outage":           {"", []night{{network{"a": "1", "x": "1"}, "1 [a x]"}, {nil, " [a x]"}, {network{"x": "1"}, "1 [x]"}}},
		"restored":                    {"", []night{{network{"a": "2"}, "2 [a]"}, {network{"spare": "2"}, "2 [spare]"}}},
		"restored, with a stated ID":  {"1", []night{{network{"a": "2"}, "1 [a b]"}}},
	} {
		t.Run(name, func(t *testing.T) {
			o, state := &Origin{ClusterID: "1", Spares: []string{"spare"}}, t.TempDir()
			for i, n := range test.nights {
				c, err := o.Follow(engine.Cluster{ID: test.stated, Endpoints: []string{"a", "b"}}, state, n.survey)
				if got := fmt.Sprint(c.ID, " ", c.Endpoints); err != nil || got != n.want {
					t.Errorf("night %d: got %q, %v; want %q", i+1, got, err, n.want)
				}
			}
			// An updated timer forgets the past.
			o.ClusterID = "3"
			if c, _ := o.Follow(engine.Cluster{Endpoints: []string{"new"}}, state, network{"new": "3"}.survey); c.ID != "3" {
				t.Errorf("after an update: got %+v", c)
			}
		})
	}
}

func TestFollowRestores(t *testing.T) {
	seen := network{"a": "1", "b": "1"}
	for name, test := range map[string]struct {
		networks []network
		want     string // ID and endpoints after the last
	}{
		"restored":                   {[]network{seen, {"a": "2", "b": "2"}}, "2 [a b]"},
		"restored twice":             {[]network{seen, {"a": "2", "b": "2"}, {"a": "3"}}, "3 [a]"},
		"restored, and down":         {[]network{seen, {"a": "2"}, nil}, "2 [a]"},
		"the stated was never seen":  {[]network{{"a": "2", "b": "2"}}, "1 [a b]"},
		"another cluster on a host":  {[]network{seen, {"a": "2", "x": "2"}}, "1 [a b]"},
		"another cluster on a spare": {[]network{seen, {"spare": "2"}}, "1 [a b]"},
	} {
		o, state := &Origin{ClusterID: "1", Spares: []string{"spare"}}, t.TempDir()
		var got string
		for _, n := range test.networks {
			c, err := o.FollowRestores(engine.Cluster{ID: "1", Endpoints: []string{"a", "b"}}, state, n.survey)
			if err != nil {
				t.Fatal(err)
			}
			got = fmt.Sprint(c.ID, " ", c.Endpoints)
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func subject() Subject {
	return Subject{
		Inventory: "/site/inventory.hcl",
		Cluster:   engine.Cluster{Name: "pg", ID: "0A", Members: []string{"a"}, Endpoints: []string{"a"}, Backups: []engine.BackupPlace{{Name: "nas"}}},
		Hosts:     []engine.HostSpec{{Name: "a", Address: "10.0.0.1"}, {Name: "b", Address: "10.0.0.2"}},
	}
}

func origin() *Origin {
	o := &Origin{Playbook: "backup", Cluster: "pg", On: "nas", Arguments: []string{"backup"}, ClusterID: "a", Endpoints: []string{"a"}, Digests: subject().Digests(true)}
	o.Machine, o.Inventory = subject().Locate()
	return o
}

// TestCompareKeys holds that a timer is outdated by a new key in identity_files, and not by another operator's paths.
func TestCompareKeys(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	writeNewKey := func() {
		key, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(key.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, o := subject(), origin()
	want := func(when, parts string) {
		if got := strings.Join(o.FindOutdated(s), ", "); got != parts {
			t.Errorf("%s: got %q, want %q", when, got, parts)
		}
	}
	s.Cluster.Backups[0].IdentityFiles = []string{file}
	writeNewKey()
	o.Digests = s.Digests(true)
	want("with the same key", "")
	writeNewKey()
	want("with a new key", "keys in identity_files")
	s.Cluster.Backups[0].IdentityFiles = []string{"/home/other/key"}
	want("without the key", "")
}

func TestCompare(t *testing.T) {
	for i, test := range []struct {
		change func(*Subject)
		want   string
	}{
		{func(s *Subject) { s.Cluster.ID, s.Hosts[1].Address = "0xa", "10.0.0.3" }, ""},
		{func(s *Subject) { s.Cluster.Backups[0].IdentityFiles = []string{"/home/other/key"} }, "backup blocks"}, // the timer does not encrypt
		{func(s *Subject) { s.Cluster.Backups[0].SkipsEncryption = true }, ""},
		{func(s *Subject) { s.Hosts[0].Address = "10.0.0.3" }, "members"},
		{func(s *Subject) {
			s.Cluster.ID, s.Cluster.Members, s.Cluster.Endpoints = "b", []string{"b"}, []string{"b"}
		}, "cluster ID, members"},
		{func(s *Subject) { s.Cluster.Backups[0].Keep.Daily = 3 }, "backup blocks"},
		{func(s *Subject) { s.Cluster.Backups[0].RecordingWindow = time.Hour }, "backup blocks"},
		{func(s *Subject) { s.Cluster.Backups[0].SkipsComparison = true }, "backup blocks"},
		{func(s *Subject) { s.Notices = []engine.Notice{{Name: "ops"}} }, "notify blocks"},
		// Another operator, and then another cluster of the same name.
		{func(s *Subject) {
			s.Inventory, s.Cluster.Members, s.Cluster.Endpoints = "/other", []string{"b"}, []string{"b"}
		}, "members"},
		{func(s *Subject) { s.Inventory, s.Cluster.ID, s.Cluster.Endpoints = "/other", "b", []string{"b"} }, ""},
	} {
		s, timer := subject(), Timer{Origin: origin()}
		test.change(&s)
		if timer.Compare("nas", s); strings.Join(timer.Outdated, ", ") != test.want {
			t.Errorf("change %d: got %q, want %q", i, timer.Outdated, test.want)
		}
	}
}

func TestOldCertificates(t *testing.T) {
	for _, name := range []string{"ca.pem", "client.pem"} {
		s, o, dir := subject(), origin(), t.TempDir()
		s.Cluster.TLS = engine.TLS{CAFile: filepath.Join(dir, "ca.pem"), CertFile: filepath.Join(dir, "client.pem")}
		write := func(name, text string) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		expect := func(when, want string) {
			if got := strings.Join(o.FindOutdated(s), ", "); got != want {
				t.Errorf("%s, %s: got %q, want %q", name, when, got, want)
			}
		}
		write("ca.pem", "old")
		write("client.pem", "old")
		expect("for a timer that has not recorded them", "")
		o.Digests = s.Digests(true)
		expect("unchanged", "")
		write(name, "new")
		expect("changed", "files of the tls block")
		s.Inventory = "/other"
		expect("for another operator", "")
	}
}

func TestNote(t *testing.T) {
	state, o := t.TempDir(), origin()
	if err := Note(state, o); err != nil {
		t.Fatal(err)
	}
	if found := FindNoted(state, subject()); len(found) != 1 || found[0].Text() != o.Text() {
		t.Errorf("got %+v", found)
	}
	if err := Forget(state, o.Job().Name(), "nas"); err != nil || len(FindNoted(state, subject())) > 0 {
		t.Errorf("it is not forgotten: %v", err)
	}
}

func TestWarnOfSkipped(t *testing.T) {
	now := time.Date(2026, 12, 26, 0, 0, 0, 0, time.UTC)
	warn := func(calendar, zone string) string {
		location, err := time.LoadLocation(zone)
		if err != nil {
			t.Fatal(err)
		}
		if found := WarnOfSkipped([]string{calendar}, location, now); len(found) > 0 {
			return strings.Replace(strings.Split(found[0].Detail, ",")[0], " does not exist on", "", 1)
		}
		return ""
	}
	for _, test := range [][3]string{
		{"*-*-* 02:00:00", "Europe/Berlin", "02:00 2027-03-28"},
		{"*-*-* 02:30:00 America/New_York", "UTC", "02:30 2027-03-14"},
		{"*-*-* 02:30:00 UTC", "Europe/Berlin", ""},
		{"*-*-* 03:00:00", "Europe/Berlin", ""},
		{"*-*-* 03:00:00", "Europe/Helsinki", "03:00 2027-03-28"},
		{"Mon..Fri *-*-* 02:00:00", "Europe/Berlin", ""},
		{"Sat,Sun *-*-* 01,02:15:00", "Europe/Berlin", "02:15 2027-03-28"},
		{"*-*-01 02:00:00", "Europe/Berlin", ""},
		{"*-*-* 00/2:00:00", "Europe/Berlin", "02:00 2027-03-28"},
		{"*-*-* 00/6:00:00", "Europe/Berlin", ""},
		{"*-*-* *:00:00", "Europe/Berlin", ""},
		{"", "Europe/Berlin", ""},
	} {
		if got := warn(test[0], test[1]); got != test[2] {
			t.Errorf("%q in %s: got %q, want %q", test[0], test[1], got, test[2])
		}
	}
	usual := regexp.MustCompile(`OnCalendar=(.*)`).FindStringSubmatch(schedule.Job{}.Timer())[1]
	for zone := range strings.FieldsSeq(`Europe/London Europe/Berlin Europe/Helsinki America/New_York America/Santiago America/Nuuk
		Africa/Cairo Asia/Jerusalem Australia/Sydney Australia/Lord_Howe Pacific/Chatham Antarctica/Troll`) {
		if got := warn(usual, zone); got != "" {
			t.Errorf("the default in %s: %s", zone, got)
		}
	}
}

func TestParseList(t *testing.T) {
	var got []string
	for _, timer := range parseList(`
Id=etcdplay-fleet-defrag-1.timer
Description=Fleet run of etcdplay: defrag

Id=etcdplay-fleet-backup-2.timer
Description=Fleet run of etcdplay: backup
ActiveState=active

Id=etcdplay-fleet-backup-2.service
ActiveState=failed

Id=etcdplay-backup-pg.timer
Description=etcdplay run backup on cluster pg
ActiveState=active

Id=etcdplay-other.timer
Description=Somebody else's

Id=etcdplay-backup-pg.timer
Ended=1798000000
Result=success

Id=etcdplay-backup-pg.timer
Origin={"arguments": ["backup"]}
`) {
		got = append(got, fmt.Sprintf("%s %q %q %t %t", timer.Playbook, timer.Cluster, timer.Result, timer.Active, timer.Origin != nil))
	}
	if want := []string{`backup "pg" "ok" true true`, `backup "" "failed" true false`, `defrag "" "" false false`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIsAmong(t *testing.T) {
	o := &Origin{Playbook: "backup", Cluster: "prod"}
	for unit, want := range map[string]bool{"etcdplay-backup-prod": true, "etcdplay-defrag-prod": false} {
		if got := o.IsAmong([]Timer{{Unit: unit}}); got != want {
			t.Errorf("%s: got %v, want %v", unit, got, want)
		}
	}
}

func TestRestoreBeforeFirstNight(t *testing.T) {
	o := &Origin{ClusterID: "1", Members: []string{"a", "b"}}
	for want, n := range map[string]network{"2": {"a": "2", "b": "2"}, "1": {"a": "2", "stranger": "2"}} {
		c, err := o.FollowRestores(engine.Cluster{ID: "1", Endpoints: []string{"a", "b"}}, t.TempDir(), n.survey)
		if err != nil || c.ID != want {
			t.Errorf("%v: got %q, %v; want %q", n, c.ID, err, want)
		}
	}
}

func TestDescribeDifference(t *testing.T) {
	for field, who := range map[string]string{`"operator": "ann",`: "ann", "": "an unrecorded user"} {
		timer := parseList(`Id=etcdplay-backup-pg.timer
Description=etcdplay run backup on cluster pg
Installed=1798000000
Origin={` + field + `"playbook": "backup", "on": "nas", "arguments": ["backup"], "machine": "laptop", "inventory": "/site.hcl"}`)[0]
		timer.Outdated = []string{partPlaces}
		want := "The timer of backup on nas differs from your inventory in: backup blocks. It was installed at 2026-12-23 04:26Z by " +
			who + " on laptop, from /site.hcl. etcdplay cannot tell which side is newer."
		if got := timer.DescribeDifference(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEncryptionOutdatesTimer(t *testing.T) {
	digests := map[string]bool{}
	for _, bucket := range []engine.S3{{}, {ServerSideEncryption: "aws:kms"}, {ServerSideEncryption: "aws:kms", KMSKeyID: "key"}} {
		var s Subject
		s.Cluster.Backups = []engine.BackupPlace{{S3: &bucket}}
		digests[s.Digests(true)[partPlaces]] = true
	}
	if len(digests) != 3 {
		t.Errorf("got %d different digests, want 3", len(digests))
	}
}

func TestWaysToFollow(t *testing.T) {
	follower := func() *Origin {
		o := origin()
		o.FollowsMembers, o.Spares = true, []string{"b"}
		return o
	}
	observed := fmt.Sprintf(`{"origin": %q, "endpoints": ["c"]}`, conn.HashText(follower().Text()))
	for name, c := range map[string]struct {
		change   func(*Origin)
		outdated []string
		want     string
	}{
		"other members":              {func(*Origin) {}, []string{partMembers}, "a b c"},
		"updated since its last run": {func(o *Origin) { o.Operator = "ann" }, []string{partMembers}, "a b"},
		"other destinations too":     {func(*Origin) {}, []string{partPlaces, partMembers}, ""},
		"another ID":                 {func(*Origin) {}, []string{partID}, ""},
		"it logs in to the members":  {func(o *Origin) { o.FollowsMembers = false }, []string{partMembers}, ""},
		"its host has left":          {func(o *Origin) { o.UsesHostCertificate = true }, []string{partMembers}, ""},
	} {
		o := follower()
		c.change(o)
		if got := strings.Join(o.ListWaysToFollow(c.outdated, subject(), observed), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOutdatedWithoutCertificate(t *testing.T) {
	o, s := origin(), subject()
	s.Cluster.Endpoints = []string{"https://10.0.0.1:2379"}
	o.Digests, o.Endpoints, o.LacksCertificate = s.Digests(true), s.Cluster.Endpoints, true
	if got := o.FindOutdated(s); len(got) > 0 {
		t.Errorf("while the inventory has no client certificate either: got %q", got)
	}
	s.Cluster.TLS.OnHosts = true
	if got := strings.Join(o.FindOutdated(s), ", "); got != "client certificate" {
		t.Errorf("got %q, want the client certificate", got)
	}
}
