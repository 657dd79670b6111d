package etcdunit_test

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func TestListIneffective(t *testing.T) {
	const config = "/etc/etcd.yaml"
	withConfig := []string{program, "--config-file", config}
	for name, c := range map[string]struct {
		layout
		want string // a part of the only result; "" for none
	}{
		"all in effect":            {layout{files: files{envFile: "ETCD_NAME=a\nETCD_SNAPSHOT_COUNT=\"5\"\nETCD_OPTS=x\n# ETCD_QUOTA_BACKEND_BYTES=1\n"}}, ""},
		"a flag beside a file":     {layout{exec: append(withConfig, "--quota-backend-bytes=6"), files: files{config: "name: a\n"}}, "--quota-backend-bytes=6: with --config-file"},
		"a variable beside a file": {layout{exec: withConfig, files: files{config: "name: a\n", envFile: "ETCD_SNAPSHOT_COUNT=5\n"}}, envFile + ":1: with --config-file"},
		"the same in both":         {layout{exec: append(withConfig, "--name=a"), files: files{config: "name: a\n"}}, ""},
		"a key with underscores":   {layout{exec: withConfig, files: files{config: "snapshot_count: 5\n"}}, config + ":1: the key is spelled snapshot-count"},
		"a misspelled variable":    {layout{files: files{envFile: "ETCD_QUOTA_BACKEND_BYTE=5\n"}}, "but has quota-backend-bytes"},
		"a removed setting":        {layout{files: files{envFile: "ETCD_ENABLE_V2=true\n"}}, "etcd 3.6.5 does not have it"},
		"export":                   {layout{files: files{envFile: "export ETCD_SNAPSHOT_COUNT=5\n"}}, "begins with export"},
		"a later file":             {layout{files: files{envFile: "ETCD_SNAPSHOT_COUNT=5\n", "/etc/etcd.d/a.env": "ETCD_SNAPSHOT_COUNT=6\n"}}, "overridden in /etc/etcd.d/a.env:1"},
		"outside of [Service]":     {layout{files: files{unit + ".d/10.conf": "Environment=ETCD_SNAPSHOT_COUNT=5\n"}}, "does not reach etcd"},
	} {
		got := lists.Map(c.read(t).ListIneffective("3.6.5"), func(i etcdunit.Ineffective) string { return i.String() + ": " + i.Why })
		isWanted := len(got) == 1 && c.want != "" && strings.Contains(got[0], c.want)
		if !isWanted && (len(got) > 0 || c.want != "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
