package evaluate

import "testing"

func TestWithoutKeys(t *testing.T) {
	for address, want := range map[string]string{
		`task.add`:                      `task.add`,
		`task.join["b"]/task.stop["c"]`: `task.join/task.stop`,
		`task.join["a]/\"["]/task.add`:  `task.join/task.add`,
		`task.stop[*]`:                  `task.stop`,
	} {
		if got := WithoutKeys(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
