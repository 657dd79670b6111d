package site

import (
	"errors"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
)

func TestStateDir(t *testing.T) {
	for _, c := range []struct {
		env        map[string]string
		want, fail string
	}{
		{map[string]string{"XDG_STATE_HOME": "/s", "HOME": "/h"}, "/s/etcdplay", ""},
		{map[string]string{"HOME": "/h"}, "/h/.local/state/etcdplay", ""},
		{map[string]string{}, "", "XDG_STATE_HOME"},
		{map[string]string{"HOME": "h"}, "", "HOME is"},
		{map[string]string{"XDG_STATE_HOME": "s", "HOME": "/h"}, "", "XDG_STATE_HOME is"},
	} {
		a := &Site{Env: c.env}
		got, err := a.StateDir()
		var usage *exit.UsageError
		switch {
		case c.fail != "":
			if !errors.As(err, &usage) || !strings.Contains(usage.Text, c.fail) {
				t.Errorf("%v: got %v, want an error about %s", c.env, err, c.fail)
			}
		case err != nil || got != c.want:
			t.Errorf("%v: got %q, %v, want %q", c.env, got, err, c.want)
		}
	}
}

func TestModuleVersion(t *testing.T) {
	for v, want := range map[string]string{
		"v0.9.0":                             "0.9.0",
		"v1.2.3-rc.1":                        "1.2.3-rc.1",
		"v0.0.0-20261218061722-4f9aa048a6dd": release + "+4f9aa048a6dd",
		"v0.9.1-0.20261218061722-4f9aa048a6dd+dirty": release + "+4f9aa048a6dd",
		"(devel)": release,
		"":        release,
	} {
		if got := moduleVersion(v); got != want {
			t.Errorf("%s: got %s, want %s", v, got, want)
		}
	}
}

func TestFindCommit(t *testing.T) {
	checkout := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{
			{Key: "vcs.revision", Value: "c7f792bf0a1b2c3d4e5f60718293a4b5c6d7e8f9"},
			{Key: "vcs.modified", Value: modified},
		}
	}
	tagged := debug.Module{Path: modulePath, Version: "v0.1.0"}
	untagged := debug.Module{Path: modulePath, Version: "v0.0.0-20261218061722-4f9aa048a6dd"}
	ofSite := debug.Module{Path: "example.com/site", Version: "v0.0.0-20270101000000-c7f792bf0a1b"}
	for name, c := range map[string]struct {
		info debug.BuildInfo
		want string
	}{
		"checkout of a tag":      {debug.BuildInfo{Main: tagged, Settings: checkout("false")}, "c7f792bf0a1b"},
		"uncommitted changes":    {debug.BuildInfo{Main: tagged, Settings: checkout("true")}, "c7f792bf0a1b+dirty"},
		"go install of a commit": {debug.BuildInfo{Main: untagged}, "4f9aa048a6dd"},
		"go install of a tag":    {debug.BuildInfo{Main: tagged}, ""},
		"outside of git":         {debug.BuildInfo{Main: debug.Module{Path: modulePath, Version: "(devel)"}}, ""},
		"in another repository":  {debug.BuildInfo{Main: debug.Module{Path: modulePath, Version: "(devel)"}, Settings: checkout("false")}, ""},
		"site with a commit":     {debug.BuildInfo{Main: ofSite, Deps: []*debug.Module{&untagged}, Settings: checkout("true")}, "4f9aa048a6dd"},
		"site with a tag":        {debug.BuildInfo{Main: ofSite, Deps: []*debug.Module{&tagged}, Settings: checkout("false")}, ""},
	} {
		if got := findCommit(&c.info); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// TestVersionInSiteProgram holds that required_version is compared with etcdplay's version, not the site's.
func TestVersionInSiteProgram(t *testing.T) {
	ours := &debug.Module{Path: "github.com/etcdplay/etcdplay", Version: "v0.4.0"}
	info := &debug.BuildInfo{Main: debug.Module{Path: "example.com/site", Version: "v7.0.0"}, Deps: []*debug.Module{ours}}
	if got := findVersion(info); got != "0.4.0" {
		t.Errorf("got %s, want 0.4.0", got)
	}
	ours.Replace = &debug.Module{Path: "../etcdplay", Version: "(devel)"}
	if got := findVersion(info); got != release {
		t.Errorf("replaced by a folder: got %s, want %s", got, release)
	}
}
