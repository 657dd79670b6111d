package sourcename

import "testing"

func TestSplit(t *testing.T) {
	type parts struct {
		form       Form
		host, rest string
	}
	for text, want := range map[string]parts{
		"":                     {Word, "", ""},
		"latest":               {Word, "", "latest"},
		"2026-12-24T02:00:00Z": {Word, "", "2026-12-24T02:00:00Z"},
		"etcd-1:a.db":          {Word, "", "etcd-1:a.db"},
		"/a.db":                {Path, "", "/a.db"},
		"/mnt/c:/a.db":         {Path, "", "/mnt/c:/a.db"},
		"etcd-1:/mnt/c:/a.db":  {HostPath, "etcd-1", "/mnt/c:/a.db"},
		"at:/a.db":             {HostPath, "at", "/a.db"},
		"at:2026-12-24T02:00Z": {Moment, "", "2026-12-24T02:00Z"},
	} {
		var got parts
		got.form, got.host, got.rest = Split(text)
		if got != want {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}
