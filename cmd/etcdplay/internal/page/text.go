package page

import (
	"fmt"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
)

func utc(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// span formats a duration: "12ms", "2m5s", "3 days".
func span(d time.Duration) string {
	if d >= 48*time.Hour {
		return fmt.Sprintf("%d days", int(d.Hours()/24))
	}
	return render.Span(d)
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// mostText is how much of a value is shown. The journal has all of it.
const mostText = 3000

// shorten cuts a long text, and says so.
func shorten(s string) string {
	if len(s) <= mostText {
		return s
	}
	kept := strings.ToValidUTF8(s[:mostText], "")
	return fmt.Sprintf("%s… (%d more bytes)", kept, len(s)-len(kept))
}

// part is a part of a text, perhaps something to type.
type part struct {
	Code bool
	Text string
}

// splitCode splits a text at its backquotes, which stand around what an operator types.
func splitCode(s string) []part {
	texts := strings.Split(s, "`")
	if len(texts)%2 == 0 {
		return []part{{Text: s}}
	}
	var parts []part
	for i, text := range texts {
		parts = append(parts, part{i%2 == 1, text})
	}
	return parts
}

// pieces splits the address of a task where a line may break: after a slash, and before a key.
func pieces(address string) []string {
	return strings.Split(strings.NewReplacer("/task.", "/\x00task.", `["`, "\x00"+`["`).Replace(address), "\x00")
}

// names marks the words of a text that a browser would break at a dash, unless a phone has no room for them.
func names(s string) (parts []part) {
	for word := range strings.SplitAfterSeq(s, " ") {
		name := strings.TrimSuffix(word, " ")
		parts = append(parts, part{strings.Contains(name, "-") && len(name) <= 32, name}, part{Text: word[len(name):]})
	}
	return parts
}

func formatValue(v cty.Value, isHidden bool, waits []string) string {
	if isHidden {
		return "(sensitive)"
	}
	return shorten(render.Value(v, waits))
}
