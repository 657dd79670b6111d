package reenact

import (
	"encoding/json"
	"strings"
	"testing"
)

// The lines of journals, as short as Read needs them.
const (
	begins    = `{"t":"run","id":"x"} {"t":"incarnation","operation":"run"} {"t":"phase","key":"phase[0]","state":"begun"} `
	resumes   = ` {"t":"incarnation","operation":"resume"} `
	aborts    = ` {"t":"incarnation","operation":"abort"} `
	aDone     = ` {"t":"done","task":"task.a","place":"phase"} `
	bBegun    = ` {"t":"intent","task":"task.b","host":"e2","place":"phase","state":{}} `
	bDone     = ` {"t":"done","task":"task.b","place":"phase"} `
	bFailed   = ` {"t":"fail","task":"task.b","host":"e2","effect":"none","message":"no"} `
	bUnknown  = ` {"t":"fail","task":"task.b","host":"e2","effect":"unknown","message":"lost"} `
	rescuing  = ` {"t":"phase","key":"phase[0]","state":"rescuing","task":"task.b","message":"no"} `
	undone    = ` {"t":"done","task":"task.undo","place":"rescue"} `
	rescued   = ` {"t":"phase","key":"phase[0]","state":"failed","task":"task.b","message":"no"} `
	stopsAtB  = ` {"t":"stop","status":"failed","task":"task.b","host":"e2","message":"no."} `
	leaves    = ` {"t":"phase","key":"phase[0]","state":"rescuing","message":"interrupted"} `
	stopsByUs = ` {"t":"stop","status":"interrupted","message":"interrupted"} `
)

func TestRead(t *testing.T) {
	for _, test := range []struct{ name, journal, want string }{
		{"nothing", "", "stopped before its first task, when its process died."},
		{"ended", begins + aDone + `{"t":"end","state":"ok"}`, "succeeded."},
		{"killed at the beginning", begins, "stopped before its first task, when its process died."},
		{"killed between tasks", begins + aDone, "stopped after task.a, when its process died."},
		{"killed in a change", begins + aDone + bBegun, "had started task.b on e2 when its process died."},
		{"effect unknown", begins + aDone + bBegun + bUnknown + `{"t":"stop","status":"unknown","task":"task.b","host":"e2","message":"lost"}`, "had started task.b on e2 when its process died."},
		{"failed", begins + aDone + bBegun + bFailed + rescuing + undone + rescued + stopsAtB, "failed at task.b on e2: no."},
		{"a check failed", begins + aDone + rescuing + undone + rescued + stopsAtB, "failed at task.b on e2: no."},
		{"retried", begins + bBegun + bFailed + bBegun + bDone, "stopped after task.b, when its process died."},
		{"killed in rescue", begins + aDone + bBegun + bFailed + rescuing + undone, "failed at task.b on e2: no; it stopped after task.undo, when its process died."},
		{"interrupted", begins + aDone + leaves + undone + stopsByUs, "was interrupted by the operator after task.a."},
		{"resumed and killed", begins + aDone + bBegun + bFailed + rescuing + rescued + stopsAtB + resumes + `{"t":"phase","key":"phase[0]","state":"begun"}` + aDone, "stopped after task.a, when its process died."},
		{"resumed in vain", begins + aDone + bBegun + resumes + `{"t":"stop","status":"refused","message":"other members"}`, "had started task.b on e2 when its process died. It could not be continued: other members."},
		{"aborted", begins + aDone + bBegun + aborts + bDone + undone + `{"t":"end","state":"aborted"}`, "had started task.b on e2 when its process died."},
	} {
		t.Run(test.name, func(t *testing.T) {
			var lines []json.RawMessage
			for dec := json.NewDecoder(strings.NewReader(test.journal)); dec.More(); {
				var l json.RawMessage
				if err := dec.Decode(&l); err != nil {
					t.Fatal(err)
				}
				lines = append(lines, l)
			}
			got, err := Read(lines)
			if err != nil || got.String() != test.want {
				t.Errorf("got  %s %v\nwant %s", got, err, test.want)
			}
		})
	}
}
