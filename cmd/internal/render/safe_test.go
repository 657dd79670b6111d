package render

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// steering clears the screen, sets the title, hides text, returns the cursor and reverses the direction.
const steering = "\x1b[2J\x1b]0;t\a\x1b[8m\x1b[30;40m\r\b\u009b2J\x7f\u202e"

func TestScreenShowsControls(t *testing.T) {
	const want = "a\t␛[2J␛]0;t␇␛[8m␛[30;40m␍␈\uFFFD2J␡\uFFFD\uFFFD"
	for _, on := range []bool{false, true} {
		for name, write := range map[string]func(*Screen, string){
			"Print": (*Screen).Print, "Tell": (*Screen).Tell,
			"Prompt": func(s *Screen, text string) { s.Prompt(text) }, "Show": func(s *Screen, text string) { s.Show(text) },
		} {
			var out strings.Builder
			write(&Screen{Out: &out, Err: &out, Paint: Paint{On: on}, Warn: Paint{On: on}, Live: true}, "a\t"+steering+"\x9b")
			if out.String() != want {
				t.Errorf("%s, colour %t: got %q, want %q", name, on, out.String(), want)
			}
		}
	}
}

func TestScreenKeepsOwnColours(t *testing.T) {
	p := Paint{On: true}
	own := p.red("a") + p.green("b") + p.yellow("c") + p.cyan("d") + p.faint("e") + p.bold("f") + p.colourByEffect(engine.Destroy, "g") + "\n"
	for text, want := range map[string]string{own: own, "\x1b[31ma\r\n": "\x1b[31ma\x1b[0m\n"} {
		if got := p.makeSafe(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := (Paint{}).makeSafe(own); strings.Contains(got, "\x1b") {
		t.Errorf("without colour: got %q", got)
	}
}

func TestJSONKeepsControls(t *testing.T) {
	var out strings.Builder
	(&Screen{Out: &out}).PrintJSON(Record{Message: "ä😀" + steering}.Line())
	var got Record
	if err := json.Unmarshal([]byte(out.String()), &got); err != nil || got.Message != "ä😀"+steering {
		t.Errorf("got %q, %v", got.Message, err)
	}
	if showControls(out.String()) != out.String() {
		t.Errorf("%q has control characters", out.String())
	}
}

// TestPrintedValuesAreAccepted reads sizes and durations as they are printed, which is rounded.
func TestPrintedValuesAreAccepted(t *testing.T) {
	for n := int64(1); n < 1<<50; n += n/3 + 1 {
		if got, err := size.Parse(size.Format(n)); err != nil || max(got-n, n-got) > n/10 {
			t.Errorf("%d bytes, printed as %q: got %d, %v", n, size.Format(n), got, err)
		}
	}
	for d := time.Millisecond; d < eval.MaxDuration; d += d / 3 {
		if got, err := eval.ParseDuration(Span(d)); err != nil || (got-d).Abs() > d/2 {
			t.Errorf("%s, printed as %q: got %s, %v", d, Span(d), got, err)
		}
	}
}
