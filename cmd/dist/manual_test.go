package main

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestManualHasWhatTheReadmeLinksTo(t *testing.T) {
	files, err := collectManual(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	links := regexp.MustCompile(`\]\((docs/[^)#]*)`).FindAllStringSubmatch(string(files[0].data), -1)
	if len(links) < 5 {
		t.Errorf("%s has the links %q, want those to the five pages", files[0].name, links)
	}
	for _, link := range links {
		if !slices.ContainsFunc(files, func(f file) bool { return f.install == "/usr/share/doc/etcdplay/"+link[1] && len(f.data) > 0 }) {
			t.Errorf("%s is not installed", link[1])
		}
	}
}
