package truthtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
)

// generator writes the text of one playbook.
type generator struct {
	*rand.Rand
	c       *cluster
	name    string
	members []string // hosts with a member that serves
	down    []string // hosts with another member
	spares  []string // hosts without a member
	types   map[string]*engine.Type

	b     strings.Builder
	count int   // of tasks
	refs  []ref // what later tasks can use
	files map[string]string
}

// ref is a result of an earlier task, as an expression.
type ref struct {
	text string
	ty   cty.Type
}

// generate returns the playbook of a case.
func (c *cluster) generate(r *rand.Rand, name string, now *world.Cluster) playbook {
	g := &generator{Rand: r, c: c, name: name, types: map[string]*engine.Type{}, files: map[string]string{}}
	for _, t := range tasks.Types() {
		g.types[t.Name] = t
	}
	for _, h := range c.hostNames() {
		switch m := now.OnHost(h); {
		case m == nil:
			g.spares = append(g.spares, h)
		case m.Health == world.Healthy:
			g.members = append(g.members, h)
		default:
			g.down = append(g.down, h)
		}
	}
	if len(g.members) == 0 { // on a machine so busy that none answers in time
		g.members = c.hostNames()[:1]
	}
	switch n := g.IntN(100); {
	case n < 14:
		return g.shippedPlaybook()
	case n < 20:
		return g.sitePlaybook()
	}
	file := name + ".hcl"
	g.files[file] = g.playbook("truth-"+name, 2+g.IntN(7), true)
	return playbook{file: file, files: g.files}
}

// pick returns one of these.
func pick[T any](g *generator, all ...T) T { return all[g.IntN(len(all))] }

func (g *generator) writef(format string, args ...any) { fmt.Fprintf(&g.b, format, args...) }

// playbook returns the text of a playbook with about n tasks, in phases or without.
func (g *generator) playbook(name string, n int, calls bool) string {
	outer, refs, count := g.b.String(), g.refs, g.count
	g.b.Reset()
	g.refs, g.count = nil, 0
	g.writef("playbook %q {\n  language = 1\n}\n", name)
	for g.count < n {
		if g.IntN(3) == 0 {
			g.writef("\n")
			g.task("", calls)
			continue
		}
		g.phase(1+g.IntN(4), calls)
	}
	for i := range g.IntN(4) {
		if r, ok := g.anyRef(); ok {
			g.writef("\noutput \"o%d\" {\n  value = %s\n}\n", i, r.text)
		}
	}
	text := g.b.String()
	g.b.Reset()
	g.b.WriteString(outer)
	g.refs, g.count = refs, count
	return text
}

func (g *generator) phase(n int, calls bool) {
	g.count++
	g.writef("\nphase \"p%d\" {\n", g.count)
	if g.IntN(6) == 0 {
		g.writef("  when = %s\n\n", g.condition())
	}
	g.writef("  task \"etcd_members\" \"m%d\" {}\n", g.count)
	g.offer(fmt.Sprint("m", g.count), g.types["etcd_members"])
	for range n {
		g.task("  ", calls)
	}
	refs := g.refs
	if g.IntN(12) == 0 {
		g.count++
		g.writef("  task \"exec\" \"fails%d\" {\n    on    = host[%q]\n    shell = \"exit 3\"\n  }\n", g.count, pick(g, g.members...))
	}
	if g.IntN(4) == 0 {
		g.writef("  rescue {\n")
		g.task("    ", false)
		g.writef("  }\n")
	}
	if g.IntN(4) == 0 {
		g.writef("  always {\n")
		g.task("    ", false)
		g.writef("  }\n")
	}
	g.writef("}\n")
	g.refs = refs
}

// condition returns a boolean expression.
func (g *generator) condition() string {
	r, ok := g.anyRef()
	switch {
	case !ok || g.IntN(6) == 0:
		return pick(g, "true", "true", "false", "length(cluster.members) > 1")
	case r.ty == cty.Bool:
		return pick(g, "", "!") + r.text
	case r.ty == cty.Number:
		return r.text + " >= 0"
	case r.ty == cty.String:
		return r.text + pick(g, " != ", " == ") + `""`
	}
	return "length(" + r.text + ") > 0"
}

func (g *generator) anyRef() (ref, bool) {
	if len(g.refs) == 0 {
		return ref{}, false
	}
	return pick(g, g.refs...), true
}

// text returns a string expression, perhaps with a result of an earlier task.
func (g *generator) text() string {
	for range 3 {
		if r, ok := g.anyRef(); ok && r.ty == cty.String && g.IntN(2) == 0 {
			return fmt.Sprintf("\"v ${%s}\\n\"", r.text)
		}
	}
	return pick(g, `"one\n"`, `"two\n"`, `"three\nlines\nhere\n"`, `"${run.id}\n"`, `"${cluster.name} has ${length(cluster.members)}\n"`)
}

// task writes one task.
func (g *generator) task(indent string, calls bool) {
	name := pick(g, usable(g)...)
	if name == "playbook" && !calls {
		name = "file"
	}
	ty := g.types[name]
	g.count++
	id := fmt.Sprintf("t%d", g.count)
	if ty.Role == engine.Calls {
		g.call(indent, id)
		return
	}
	x := place{}
	var head []string
	if ty.Where == engine.OnHost || ty.Where == engine.Either {
		x.host = pick(g, append(g.c.hostNames(), g.members...)...)
		if recipes[name].onMember {
			x.host = pick(g, g.members...)
		}
		x.target = fmt.Sprintf("host[%q]", x.host)
		switch n := g.IntN(8); {
		case n < 2 && !recipes[name].alone:
			x.target, x.host, x.loop = "target", "", true
			head = append(head, "on_each = "+pick(g, "cluster.members", g.hostList()))
			if recipes[name].onMember {
				head[0] = "on_each = cluster.members"
			}
			if g.IntN(2) == 0 {
				head = append(head, fmt.Sprint("parallel = ", 1+g.IntN(3)))
			}
		case n == 2 && !recipes[name].alone:
			x.loop, x.each = true, true
			head = append(head, "on = "+x.target, "for_each = "+g.elements())
		default:
			head = append(head, "on = "+x.target)
		}
	}
	if g.IntN(6) == 0 {
		head = append(head, "when = "+g.condition())
	}
	args := recipes[name].args(g, x)
	if args == nil {
		return
	}
	g.writef("%stask %q %q {\n", indent, name, id)
	for _, line := range append(head, args...) {
		g.writef("%s  %s\n", indent, line)
	}
	g.writef("%s}\n", indent)
	if !x.loop {
		g.offer(id, ty)
	} else {
		for _, r := range ty.Results {
			if r.Type.IsPrimitiveType() && !r.Sensitive && !contains(measured[ty.Name], r.Name) {
				g.refs = append(g.refs, ref{"values(task." + id + ")[*]." + r.Name, cty.List(r.Type)})
			}
		}
	}
}

// hostList returns all hosts. values(host) would have localhost too.
func (g *generator) hostList() string {
	var all []string
	for _, h := range g.c.hostNames() {
		all = append(all, fmt.Sprintf("host[%q]", h))
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// elements returns what a loop goes over.
func (g *generator) elements() string {
	for _, r := range g.refs {
		if r.ty.Equals(cty.List(cty.String)) && g.IntN(3) == 0 {
			return "distinct(" + r.text + ")"
		}
	}
	return pick(g, `["x", "y"]`, `["x"]`, `{ x = "one", z = "two" }`, `[for m in cluster.members : m.name]`)
}

// offer makes the results of a task known to later ones.
func (g *generator) offer(id string, ty *engine.Type) {
	for _, r := range ty.Results {
		if r.Sensitive || contains(measured[ty.Name], r.Name) {
			continue
		}
		if r.Type.IsPrimitiveType() || r.Type.IsListType() {
			g.refs = append(g.refs, ref{"task." + id + "." + r.Name, r.Type})
		}
	}
}

func contains(all []string, one string) bool {
	return slices.Contains(all, one)
}

// call writes a task that calls a playbook: another generated one, or one that comes with the
// program.
func (g *generator) call(indent, id string) {
	source, with := "", ""
	if g.IntN(3) == 0 {
		p := g.shippedPlaybook()
		source = "shipped/" + strings.TrimPrefix(p.file, shipped)
		for _, v := range p.vars {
			name, value, _ := strings.Cut(v, "=")
			text := g.literal(value)
			if strings.HasSuffix(source, "/scale.hcl") && name == "new" || strings.HasSuffix(source, "/remove-member.hcl") && name == "member" {
				text = "[" + text + "]"
			}
			with += fmt.Sprintf("%s    %s = %s\n", indent, name, text)
		}
	} else {
		source = fmt.Sprintf("%s-%s-%d.hcl", g.name, id, g.IntN(1000))
		g.files[source] = g.playbook("called", 1+g.IntN(3), false)
	}
	g.writef("%stask \"playbook\" %q {\n", indent, id)
	if g.IntN(6) == 0 {
		g.writef("%s  when = %s\n", indent, g.condition())
	}
	g.writef("%s  source = %q\n", indent, source)
	if with != "" {
		g.writef("%s  with = {\n%s%s  }\n", indent, with, indent)
	}
	g.writef("%s}\n", indent)
}

// literal returns the value of a --var as an expression.
func (g *generator) literal(value string) string {
	for _, h := range g.c.hostNames() {
		if value == h {
			return fmt.Sprintf("host[%q]", h)
		}
	}
	if value == "true" || value == "false" || strings.HasPrefix(value, "{") || strings.HasPrefix(value, "[") {
		return value
	}
	return fmt.Sprintf("%q", value)
}
