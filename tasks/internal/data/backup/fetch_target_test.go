package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// minute returns a time of the day on which these tests record.
func minute(n int) time.Time { return time.Date(2026, 11, 22, 10, n, 0, 0, time.UTC) }

// stock is the names that destinations have.
type stock struct {
	backups []Backup
	names   []segment.Name
}

func (s stock) backup(name, clusterID string, revision int64, at int, keys int64) stock {
	r := Record{Name: name, ClusterID: clusterID, Revision: revision, Taken: minute(at), TotalKeys: keys, Trial: &Trial{}}
	s.backups = append(slices.Clone(s.backups), Backup{Record: r, State: Complete})
	return s
}

// tooNew makes the last backup one of a later etcd than the server.
func (s stock) tooNew() stock {
	s.backups = slices.Clone(s.backups)
	s.backups[len(s.backups)-1].Version = "3.7.0"
	return s
}

// part adds a segment of a chain, which is written CLUSTERID/ID/CAUSE.
func (s stock) part(chain string, number, after, last int64, from, until int) stock {
	words := strings.Split(chain, "/")
	s.names = append(slices.Clone(s.names), segment.Name{
		ClusterID: words[0], ID: words[1], Cause: segment.Cause(words[2]),
		FirstPart: number, LastPart: number, After: after, Last: last, From: minute(from), Until: minute(until),
	})
	return s
}

// choose returns the target in a line.
func (s stock) choose(t *testing.T, clusterID, at string) string {
	m, err := ParseMoment(at)
	if err != nil {
		t.Fatal(err)
	}
	slices.SortStableFunc(s.backups, CompareAge)
	MarkSmall(s.backups)
	h := newHoldings(Wanted{clusterID: clusterID, server: "3.6.18", Now: minute(600)}, s.backups, s.names, func(value any) string { return fmt.Sprint("at=", value) })
	chosen, err := h.chooseTarget(m)
	if err != nil {
		return "refused: " + err.Error()
	}
	if len(chosen.routes) == 0 {
		return fmt.Sprintf("backup %s; doubts %v", chosen.backup.Copies[0].Name, chosen.backup.Doubts)
	}
	var text string
	for _, way := range chosen.routes {
		text += fmt.Sprintf("chain %s from ", way.chain.ID)
		for _, b := range way.bases {
			text += b.Name + " "
		}
		text += fmt.Sprintf("to %d; ", way.goal.Revision)
	}
	return text + fmt.Sprintf("doubts %v", chosen.routes[0].doubts)
}

func TestChooseTarget(t *testing.T) {
	const x = "c1/x/start"
	at := func(n int) string { return minute(n).Format(time.RFC3339) }
	begun := stock{}.backup("A", "c1", 12, 1, 100).part(x, 1, 10, 20, 0, 10)
	whole := begun.part(x, 2, 20, 30, 10, 20).part(x, 3, 30, 40, 20, 30).backup("B", "c1", 25, 15, 100)
	holed := begun.part(x, 3, 30, 40, 20, 30)
	gapped := begun.part("c1/y/compacted", 1, 50, 60, 40, 50).backup("G", "c1", 52, 41, 100)
	restored := whole.part("c2/y/cluster", 1, 20, 35, 40, 50).backup("R", "c2", 21, 41, 100)
	emptied := whole.part("c2/y/cluster", 1, 1, 3, 40, 50).backup("E", "c2", 1, 41, 0)
	forward := begun.part(x, 2, 20, 30, 70, 80)
	back := begun.part(x, 2, 20, 30, 5, 15)
	for name, c := range map[string]struct {
		stock         stock
		clusterID, at string
		want          string // its pieces between stars, in their order
	}{
		"latest":                      {whole, "c1", "latest", "chain x from B A to 40; doubts []"},
		"a revision":                  {whole, "c1", "24", "chain x from A to 24; doubts []"},
		"a time":                      {whole, "c1", at(16), "chain x from B A to 0; doubts []"},
		"a time before the backup":    {whole, "c1", at(14), "chain x from A to 0"},
		"users of that time":          {whole.backup("U", "c1", 25, 17, 100), "c1", at(16), "from B A to"},
		"a stopped recorder":          {whole.backup("N", "c1", 90, 60, 100), "c1", "latest", "backup N; doubts []"},
		"nothing recorded":            {stock{backups: whole.backups}, "c1", "latest", "backup B; doubts []"},
		"nothing recorded, by time":   {stock{backups: whole.backups}, "c1", at(5), "refused: *no continuous backup*at=12.*at=25"},
		"a backup's own revision":     {stock{backups: whole.backups}, "c1", "12", "backup A; doubts []"},
		"no backup":                   {stock{names: whole.names}, "c1", "latest", "refused: *no verified backup"},
		"before the first":            {whole, "c1", "11", "refused: *its first backup on. The first moment after it is revision 12*at=12"},
		"after the last":              {whole, "c1", at(31), "refused: *ends before it. The last moment before it is revision 40*at=40"},
		"a hole":                      {holed, "c1", "latest", "refused: *revisions 21 to 30 are missing*last good moment is revision 20*at=20"},
		"before a hole":               {holed, "c1", "20", "chain x from A to 20; doubts []"},
		"a backup after a hole":       {holed.backup("H", "c1", 35, 25, 100), "c1", "latest", "chain x from H to 40; doubts []"},
		"a backup in a hole":          {holed.backup("H", "c1", 25, 15, 100), "c1", "latest", "refused: *last good moment is revision 25*at=25"},
		"another recorder has it":     {holed.part("c1/z/start", 1, 11, 40, 0, 30), "c1", "latest", "chain z from A to 40; doubts []"},
		"another recorder is further": {whole.part("c1/z/start", 1, 11, 41, 0, 29), "c1", "latest", "chain z from B A to 41; doubts []"},
		"two recorders":               {whole.part("c1/z/start", 1, 11, 39, 0, 31), "c1", "30", "chain z from B A to 30; chain x from B A to 30; doubts []"},
		"a gap":                       {gapped, "c1", at(30), "refused: *a compaction removed*at=20.*at=52"},
		"a gap, by revision":          {gapped, "c1", "51", "refused: *a compaction removed*at=20.*at=52"},
		"after a gap":                 {gapped, "c1", "latest", "chain y from G to 60; doubts []"},
		"no backup after a gap":       {stock{begun.backups, gapped.names}, "c1", "latest", "refused: *no backup from after that*at=20"},
		"the restored cluster":        {restored, "c2", "latest", "chain y from R to 35; doubts []"},
		"the cluster before it":       {restored, "c1", "latest", "chain x from B A to 40; *a newer recording was not chosen*c2"},
		"an unknown cluster":          {restored, "", "latest", "chain y from R to 35; *may be from another cluster"},
		"a time before the restore":   {restored, "c2", at(16), "chain x from B A*it has the cluster ID c1"},
		"a revision of both":          {restored, "c2", "30", "chain y from R to 30; *another history has a revision 30"},
		"an offer of the other":       {restored.part("c2/y/cluster", 2, 35, 45, 50, 55), "c2", at(35), "refused: *at=" + at(30) + ".*at=21"},
		"an empty new cluster":        {emptied, "c2", "latest", "chain y from E to 3; *E has 0 keys, and B"},
		"one without a backup":        {stock{whole.backups, emptied.names}, "", "latest", "chain x from B A to 40; *a newer recording was not chosen"},
		"recreated with the same ID": {
			whole.part("c1/y/history", 1, 1, 3, 40, 50).backup("E", "c1", 1, 41, 0), "c1", "latest",
			"chain x from B A to 40; *E has 0 keys*a newer recording was not chosen",
		},
		"a downgrade":           {whole.tooNew(), "c1", "latest", "chain x from A to 40; *B is from etcd 3.7.0"},
		"a downgrade, by time":  {whole.tooNew(), "c1", at(16), "chain x from A to 0"},
		"a gap and a downgrade": {gapped.tooNew(), "c1", "latest", "chain x from A to 20; *because it needs etcd 3.7.0 or later"},
		"a small base":          {whole.backup("S", "c1", 35, 25, 1), "c1", "latest", "chain x from S B A to 40; *S has 1 key"},
		"a skipped time":        {forward, "c1", at(30), "refused: *never showed*at=20.*at=21"},
		"a repeated time":       {back, "c1", at(7), "refused: *showed twice*at=20.*at=21"},
		"a time before a jump":  {back, "c1", at(3), "chain x from A to 0; *clock jumped"},
		"a time after a jump":   {forward, "c1", at(75), "chain x from A to 0; *clock jumped"},
		"a revision and a jump": {back, "c1", "25", "chain x from A to 25; doubts []"},
		"latest and a jump":     {back.backup("J", "c1", 22, 0, 100), "c1", "latest", "chain x from J A to 30; doubts []"},
	} {
		t.Run(name, func(t *testing.T) {
			got := c.stock.choose(t, c.clusterID, c.at)
			rest := got
			for piece := range strings.SplitSeq(c.want, "*") {
				var found bool
				if _, rest, found = strings.Cut(rest, piece); !found {
					t.Fatalf("got  %s\nwant %s", got, c.want)
				}
			}
		})
	}
}

func TestParseMoment(t *testing.T) {
	for _, text := range []string{"2026-11-22T10:05:00Z", "2026-11-22T11:05+01:00", "2026-11-22 10:05:00 UTC", "20261122T100500Z", "Sun Nov 22 10:05:00 UTC 2026"} {
		if got, err := ParseMoment(text); err != nil || !got.Time.Equal(minute(5)) {
			t.Errorf("%q: got %v, %v, want %v", text, got, err, minute(5))
		}
	}
	for _, text := range []string{"", "0", "-1", "2026-11-22", "2026-11-22T10:05:00", "10:05", "5 minutes ago", "0001-01-01T00:00:00Z", testRun} {
		if got, err := ParseMoment(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}
