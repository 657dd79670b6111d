package remains

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
)

func TestSurvivorOf(t *testing.T) {
	one := func(host string, index int64, problem string) cty.Value {
		return cty.ObjectVal(map[string]cty.Value{
			"host": cty.StringVal(host), "readable": cty.True, "problem": cty.StringVal(problem), "term": cty.NumberIntVal(2),
			"index": cty.NumberIntVal(index), "removed": cty.False, "learner": cty.False,
		})
	}
	for name, c := range map[string]struct {
		observation []cty.Value
		host        string
		behind      bool
		want        string
		fails       string
	}{
		"the furthest":           {observation: []cty.Value{one("a", 5, ""), one("b", 7, "")}, want: "b"},
		"not what is damaged":    {observation: []cty.Value{one("a", 5, ""), one("b", 7, "torn")}, want: "a"},
		"nothing whole":          {observation: []cty.Value{one("a", 5, "torn")}, fails: "a: torn"},
		"another one":            {observation: []cty.Value{one("a", 5, ""), one("b", 7, "")}, host: "a", fails: "Q13"},
		"another one, and meant": {observation: []cty.Value{one("a", 5, ""), one("b", 7, "")}, host: "a", behind: true, want: "a"},
	} {
		t.Run(name, func(t *testing.T) {
			args := map[string]cty.Value{"remains": cty.ListVal(c.observation), "even_if_behind": cty.BoolVal(c.behind)}
			if c.host != "" {
				args["host"] = cty.StringVal(c.host)
			}
			given := enginetest.Args(Survivor(), args)
			s, err := Survivor().Observe(t.Context(), engine.Look{}, given)
			if c.fails != "" {
				if err == nil || !strings.Contains(err.Error(), c.fails) {
					t.Errorf("got %v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := Survivor().Report(given, s).GetAttr("host").AsString(); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

// TestSurvivorByDatabase: the database is what the cluster continues with, so it counts before the log.
// The first host always has the longest log.
func TestSurvivorByDatabase(t *testing.T) {
	db := func(revision int64, hash, cluster string) hostDatabase {
		return hostDatabase{Whole: revision > 0, Revision: revision, Applied: 30, KeysHash: hash, ClusterID: cluster}
	}
	for name, c := range map[string]struct {
		dbs        []hostDatabase
		host, want string // want is the host, or a part of the error
	}{
		"equal":                        {[]hostDatabase{db(20, "x", "c"), db(20, "x", "c")}, "", "a"},
		"damaged pages":                {[]hostDatabase{db(0, "", "c"), db(20, "x", "c")}, "", "b"},
		"lost writes":                  {[]hostDatabase{db(12, "y", "c"), db(12, "y", "c"), db(20, "x", "c")}, "", "c"},
		"lost writes, named":           {[]hostDatabase{db(12, "y", "c"), db(20, "x", "c")}, "a", "a has lost writes"},
		"other values":                 {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c"), db(20, "x", "c")}, "", "b"},
		"other values, named":          {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c"), db(20, "x", "c")}, "a", "than most members"},
		"other values of two":          {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c")}, "", "--var survivor=a or --var survivor=b"},
		"other values of two, named":   {[]hostDatabase{db(20, "y", "c"), db(20, "x", "c")}, "b", "b"},
		"data from before a restore":   {[]hostDatabase{db(90, "y", "old"), db(20, "x", "c")}, "", "a has data of cluster old"},
		"the highest, without a log":   {[]hostDatabase{db(12, "y", "c"), db(20, "x", "")}, "", "b"},
		"no database that can be used": {[]hostDatabase{db(0, "", "c")}, "", "no host has undamaged data"},
	} {
		a := survivorArgs{Host: &c.host, Databases: map[string]hostDatabase{}}
		for i, d := range c.dbs {
			host := string(rune('a' + i))
			a.Databases[host] = d
			a.Remains = append(a.Remains, hostData{Host: host, Readable: d.ClusterID != "", Term: 2, Index: uint64(40 - i)})
		}
		s, err := observeSurvivor(t.Context(), engine.Look{}, a)
		if fails := len(c.want) > 1; fails != (err != nil) || fails && !strings.Contains(err.Error(), c.want) || !fails && s.Chosen.Host != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, s.Chosen.Host, err, c.want)
		}
	}
}
