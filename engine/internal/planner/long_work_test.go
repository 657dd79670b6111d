package planner

import (
	"context"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

func TestOffersAreTakenOnlyIfNothingIsLeftToDoFirst(t *testing.T) {
	first := func(context.Context, engine.Look) (engine.Loss, error) { return engine.Loss{}, nil }
	works := map[string]engine.LongWork{
		"add": {Text: "add", Name: "a", First: first}, "promote": {Text: "promote", Name: "a"},
		"remove": {Text: "remove", First: first}, "proof": {Text: "proof"},
	}
	for given, want := range map[string]string{
		"add proof":                "add proof",
		"add promote proof":        "promote proof",
		"add promote remove proof": "add remove proof",
	} {
		chosen := chooseWork(lists.Map(strings.Fields(given), func(name string) engine.LongWork { return works[name] }))
		if got := strings.Join(lists.Map(chosen, func(w engine.LongWork) string { return w.Text }), " "); got != want {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
}
