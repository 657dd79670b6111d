package oldcluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// newMembers returns a voter for each letter.
func newMembers(letters string) []world.Member {
	return lists.Map(strings.Split(letters, ""), func(id string) world.Member {
		return world.Member{ID: id, Name: "etcd-" + id, PeerURLs: []string{"http://" + id + ":2380"}}
	})
}

func TestOmittedMembers(t *testing.T) {
	data := func(cluster, own string, index uint64, members string) Membership {
		return Membership{cluster, own, index, newMembers(members)}
	}
	for name, c := range map[string]struct {
		id, live, want string
		stored         []Membership
	}{
		"on a spare":            {stored: []Membership{data("1", "a", 5, "abcd")}, want: "d"},
		"added later":           {stored: []Membership{data("1", "a", 5, "abc"), data("1", "b", 6, "abce")}, want: "e"},
		"removed later":         {stored: []Membership{data("1", "a", 5, "abce"), data("1", "b", 6, "abc")}},
		"moved":                 {stored: []Membership{data("1", "x", 5, "abx")}},
		"one foreign disk":      {stored: []Membership{data("2", "x", 9, "xyz"), data("1", "b", 6, "abc")}},
		"only a foreign disk":   {id: "1", stored: []Membership{data("2", "x", 9, "xyz")}},
		"outdated id":           {id: "1", stored: []Membership{data("2", "a", 9, "abce")}, want: "e"},
		"outdated id and hosts": {id: "1", stored: []Membership{data("2", "a", 9, "aef")}, want: "ef"},
		"without any database":  {stored: []Membership{{}}, live: "abce", want: "e"},
		"alone, without a WAL":  {stored: []Membership{data("", "", 5, "x")}},
		"new hosts":             {stored: []Membership{{}}},
	} {
		inventory := engine.Cluster{ID: c.id, Members: []string{"a", "b", "c"}, PeerURLs: map[string][]string{}}
		for _, m := range newMembers("abcd") {
			inventory.PeerURLs[m.ID] = m.PeerURLs
		}
		omitted := compare(inventory, c.stored, world.Cluster{Known: c.live != "", Members: newMembers(c.live)})
		got := strings.Join(lists.Map(omitted.Members, func(m world.Member) string { return m.ID }), "")
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestJudgeOmitted(t *testing.T) {
	for _, c := range []struct{ omitted, answering, lost, want string }{
		{"de", "", "", "<nil>"},
		{"de", "e", "etcd-e", "still answers for etcd-e"},
		{"cde", "", "", "(3 of 5 voters)"},
		{"cde", "", "typo", "(3 of 5 voters)"},
		{"bcde", "", "etcd-d e", "<nil>"},
	} {
		o := Omitted{Members: newMembers(c.omitted), answering: newMembers(c.answering), voters: 5}
		if got := fmt.Sprint(o.Judge(strings.Fields(c.lost)).Err()); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestLaterWritesAreAskedAboutOnce(t *testing.T) {
	end := func(index uint64) world.WALEnd { return world.WALEnd{ClusterID: "1", Term: 2, Index: index} }
	consent := engine.Consent{WALs: []world.WALEnd{end(7)}, Until: time.Unix(19, 0)}
	if got := describeLaterWrites(consent, []hostWrites{{host: "a", End: end(9)}}, "run"); got != (engine.Loss{}) {
		t.Errorf("got %+v for entries that are no writes", got)
	}
	loss := describeLaterWrites(consent, []hostWrites{{host: "a", Count: 2, End: end(9)}, {host: "b"}}, "run")
	if got := loss.Covers.EndOf("1"); got != end(9) || loss.Covers.IsCounted() {
		t.Errorf("the next answer covers %+v, want all up to index 9, and until its process ends", loss.Covers)
	}
	loss = describeLaterWrites(consent, []hostWrites{{host: "a", err: errors.New("damaged")}}, "run")
	if want := "lose the writes since 1970-01-01T00:00:19Z"; loss.Typed != want {
		t.Errorf("got %q for a WAL that cannot be read, want %q", loss.Typed, want)
	}
}
