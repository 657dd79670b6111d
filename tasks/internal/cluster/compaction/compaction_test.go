package compaction

import (
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

func TestSettingOf(t *testing.T) {
	for name, c := range map[string]struct {
		process proc.Process
		want    Setting
	}{
		"not set":            {proc.Process{Argv: []string{"etcd"}, Env: map[string]string{}}, Off},
		"only the mode":      {proc.Process{Argv: []string{"etcd", "--auto-compaction-mode=periodic"}, Env: map[string]string{}}, Off},
		"a variable":         {proc.Process{Argv: []string{"etcd"}, Env: map[string]string{"ETCD_AUTO_COMPACTION_RETENTION": "8"}}, On},
		"a flag":             {proc.Process{Argv: []string{"etcd", "--auto-compaction-retention", "30m"}, Env: map[string]string{}}, On},
		"hidden environment": {proc.Process{Argv: []string{"etcd"}}, Unseen},
	} {
		start, err := etcdunit.ReadProcess(t.Context(), nil, c.process)
		if got := SettingOf(start); got != c.want || err != nil {
			t.Errorf("%s: got %d and %v, want %d", name, got, err, c.want)
		}
	}
	if got := SettingOf(etcdunit.Start{}); got != Unseen {
		t.Errorf("without a process: got %d, want Unseen", got)
	}
}

func TestParseRetention(t *testing.T) {
	for _, c := range []struct {
		text      string
		lacksMode bool
		want      Setting
	}{
		{"0", false, Off},
		{"0s", false, Off},
		{"", true, Off},
		{"1000", false, On},
		{"1h", true, On},
		{"1", true, Unseen},
		{"1d", false, Unseen},
		{"-1", false, Unseen},
	} {
		if got := parseRetention(c.text, c.lacksMode); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
