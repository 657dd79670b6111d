package page

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// seen is what a script reads in the browser. The script is only in the copy that is tested.
type seen struct {
	Width    int        // of the window
	Content  int        // of the page; wider than the window, it would scroll
	Opened   int        // the same with every part opened
	Loaded   float64    // milliseconds until everything was there
	Steps    [][]string // name, outcome and duration of each step, as shown
	Unnamed  int        // tables without headers, and pictures without text
	Loads    int        // of anything else
	TextSize float64    // of the smallest text, in pixels
}

const reader = `<script>addEventListener("load", () => {
	const all = s => [...document.querySelectorAll(s)], root = document.documentElement, text = e => e.textContent.trim()
	const out = {Width: innerWidth, Content: root.scrollWidth, Loaded: performance.now(),
		Loads: performance.getEntriesByType("resource").length,
		Unnamed: all("table").filter(t => !t.querySelector("th[scope=col]")).length + all("svg").filter(s => !s.closest("[aria-hidden]")).length}
	out.Steps = all(".step .line").map(l => [".what b", ".word", ".took"].map(s => text(l.querySelector(s).firstChild || l)))
	all("details").forEach(d => d.open = true)
	out.Opened = root.scrollWidth
	out.TextSize = Math.min(...all("main *").filter(e => e.firstChild?.nodeType == 3 && text(e)).map(e => parseFloat(getComputedStyle(e).fontSize)))
	parent.document.getElementById("seen").textContent = JSON.stringify(out)
})</script></body>`

// frame shows a page with a width. A window would not do: that of an ordinary Chromium has at least 500 pixels.
const frame = `<!doctype html><pre id="seen"></pre><iframe src="page.html" width="%d" height="900" style="border: 0"></iframe>`

var seenElement = regexp.MustCompile(`(?s)<pre id="seen">(.*?)</pre>`)

func browser(t *testing.T) string {
	t.Helper()
	for _, name := range []string{"chromium-headless-shell", "chromium"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	conntest.Skip(t, "there is no Chromium")
	return ""
}

// look opens a page in a frame of the width.
func look(t *testing.T, browser, page string, width int) seen {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "frame.html")
	if err := errors.Join(
		os.WriteFile(file, fmt.Appendf(nil, frame, width), 0o644),
		os.WriteFile(filepath.Join(dir, "page.html"), []byte(strings.Replace(page, "</body>", reader, 1)), 0o644),
	); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, browser, "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--user-data-dir="+filepath.Join(dir, "profile"),
		"--window-size=1400,1000", "--allow-file-access-from-files", "--dump-dom", "file://"+file)
	cmd.WaitDelay = time.Second
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	found := seenElement.FindSubmatch(out)
	if found == nil {
		t.Fatalf("%s: %v, %d bytes of output: %s", browser, err, len(out), errs.Bytes())
	}
	var s seen
	if err := json.Unmarshal([]byte(html.UnescapeString(string(found[1]))), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// The page of a run with 200 tasks is small, opens quickly, fits a desktop and a phone, and shows
// what is in the journal.
func TestBrowser(t *testing.T) {
	conntest.SkipSlow(t, "starts a browser")
	program := browser(t)
	c := invented{hosts: 50, tasks: 200, voters: 7, name: "settings_" + strings.Repeat("long_", 30), planned: true, pause: 92 * 24 * time.Hour}.write(t)
	page := write(t, c)
	if len(page) >= 1e6 {
		t.Errorf("the page has %d bytes, want less than 1 MB", len(page))
	}
	compareWithJournal(t, dataOf(t, page), c.Run)
	for _, width := range []int{1280, 360} {
		s := look(t, program, page, width)
		t.Logf("%d KB, %d pixels wide: loaded after %.0f ms", len(page)/1000, width, s.Loaded)
		if s.Width != width || s.Content > width || s.Opened > width {
			t.Errorf("in a window of %d pixels the page is %d wide, opened %d", s.Width, s.Content, s.Opened)
		}
		if s.Loaded > 20_000 { // a second where the machine has nothing else to do
			t.Errorf("loaded after %.0f ms", s.Loaded)
		}
		if s.Unnamed > 0 || s.Loads > 0 || s.TextSize < 10 {
			t.Errorf("got %+v", s)
		}
		if len(s.Steps) != len(c.Run.History) {
			t.Fatalf("%d steps are shown, want %d", len(s.Steps), len(c.Run.History))
		}
		for i, h := range c.Run.History {
			if want := []string{strings.TrimPrefix(h.Address, "task."), "changed", render.Span(h.Elapsed)}; strings.Join(s.Steps[i], " ") != strings.Join(want, " ") {
				t.Errorf("step %d: got %q, want %q", i+1, s.Steps[i], want)
			}
		}
	}
}
