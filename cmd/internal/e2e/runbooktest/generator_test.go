package runbooktest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// runbook is a playbook as a site would write it, with what an uninterrupted run of it leaves.
type runbook struct {
	files   map[string]string
	wrecked string // the host whose member has failed before the run; "" if none has

	voters   []string // the hosts that serve afterwards
	renewed  []string // those of them that have a new member
	restarts int      // of the other members
	// mayBeRefused says that a rescue takes back only a part of a job, or one that an earlier phase has begun.
	mayBeRefused bool
	// stopsOwn and removesOwn say what a rescue does to a member that the run has added.
	stopsOwn, removesOwn bool
}

// job is a few tasks that belong together. All their names end with its number.
type job struct {
	host  string // an expression
	tasks []string
	adds  bool
}

type generator struct {
	*rand.Rand
	runbook
	control string // the directory in which the checks note that they have failed
	checks  int
}

// generate draws one or two jobs, puts up to failures checks among their tasks, and cuts them into phases.
func generate(random *rand.Rand, control string, failures int) runbook {
	g := &generator{Rand: random, control: control, files: map[string]string{}, voters: slices.Clone(members)}
	order := random.Perm(len(members))
	var jobs []job
	for i, kind := range strings.Fields(pick(random, []string{
		"replace", "replace", "replace", "add", "remove", "restart", "add remove", "replace restart", "restart replace", "replace replace", "add restart",
	})) {
		jobs = append(jobs, g.drawJob(kind, i, members[order[i]]))
	}
	for range failures {
		j := &jobs[g.IntN(len(jobs))]
		j.tasks = slices.Insert(j.tasks, len(j.tasks)-min(g.IntN(len(j.tasks)+1), g.IntN(len(j.tasks)+1)), g.drawCheck(j.host))
	}
	isCalled := g.IntN(4) == 0
	for i, j := range jobs {
		if isCalled {
			name := fmt.Sprintf("job%d.hcl", i)
			g.files[name] = fmt.Sprintf("playbook \"job%d\" { language = 1 }\n%s", i, g.drawPhases(jobs[i:i+1], i))
			j = job{host: quote(members[0]), tasks: []string{task("playbook", fmt.Sprint("job", i), "source = "+quote(name))}}
		}
		jobs[i] = j
	}
	text := g.drawPhases(jobs, 0)
	g.files["runbook.hcl"] = "playbook \"runbook\" { language = 1 }\n" + text
	return g.runbook
}

func (g *generator) drawJob(kind string, number int, host string) job {
	j := job{host: quote(host)}
	switch kind {
	case "replace":
		if number == 0 && g.IntN(2) == 0 {
			g.wrecked = host
		}
		j.tasks, j.adds = slices.Concat(g.leave(), g.join()), true
		g.renewed = append(g.renewed, host)
	case "add":
		j.host, j.tasks, j.adds = quote(spare), g.join(), true
		g.voters, g.renewed = append(g.voters, spare), append(g.renewed, spare)
	case "remove":
		j.tasks = g.leave()
		g.voters = slices.DeleteFunc(g.voters, func(voter string) bool { return voter == host })
	case "restart":
		j.tasks = []string{task("systemd_unit", "restartN", "on = HOST", `state = "restarted"`)}
		if number == 0 && g.IntN(2) == 0 { // the restart makes another member the leader
			j.tasks = []string{
				task("etcd_health", "beforeN"),
				task("systemd_unit", "restartN", "on = host[task.beforeN.leader]", `state = "restarted"`),
			}
		}
		g.restarts++
	}
	if kind != "remove" {
		j.tasks = append(j.tasks, task("etcd_health", "afterN", `wait_for = "serving"`))
	}
	fill := strings.NewReplacer("N\"", fmt.Sprint(number, `"`), "N.", fmt.Sprint(number, "."), "HOST", "host["+j.host+"]")
	for i := range j.tasks {
		j.tasks[i] = fill.Replace(j.tasks[i])
	}
	return j
}

// leave takes the member of a host out, and its data away.
func (g *generator) leave() []string {
	wipe := task("move", "old_dataN", "on = HOST", "from = cluster.data_dir", `to = "${cluster.data_dir}.old-${run.id}"`)
	if g.IntN(3) == 0 { // a command of a sandbox's host runs in that host's directory
		wipe = task("exec", "old_dataN", "on = HOST", `argv = ["rm", "-rf", ".${cluster.data_dir}/member"]`)
	}
	return []string{
		task("etcd_members", "beforeN"),
		task("systemd_unit", "stopN", "on = HOST", `state = "stopped"`),
		task("etcd_member_remove", "oldN", "id = etcd::member_for(task.beforeN.members, HOST).id"),
		wipe,
	}
}

func (g *generator) join() []string {
	return []string{
		task("directory", "dataN", "on = HOST", "path = cluster.data_dir", "owner = cluster.user"),
		task("etcd_member_add", "addN", "name = HOST.member.name", "peer_urls = HOST.member.peer_urls"),
		task("etcd_configure", "confN", "on = HOST", "member = HOST.member",
			"initial_cluster = task.addN.initial_cluster", "initial_cluster_state = task.addN.initial_cluster_state"),
		task("systemd_unit", "startN", "on = HOST", `state = "started"`),
		task("etcd_member_promote", "promoteN", "id = task.addN.id"),
	}
}

// drawCheck returns a command of the site's that fails the first time.
func (g *generator) drawCheck(host string) string {
	g.checks++
	arguments := []string{fmt.Sprintf(`argv = ["sh", "-c", "! mkdir $0", "%s/check%d"]`, g.control, g.checks)}
	if g.IntN(2) == 0 {
		arguments = append(arguments, "on = host["+host+"]")
	}
	return task("exec", fmt.Sprint("check", g.checks), arguments...)
}

// drawPhases puts the tasks of the jobs into one phase or several. first is the number of the first job.
func (g *generator) drawPhases(jobs []job, first int) (text string) {
	cutsEvery := pick(g.Rand, []int{1000, 1000, 6, 3})
	var tasks []string
	for i, j := range jobs {
		for k, t := range j.tasks {
			tasks = append(tasks, t)
			if isLast := i == len(jobs)-1 && k == len(j.tasks)-1; isLast || g.IntN(cutsEvery) == 0 {
				text += g.drawPhase(fmt.Sprintf("p%d_%d", i, k), tasks, j, first+i, text)
				tasks = nil
			}
		}
	}
	return text
}

// drawPhase gives tasks their cleanup, which is about the job that they end in. earlier has the phases before them.
func (g *generator) drawPhase(name string, tasks []string, j job, number int, earlier string) string {
	body, on, always := strings.Join(tasks, ""), "on = host["+j.host+"]", ""
	if kind := g.IntN(4); kind > 0 {
		arguments := []string{`argv = ["true"]`}
		if kind == 1 {
			arguments = append(arguments, on)
		}
		body = task("exec", "silence_"+name, arguments...) + body
		always = "always {\n" + task("exec", "unsilence_"+name, arguments...) + "}\n"
	}
	add := fmt.Sprint("task.add", number)
	hasAddition := j.adds && strings.Contains(earlier+body, quote(fmt.Sprint("add", number)))
	wasAdded := "when = " + add + ".id != null"
	rescue := []string{
		task("exec", "page_"+name, `argv = ["true"]`, on),
		task("systemd_unit", "stop_new_"+name, on, wasAdded, `state = "stopped"`),
		task("etcd_member_remove", "undo_add_"+name, wasAdded, "id = "+add+".id", "even_if_healthy = true"),
		task("move", "failed_data_"+name, on, wasAdded, "from = cluster.data_dir", `to = "${cluster.data_dir}.failed-${`+add+`.id}"`, "missing_ok = true"),
	}
	count := g.IntN(2)
	if hasAddition {
		count = pick(g.Rand, []int{0, 0, 1, 2, 3, 4, 4})
	}
	isAdditionEarlier := strings.Contains(earlier, quote(fmt.Sprint("add", number)))
	g.stopsOwn, g.removesOwn = g.stopsOwn || count > 1, g.removesOwn || count > 2
	g.mayBeRefused = g.mayBeRefused || count == 3 || (count > 1 && isAdditionEarlier)
	if count > 0 {
		body += "rescue {\n" + strings.Join(rescue[:count], "") + "}\n"
	}
	return fmt.Sprintf("phase %q {\n%s%s}\n", name, body, always)
}

func task(kind, name string, arguments ...string) string {
	return fmt.Sprintf("task %q %q {\n  %s\n}\n", kind, name, strings.Join(arguments, "\n  "))
}

func quote(text string) string { return `"` + text + `"` }

func pick[T any](random *rand.Rand, values []T) T { return values[random.IntN(len(values))] }
