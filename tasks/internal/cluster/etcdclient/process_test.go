package etcdclient

import (
	"testing"
)

func TestProcessesDiffer(t *testing.T) {
	read := func(term, index uint64, start, hash string) processReading {
		return processReading{term, index, [...]string{"default", start, hash}}
	}
	idle := read(2, 5, "100", "a")
	for name, c := range map[string]struct {
		other, after processReading
		want         bool
	}{
		"idle":                    {idle, idle, false},
		"written meanwhile":       {read(2, 6, "100", "b"), read(2, 7, "100", "c"), false},
		"restarted meanwhile":     {read(3, 7, "200", "a"), read(3, 7, "200", "a"), false},
		"a proxy without metrics": {read(2, 5, "", "a"), idle, false},
		"another start":           {read(2, 5, "101", "a"), idle, true},
		"other keys":              {read(2, 5, "", "b"), idle, true},
		"another term":            {read(3, 5, "", ""), idle, true},
		"behind":                  {read(2, 4, "", ""), idle, true},
		"ahead":                   {read(2, 6, "", ""), idle, true},
	} {
		if got := c.other.differsFrom(idle, c.after); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
