package releases_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
)

// TestAnswers holds what each question about a version answers for the spellings that builds and people use.
func TestAnswers(t *testing.T) {
	cluster := world.Cluster{Known: true, Members: []world.Member{{Version: "3.6.16"}}}
	flagsRelease := func(v string) string {
		release, _ := etcdflags.Release(v)
		return release
	}
	versions := []string{"", "latest", "3", "3.5", "3.5.x", "3.4.23", "3.5.21", "v3.5.21", "3.4.30+dfsg-1", "3.5.26-k3s1", "3.6.0-rc.1", "3.6.16"}
	for _, c := range []struct {
		question string
		ask      func(v string) any
		want     string // one answer for each version
	}{
		{
			"world.Release", func(v string) any { return world.Release(v) },
			"|||3.5.0|3.5.0|3.4.0|3.5.0|3.5.0|3.4.0|3.5.0|3.6.0|3.6.0",
		},
		{
			"etcdflags.Release", func(v string) any { return flagsRelease(v) },
			"|||3.5|3.5|3.4|3.5|3.5|3.4|3.5|3.6|3.6",
		},
		{
			"etcdflags.Since", func(v string) any { return etcdflags.Since(v, "tls-min-version") },
			"|||||3.4.25||||||",
		},
		{
			"reads data of 3.6", func(v string) any { return world.CheckReadable(v, "3.6.0").Holds },
			"true|false|false|false|false|false|false|false|false|false|true|true",
		},
		{
			"is read by 3.4", func(v string) any { return world.CheckReadable("3.4.23", v).Holds },
			"true|false|false|false|false|true|false|false|true|false|false|false",
		},
		{
			"may be installed beside 3.6", func(v string) any { return cluster.MayInstall(v).OK() },
			"true|false|false|false|false|false|false|false|false|false|true|true",
		},
		{
			"may join 3.6", func(v string) any { return releases.WhyNotJoin(v, []string{"3.6.16"}) == "" },
			"true|false|false|false|false|false|false|false|false|false|true|true",
		},
		{
			"Numbers", func(v string) any { return releases.Numbers(v) },
			"[]|[]|[]|[3 5]|[3 5]|[3 4 23]|[3 5 21]|[3 5 21]|[3 4 30]|[3 5 26]|[3 6 0]|[3 6 16]",
		},
		{
			"Minor", func(v string) any { return releases.Minor(v) },
			"|||3.5|3.5|3.4|3.5|3.5|3.4|3.5|3.6|3.6",
		},
		{
			"at least 3.5", func(v string) any { return releases.IsAtLeast(v, "3.5") },
			"false|false|false|true|true|false|true|true|false|true|true|true",
		},
		{
			"before 3.6", func(v string) any { return releases.IsBefore(v, "3.6") },
			"false|false|false|true|true|true|true|true|true|true|false|false",
		},
		{
			"before 3.5.26", func(v string) any { return releases.IsBefore(v, "3.5.26") },
			"false|false|false|true|true|true|true|true|true|false|false|false",
		},
		{
			"compared with 3.5.26", func(v string) any { return releases.Compare(v, "3.5.26") },
			"-1|-1|-1|-1|-1|-1|-1|-1|-1|0|1|1",
		},
	} {
		want := strings.Split(c.want, "|")
		for i, v := range versions {
			if got := fmt.Sprint(c.ask(v)); got != want[i] {
				t.Errorf("%s, %q: got %q, want %q", c.question, v, got, want[i])
			}
		}
	}
}

func TestFlagsOfEachRelease(t *testing.T) {
	minors := lists.Map(releases.Newest(), releases.Minor)
	if !slices.Equal(minors, etcdflags.Releases()) {
		t.Errorf("%v are known here, and the flags of %v", minors, etcdflags.Releases())
	}
}
