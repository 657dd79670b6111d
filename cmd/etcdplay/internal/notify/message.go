package notify

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"text/template"

	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Message is a notice. Templates see its fields with the names that they have in JSON.
type Message struct {
	Event    string `json:"event"` // "failure", "question", "unknown" or "end"
	Run      string `json:"run"`   // its ID
	Playbook string `json:"playbook"`
	Cluster  string `json:"cluster"`
	Machine  string `json:"machine"` // that runs etcdplay
	User     string `json:"user"`    // who has begun the run
	Status   string `json:"status"`  // that of the run: "ok", "failed", "refused", "interrupted", "unknown" or "not begun"; "waiting" for a question
	Task     string `json:"task"`
	Host     string `json:"host"`
	Error    string `json:"error"` // why the run has stopped; the text of a question
	Next     string `json:"next"`  // the command to type next, on that machine, or the answer that continues; "" if there is none

	Record string `json:"-"` // the line of --json about the event, whose other fields are sent too
	Text   string `json:"-"` // describes an event that is not of one run; "" for the usual lines
}

// fields returns everything that is known about the event, without secrets: the fields of the
// record, those of the message, and text, which describes the event in some lines.
func (m Message) fields(clean func(string) string) map[string]any {
	all := map[string]any{}
	own, _ := json.Marshal(m) // has only strings
	for _, part := range []string{m.Record, string(own)} {
		d := json.NewDecoder(strings.NewReader(clean(part)))
		d.UseNumber()
		_ = d.Decode(&all) // without a record, there are only the fields of the message
	}
	all["text"] = clean(cmp.Or(m.Text, m.text()))
	return all
}

// text describes the event in some lines, the last of which says what to do next.
func (m Message) text() string {
	what := map[string]string{
		"ok":          "has succeeded",
		"waiting":     "waits for an answer",
		"not begun":   "did not run, and nothing was changed",
		"refused":     "was refused",
		"interrupted": "was interrupted",
		"unknown":     "has stopped, and it is not known whether its last change took effect",
	}[m.Status]
	what = cmp.Or(what, "has failed")
	text := fmt.Sprintf("etcdplay: %s on cluster %s %s.", m.Playbook, m.Cluster, what)
	if m.Cluster == "" { // a fleet, or an inventory that cannot be read
		text = fmt.Sprintf("etcdplay: %s %s.", m.Playbook, what)
	}
	if m.Error != "" {
		text += "\n"
		if m.Task != "" {
			text += m.Task + prose.OnHost(m.Host) + ": "
		}
		text += m.Error
	}
	switch {
	case m.Event == "question":
		text += fmt.Sprintf("\nTo continue, answer `%s` at the terminal of %s on %s.", m.Next, m.User, m.Machine)
	case m.Next != "":
		text += fmt.Sprintf("\nNext, on %s: `%s`", m.Machine, m.Next)
	}
	return text
}

// write returns what is sent to t; nothing if its template has nothing to say.
func (t target) write(fields map[string]any) ([]byte, error) {
	var b bytes.Buffer
	switch {
	case t.body != nil:
		if err := t.body.Execute(&b, fields); err != nil {
			return nil, fmt.Errorf("the template fails: %w", err)
		}
		return bytes.TrimSpace(b.Bytes()), nil
	case t.Template == "slack":
		text, _ := fields["text"].(string)
		fields = map[string]any{"text": slackText.Replace(text)}
	}
	return prose.JSON(fields)
}

// slackText escapes the characters with which Slack begins links and mentions.
var slackText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// readTemplate reads a template, and tries it, so that its mistakes are found before a run.
func readTemplate(path string) (*template.Template, error) {
	text, err := input.Read(input.Settings, path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the template: %w", err)
	}
	t, err := template.New(path).Option("missingkey=error").Funcs(template.FuncMap{
		"json": func(v any) (string, error) {
			b, err := prose.JSON(v)
			return string(b), err
		},
	}).Parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("the template is invalid: %w", err)
	}
	example := Message{Event: "failure", Status: "failed"}.fields(func(s string) string { return s })
	if err := t.Execute(&bytes.Buffer{}, example); err != nil {
		return nil, fmt.Errorf("the template fails: %w", err)
	}
	return t, nil
}
