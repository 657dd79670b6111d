package resumetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// strongSecret is the beginning of every strong secret, so one search finds them all.
const strongSecret = "Zq7xK2mVw9Rt4LpB"

// ordinaryWords are weak passwords that also occur in host names, paths, results and run journals.
var ordinaryWords = []string{"etcd", "etcd", "demo", "work", "task", "localhost", "resume", "change"}

var oddStrings = []string{
	"", "plain", "/var/lib/etcd", "demo-etcd-2", "two\nlines\n", `it's "quoted"`, `back\slash`, "$${x} %%{y} $HOME `x`",
	"grüße 日本語", " \tpadded ", "null", "(sensitive)", "--yes", `{"a":[1,"<&>"]}`,
}

// playbook is a generated playbook, with what the oracles have to know about it.
type playbook struct {
	main       string            // the file to run
	files      map[string]string // by path, relative to the site's directory
	hooks      string            // blocks for the inventory
	secretVars []string          // flags that run, resume and abort all need
	confirms   []string          // flags that answer its typed questions
	hasWayBack bool
	mayRepeat  map[string]bool   // tasks that resume may run again without a question
	onlyOnce   map[string]bool   // tasks with repeatable = false
	cleanups   map[string]string // the always task of a phase, by the phase's first task
	rescues    []string          // steps that run only after a failure
}

// value is an expression of type string.
type value struct {
	expr     string
	isSecret bool
}

// scope is the playbook file, or the hook, that features are written into.
type scope struct {
	values   []value  // what the next task can use
	blocks   []string // variables and locals
	suffix   string   // makes the steps of a playbook unique if it is called in a loop
	isCalled bool
}

// generator draws one playbook.
type generator struct {
	playbook
	scope
	random  *rand.Rand
	site    *site
	names   int
	repeats bool // resume may repeat the finished tasks that are drawn now
}

// feature returns blocks that use one feature of the language. It takes its inputs from
// generator.input, and passes its results to later features with generator.offer.
type feature func(*generator) string

func generate(s *site, random *rand.Rand) playbook {
	g := &generator{
		site: s, random: random,
		main: "main.hcl", files: map[string]string{}, cleanups: map[string]string{},
		mayRepeat: map[string]bool{}, onlyOnce: map[string]bool{},
	}
	if g.oneIn(4) {
		g.hooks = runHook(g)
	}
	g.declareVariables()
	body := g.draw(phaseFeatures(), 3)
	last := g.name()
	body += block(`phase "last"`, g.exec(last, "change", g.input()))
	for range g.random.IntN(3) {
		body += output(g.name(), g.input())
	}
	// Some playbooks use every result at the end, so that no lost result goes unnoticed.
	if g.oneIn(2) {
		all := lists.Map(g.values, func(v value) string { return v.expr })
		body += phase(g, g.file(g.name(), "jsonencode(["+strings.Join(all, ", ")+"])"))
	}
	g.files[g.main] = g.wrap("main", body)
	if g.oneIn(4) {
		g.main = "extension.hcl"
		g.files[g.main] = extension(g, last)
	}
	return g.playbook
}

func (g *generator) declareVariables() {
	g.blocks = append(g.blocks, block(`variable "member"`, "type = host"))
	g.offer(false, "var.member.name")
	for _, password := range []string{strongSecret + "var", pick(g.random, ordinaryWords)} {
		if g.oneIn(3) {
			name := g.name()
			g.blocks = append(g.blocks, block(`variable "`+name+`"`, "type = string", "sensitive = true"))
			g.secretVars = append(g.secretVars, "--var", name+"="+password)
			g.offer(true, "var.%s", name)
		}
	}
}

// wrap returns the playbook file of the current scope.
func (g *generator) wrap(name, body string) string {
	return block(`playbook "`+name+`"`, "language = 1", `version = "1.0.0"`) + strings.Join(g.blocks, "") + body
}

// draw returns the blocks of at least one feature.
func (g *generator) draw(features []feature, most int) string {
	text := ""
	for range 1 + g.random.IntN(most) {
		text += pick(g.random, features)(g)
	}
	return text
}

// enter begins a scope that sees nothing of the current scope.
func (g *generator) enter(inner scope) (leave func()) {
	outer := g.scope
	g.scope = inner
	return func() { g.scope = outer }
}

// allowRepeats begins a part whose finished tasks resume may run again.
func (g *generator) allowRepeats() (end func()) {
	before := g.repeats
	g.repeats = true
	return func() { g.repeats = before }
}

func (g *generator) oneIn(n int) bool { return g.random.IntN(n) == 0 }

func pick[T any](random *rand.Rand, values []T) T { return values[random.IntN(len(values))] }

// name returns a name that is unique in all files.
func (g *generator) name() string {
	g.names++
	name := fmt.Sprintf("n%03d", g.names)
	g.mayRepeat[name] = g.repeats
	return name
}

func (g *generator) offer(isSecret bool, format string, args ...any) {
	g.values = append(g.values, value{fmt.Sprintf(format, args...), isSecret})
}

func (g *generator) literal() value { return value{expr: strconv.Quote(pick(g.random, oddStrings))} }

// input returns a literal or an earlier result. It prefers the latest result, so that chains form.
func (g *generator) input() value {
	if len(g.values) == 0 || g.oneIn(5) {
		return g.literal()
	}
	if g.oneIn(3) {
		return g.values[len(g.values)-1]
	}
	return pick(g.random, g.values)
}

func (g *generator) publicInput() value {
	public := lists.Filter(g.values, func(v value) bool { return !v.isSecret })
	return pick(g.random, append(public, g.literal()))
}

// condition returns an expression with the given result. The plan often cannot know that result.
func (g *generator) condition(holds bool) string {
	operand := g.publicInput().expr
	if holds {
		return operand + ` != "never"`
	}
	return operand + ` == "never"`
}

// step returns the name under which step.sh records a task: the task's name, and the keys of the loops around it.
func (g *generator) step(name string) string { return name + g.suffix }

// filePath returns the quoted path for a file task on this machine.
func (g *generator) filePath(name string) string {
	return strconv.Quote(g.site.path("work/files", g.step(name)))
}

// exec returns a task that runs step.sh.
func (g *generator) exec(name, kind string, in value, more ...string) string {
	argv := fmt.Sprintf(`argv = ["/bin/sh", %q, %q, %q, %q]`, g.site.script, g.site.dir, kind, g.step(name))
	return task("exec", name, slices.Concat([]string{argv, "env = { INPUT = " + in.expr + " }"}, more)...)
}

// http returns a task whose request step.sh answers.
func (g *generator) http(name, kind string, in value, more ...string) string {
	url := fmt.Sprintf(`url = "%s/%s/%s"`, g.site.url, kind, g.step(name))
	return task("http", name, slices.Concat([]string{url, "body = " + in.expr}, more)...)
}

// execOrHTTP returns a task of one of these types, and the expression for its output.
func (g *generator) execOrHTTP(name, kind string, in value, more ...string) (text, result string) {
	if g.oneIn(3) {
		return g.http(name, kind, in, more...), "task." + name + ".body"
	}
	return g.exec(name, kind, in, more...), "task." + name + ".stdout"
}

// loop returns a command with several rounds, and offers their outputs. key is the expression for a round's key.
func (g *generator) loop(key string, more ...string) string {
	name, in, outer := g.name(), g.input(), g.suffix
	g.suffix += ".${" + key + "}"
	text := g.exec(name, "change", in, more...)
	g.suffix = outer
	g.offer(in.isSecret, `join(",", [for round in task.%s : round.stdout])`, name)
	return text
}

func (g *generator) file(name, content string) string {
	return task("file", name, "on = localhost", "path = "+g.filePath(name), "content = "+content)
}

func task(kind, name string, lines ...string) string {
	return block(fmt.Sprintf("task %q %q", kind, name), lines...)
}

func output(name string, v value) string {
	return block(`output "`+name+`"`, "value = "+v.expr, fmt.Sprint("sensitive = ", v.isSecret))
}

func block(header string, parts ...string) string {
	text := header + " {\n"
	for _, part := range parts {
		for line := range strings.Lines(part) {
			text += "  " + strings.TrimSuffix(line, "\n") + "\n"
		}
	}
	return text + "}\n"
}
