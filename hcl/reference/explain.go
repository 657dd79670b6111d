// Package reference describes the language: task types, blocks, names and
// functions, as text for people (etcdplay explain) and as data for generators
// (etcdplay schema). It gets them from the registry of task types, the tables
// of the inventory and the list of functions. It does not know any particular
// playbook.
//
// Begin reading at Explain; the texts about blocks and names are in Blocks and
// Names.
package reference

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// lineWidth is the maximum length of a line, in characters.
const lineWidth = 79

// page writes the text to w and keeps the first write error.
type page struct {
	w   io.Writer
	err error
}

func (p *page) line(format string, args ...any) {
	if p.err == nil {
		_, p.err = io.WriteString(p.w, strings.TrimRight(fmt.Sprintf(format, args...), " ")+"\n")
	}
}

// paragraph writes text, wrapped and with each line indented by indent spaces.
func (p *page) paragraph(indent int, text string) {
	p.verbatim(indent, wordwrap.WrapString(text, uint(lineWidth-indent)))
}

// verbatim writes text unwrapped, with each line indented by indent spaces.
func (p *page) verbatim(indent int, text string) {
	for l := range strings.SplitSeq(text, "\n") {
		p.line("%s%s", strings.Repeat(" ", indent), l)
	}
}

// Explain describes a topic: a task type, a function, a block or a name, or one
// of the lists types, functions, blocks and names. With an empty topic it
// writes an overview. The error for an unknown topic suggests a similar one.
func Explain(w io.Writer, topic string, types []*engine.Type) error {
	p := &page{w: w}
	topic = strings.ToLower(strings.TrimSuffix(strings.TrimSpace(topic), "()"))
	if topic == "" {
		p.writeOverview(types)
		return p.err
	}
	parts := p.listTopics(topic, types)
	for _, t := range types {
		if t.Name == topic {
			parts = append(parts, func() { p.writeType(t) })
		}
	}
	for _, b := range Blocks() {
		if isAbout(b, topic) {
			parts = append(parts, func() { p.writeBlock(b) })
		}
	}
	for _, f := range eval.Functions() {
		if f.Name == topic || strings.TrimSuffix(topic, "::")+"::" == f.Group || nameInNamespace(f.Name) == topic {
			parts = append(parts, func() { p.writeFunction(f) })
		}
	}
	for _, n := range Names() {
		if root, _, _ := strings.Cut(n.Name, "."); root == topic || n.Name == topic {
			parts = append(parts, func() { p.paragraph(0, n.Name); p.paragraph(4, n.Doc+" Type: "+n.Type+".") })
		}
	}
	if len(parts) == 0 {
		return fmt.Errorf("unknown topic %q.%s Run etcdplay explain for a list of all topics", topic, diag.DidYouMean(topic, Topics(types)))
	}
	for i, write := range parts {
		if i > 0 {
			p.line("")
		}
		write()
	}
	return p.err
}

// Topics lists all topics that Explain knows, sorted, for suggestions and shell
// completion.
func Topics(types []*engine.Type) []string {
	topics := []string{"types", "functions", "blocks", "names"}
	for _, t := range types {
		topics = append(topics, t.Name)
	}
	for _, b := range Blocks() {
		topics = append(topics, blockType(b.Name))
	}
	for _, f := range eval.Functions() {
		topics = append(topics, f.Name)
	}
	for _, n := range Names() {
		root, _, _ := strings.Cut(n.Name, ".")
		topics = append(topics, root)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// blockType returns the type in the name of a block, without the labels.
func blockType(name string) string {
	w, _, _ := strings.Cut(name, " ")
	return w
}

// isAbout reports whether the topic names the block: by its type, as in
// connection, or by type and label, as in connection ssh.
func isAbout(b Block, topic string) bool {
	return blockType(b.Name) == topic || strings.ReplaceAll(b.Name, `"`, "") == topic || b.Name == topic
}

func nameInNamespace(name string) string {
	_, after, _ := strings.Cut(name, "::")
	return after
}

// writeOverview writes only the names of all lists.
func (p *page) writeOverview(types []*engine.Type) {
	p.line("Task types")
	for _, s := range sortBySubject(types) {
		var names []string
		for _, t := range s.types {
			names = append(names, t.Name)
		}
		p.writeEntry(pad(s.title, 18), strings.Join(names, " "))
	}
	p.line("\nBlocks")
	blocks := map[string][]string{}
	for _, b := range Blocks() {
		blocks[fileKind(b)] = append(blocks[fileKind(b)], blockType(b.Name))
	}
	for _, kind := range slices.Sorted(maps.Keys(blocks)) {
		p.writeEntry(pad("of "+kind, 18), strings.Join(slices.Compact(blocks[kind]), " "))
	}
	p.line("")
	p.writeFunctions()
	p.line("\nWith a sentence for each: etcdplay explain types, explain blocks, explain names")
	p.line("etcdplay explain TOPIC describes one of them.")
}

// listTopics returns the writer of the list that the topic names, if it names
// one.
func (p *page) listTopics(topic string, types []*engine.Type) []func() {
	switch topic {
	case "types":
		return []func(){func() { p.writeTypes(types) }}
	case "blocks":
		return []func(){p.writeBlocks}
	case "names":
		return []func(){p.writeNames}
	case "functions":
		return []func(){p.writeFunctions}
	}
	return nil
}

func (p *page) writeTypes(types []*engine.Type) {
	longest := 0
	for _, t := range types {
		longest = max(longest, len(t.Name))
	}
	p.line("Task types")
	for _, s := range sortBySubject(types) {
		p.line("\n%s", s.title)
		for _, t := range s.types {
			p.writeEntry(pad(t.Name, longest)+"  "+pad(string(t.Effect), 7), firstSentence(t.Doc))
		}
	}
}

// writeEntry writes an entry of a list: head, and beside it the wrapped text.
func (p *page) writeEntry(head, text string) {
	indent := len(head) + 4
	wrapped := strings.Split(wordwrap.WrapString(text, uint(max(lineWidth-indent, 20))), "\n")
	p.line("  %s  %s", head, wrapped[0])
	for _, l := range wrapped[1:] {
		p.line("%s%s", strings.Repeat(" ", indent), l)
	}
}

func (p *page) writeBlocks() {
	kind := ""
	for _, b := range Blocks() {
		if b.In != kind {
			if kind != "" {
				p.line("")
			}
			kind = b.In
			p.line("Blocks of %s", fileKind(b))
		}
		p.writeEntry(pad(b.Name, 20), firstSentence(b.Doc))
	}
}

// fileKind names the kind of file that the block belongs to, with its article.
func fileKind(b Block) string {
	if b.In == "inventory" {
		return "an inventory"
	}
	return "a playbook"
}

func (p *page) writeNames() {
	p.line("Names in expressions")
	for _, n := range Names() {
		p.writeEntry(pad(n.Name, 25), firstSentence(n.Doc))
	}
}

func (p *page) writeFunctions() {
	p.line("Functions")
	group := ""
	var names []string
	flush := func() {
		if len(names) > 0 {
			p.writeEntry(pad(group, 11), strings.Join(names, " "))
		}
		names = nil
	}
	for _, f := range eval.Functions() {
		if f.Group != group {
			flush()
			group = f.Group
		}
		names = append(names, f.Name)
	}
	flush()
}

// writeType writes the page of a task type.
func (p *page) writeType(t *engine.Type) {
	p.line("task %q \"NAME\"", t.Name)
	p.line("")
	p.paragraph(2, t.Doc)
	p.line("")
	for _, f := range typeFacts(t) {
		p.writeEntry(pad(f[0], 8), f[1])
	}
	p.writeArguments("Arguments", typeArguments(t))
	p.line("")
	p.line("  Results, as task.NAME.RESULT")
	for _, r := range t.Results {
		text := r.Doc
		if r.Sensitive {
			text += " Sensitive."
		}
		p.line("    %s  %s", r.Name, eval.TypeText(r.Type))
		p.paragraph(8, text)
	}
	p.line("    status  string")
	p.paragraph(8, `"ok", "skipped" or "failed".`)
	p.line("")
	if t.Example == "" {
		p.line("  With only the required arguments")
	} else {
		p.line("  Example")
	}
	p.verbatim(4, exampleTask(t))
	p.line("")
	p.paragraph(2, "Every task also takes "+strings.Join(argumentNames(TaskArguments()), ", ")+", and the blocks precondition, postcondition and retry: see etcdplay explain task.")
}

// typeFacts lists properties of a task type as pairs of name and text.
func typeFacts(t *engine.Type) [][2]string {
	effect := map[engine.Effect]string{
		engine.Read:    "read: changes nothing; also runs while a plan is made",
		engine.Change:  "change: makes changes that can be undone",
		engine.Destroy: "destroy: makes changes that cannot be undone",
		engine.Control: "control: changes nothing outside the run",
	}[t.Effect]
	where := map[engine.Where]string{
		engine.OnHost:     "on a host: requires on or on_each",
		engine.Controller: "on the machine that runs etcdplay: takes neither on nor on_each",
		engine.Either:     "on a host if on or on_each is given, else on the machine that runs etcdplay",
	}[t.Where]
	retry := "a retry block is possible"
	switch {
	case t.Retryable:
	case t.EffectVaries:
		retry = "a retry block is possible if the task only reads"
	default:
		retry = "no retry block: repeating the task blindly is not safe"
	}
	list := [][2]string{{"effect", effect}, {"runs", where}, {"retry", retry}}
	if timeout := defaultTimeout(t); timeout != "" {
		list = append(list, [2]string{"timeout", timeout + " unless the task sets another one"})
	}
	return list
}

// defaultTimeout returns the timeout of a task that sets none; "" if it has no limit. The
// engine applies none to a question, an assertion or a call.
func defaultTimeout(t *engine.Type) string {
	if t.Timeout == 0 || t.Role != engine.Plain {
		return ""
	}
	return prose.Duration(t.Timeout)
}

func (p *page) writeArguments(title string, list []Argument) {
	p.line("")
	if len(list) == 0 {
		p.line("  %s: none", title)
		return
	}
	p.line("  %s", title)
	for _, a := range list {
		head := a.Name + "  " + a.Type
		if len(a.Enum) > 0 {
			head = a.Name + "  " + strings.Replace(a.Type, "string", strings.Join(a.Enum, " | "), 1)
		} else if a.Kind != "" {
			head += " (" + kindWord(a.Kind) + ")"
		}
		if a.Required {
			head += ", required"
		}
		p.line("    %s", head)
		text := a.Doc
		if a.Default != "" {
			text += " Default: " + strings.TrimSuffix(a.Default, ".") + "."
		}
		if a.NoSecret {
			text += " Must not be sensitive."
		}
		if a.Deprecated != "" {
			text += " Deprecated: " + a.Deprecated
		}
		p.paragraph(8, text)
	}
}

// kindWord describes a kind of string.
func kindWord(kind string) string {
	switch engine.Kind(kind) {
	case engine.Duration:
		return `duration: "30s", "5m", "1h30m"`
	case engine.Lifetime:
		return `duration: "720h", "365d"`
	case engine.Mode:
		return `four octal digits: "0644"`
	case engine.AbsPath:
		return "absolute path"
	case engine.URL:
		return "URL"
	case engine.SHA256:
		return "SHA-256 sum, 64 hex digits"
	case engine.UnitName:
		return "name of a systemd unit"
	case engine.FileName:
		return "file name without directory"
	case engine.MemberID:
		return "member ID in hex"
	}
	return kind
}

func (p *page) writeBlock(b Block) {
	p.line("%s (block of %s)", b.Name, fileKind(b))
	p.line("")
	p.paragraph(2, b.Doc)
	if len(b.Arguments) > 0 {
		p.writeArguments("Arguments", b.Arguments)
	}
	if len(b.Blocks) > 0 {
		p.line("")
		p.line("  Nested blocks: %s", strings.Join(b.Blocks, ", "))
	}
	if b.Example != "" {
		p.line("")
		p.line("  Example")
		p.verbatim(4, b.Example)
	}
}

func (p *page) writeFunction(f eval.Function) {
	p.line("%s", f.Signature)
	p.line("")
	p.paragraph(2, f.Doc)
	p.line("")
	if f.Yields == "" {
		p.verbatim(4, f.Example)
		return
	}
	p.verbatim(4, f.Example+"\n= "+f.Yields)
}

func argumentNames(list []Argument) []string {
	var out []string
	for _, a := range list {
		out = append(out, a.Name)
	}
	return out
}

func pad(s string, n int) string { return s + strings.Repeat(" ", max(n-len(s), 0)) }

// firstSentence returns the text up to the first full stop that a space
// follows.
func firstSentence(s string) string {
	if i := strings.Index(s, ". "); i > 0 {
		return s[:i+1]
	}
	return s
}
