package v2client

import (
	"slices"
	"strings"
	"testing"
)

// TestRefusals holds what an answer that is no success is told as.
func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		want   string
	}{
		{409, `{"message":"membership: peerURL exists"}`, "membership: peerURL exists"},
		{404, `{"errorCode":100,"message":"Key not found","cause":"/x"}`, "Key not found (/x)"},
		{401, `{"message":"Insufficient credentials"}`, "refuses this user"},
		{500, "", "HTTP 500"},
		{502, "<html>\nbad gateway", "<html>"},
	} {
		if got := (&refusalError{c.status, refusalText([]byte(c.body))}).Error(); !strings.Contains(got, c.want) {
			t.Errorf("%d %s: got %q", c.status, c.body, got)
		}
	}
	if !slices.Equal([]string{lowerVersion("", "3.5.0"), lowerVersion("3.5.0", "3.4.0"), lowerVersion("3.4.0", "3.10.0")}, []string{"3.5.0", "3.4.0", "3.4.0"}) {
		t.Error("the lowest version is not told")
	}
}
