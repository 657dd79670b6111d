package inventory

import (
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
)

func TestCorrectDataDirs(t *testing.T) {
	const stated = "data_dir = \"/srv/old\"\nmembers = [\"a\", \"b\"]"
	text := []byte(inventoryWith(stated))
	for _, c := range []struct {
		moved map[string]string
		want  string
	}{
		{map[string]string{"a": "/srv/new", "b": "/srv/new"}, "[data_dir]"},
		{map[string]string{"b": "/srv/ssd"}, "[host.b.data_dir]"},
		{map[string]string{"b": "/srv/ssd"}, "[]"},
		{map[string]string{"a": "/srv/old", "b": "/srv/old"}, "[data_dir host.b.data_dir]"},
		{map[string]string{"a": "/srv/old", "b": "/srv/old"}, "[]"},
	} {
		inv, found := Load("inventory.hcl", text)
		if found.HasErrors() {
			t.Fatalf("%v\n%s", found, text)
		}
		_, corrections := inv.Corrections("demo", Facts{Members: []string{"a", "b"}, DataDirs: c.moved})
		if got := fmt.Sprint(lists.Map(corrections, Correction.Path)); got != c.want {
			t.Fatalf("%v: got %s, want %s\n%s", c.moved, got, c.want, text)
		}
		var err error
		if text, err = Correct(text, "demo", corrections); err != nil {
			t.Fatal(err)
		}
	}
}
