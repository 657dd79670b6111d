package engine

import "testing"

func TestCapitalize(t *testing.T) {
	for text, want := range map[string]string{
		"the host is down": "The host is down",
		"refused: no room": "Refused: no room",
		"älter":            "Älter",
	} {
		if got := Capitalize(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, text := range []string{"", "fra1-2 is healthy", "node4 is down", "systemctl reboot ended", "etcd 3.6 refuses", "data_dir is empty", "task.add failed"} {
		if got := Capitalize(text); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
}
