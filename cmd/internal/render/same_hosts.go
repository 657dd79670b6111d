package render

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// These stand for each host's own name and address in an entry that hosts share.
const (
	hostMark    = "<host>"
	addressMark = "<address>"
)

// sharedEntry is the rounds of one task on several hosts, which a brief plan shows as one entry.
type sharedEntry struct {
	rounds []*runs.Entry
	lines  []string // below the task's line
}

// taskOfRound returns the address of a task without the host that is its key; "" if it has no such key.
func taskOfRound(address, host string) string {
	task, isRound := strings.CutSuffix(address, fmt.Sprintf("[%q]", host))
	if !isRound {
		return ""
	}
	return task
}

// shareEntry returns the first entry together with the following rounds of its task that do the same, and clears their
// places in due. Unless the rounds run in parallel, one that differs ends the entry, so that the plan keeps their order.
func (p Paint) shareEntry(program *engine.Program, entries []runs.Entry, due []bool) sharedEntry {
	first := &entries[0]
	shared := sharedEntry{rounds: []*runs.Entry{first}, lines: p.detailLines(first)}
	task := taskOfRound(first.Address, first.Host)
	if !p.Brief || task == "" || first.Kind != runs.TaskEntry {
		return shared
	}
	for i := 1; i < len(entries) && strings.HasPrefix(entries[i].Address, task+"["); i++ {
		if !due[i] {
			continue
		}
		rounds := append(slices.Clip(shared.rounds), &entries[i])
		lines, isSame := p.mergeDetails(program, rounds)
		keepsOrder := first.Parallel < 2 || first.After != nil // each round's quorum follows from the one before
		if isSame && isLikeRound(first, &entries[i]) {
			shared, due[i] = sharedEntry{rounds, lines}, false
		} else if keepsOrder {
			break
		}
	}
	return shared
}

// isLikeRound reports whether the lines of two rounds differ only in number and host.
func isLikeRound(a, b *runs.Entry) bool {
	isSameTask := taskOfRound(a.Address, a.Host) == taskOfRound(b.Address, b.Host)
	isSameSign := markerOf(a) == markerOf(b) && effectWord(a) == effectWord(b)
	return isSameTask && isSameSign && a.Perhaps == b.Perhaps && a.Role == engine.Plain
}

// mergeDetails returns lines that say all that the lines of the rounds say, and whether there are such lines. The quorum
// is that before the first round and after the last.
func (p Paint) mergeDetails(program *engine.Program, rounds []*runs.Entry) ([]string, bool) {
	var whole runs.Entry
	var hosts []engine.HostSpec
	var details [][]string
	for _, e := range rounds {
		whole.Before, whole.After = cmp.Or(whole.Before, e.Before), cmp.Or(e.After, whole.After)
		own := *e
		own.Before, own.After = nil, nil
		details = append(details, p.detailLines(&own))
		spec := lists.Find(program.Hosts, func(h engine.HostSpec) bool { return h.Name == e.Host })
		hosts = append(hosts, *cmp.Or(spec, &engine.HostSpec{Name: e.Host}))
	}
	lines, isSame := mergeLines(hosts, details)
	if !isSame && rounds[0].Effect == engine.Read {
		lines, isSame = listAnswers(hosts, details)
	}
	if q := Quorum(whole.Before, whole.After); q != "" {
		lines = append(lines, q)
	}
	return lines, isSame
}

// mergeLines returns the lines that all hosts have, with marks where each has its own name or address. It reports
// false if they differ in anything else.
func mergeLines(hosts []engine.HostSpec, details [][]string) (lines []string, isSame bool) {
	if !areEqual(lists.Map(details, func(own []string) int { return len(own) })) {
		return nil, false
	}
	hasAddress := false
	for n := range details[0] {
		versions := lists.Map(details, func(own []string) string { return own[n] })
		if slices.ContainsFunc(versions, hasMark) { // it could not be told from one of ours
			return nil, false
		}
		if !areEqual(versions) {
			for i, h := range hosts {
				versions[i] = replaceWord(replaceWord(versions[i], h.Name, hostMark), h.Address, addressMark)
			}
		}
		if !areEqual(versions) {
			return nil, false
		}
		lines = append(lines, versions[0])
		hasAddress = hasAddress || strings.Contains(versions[0], addressMark)
	}
	if hasAddress {
		addresses := lists.Map(hosts, func(h engine.HostSpec) string { return cleanLine(h.Address) })
		lines = append(lines, addressMark+" is "+strings.Join(addresses, ", "))
	}
	return lines, true
}

// listAnswers returns a line for each host, if each has an answer of one line. A path and a last clause that all
// answers have are said once.
func listAnswers(hosts []engine.HostSpec, details [][]string) (lines []string, isListed bool) {
	if slices.ContainsFunc(details, func(own []string) bool { return len(own) != 1 }) {
		return nil, false
	}
	answers := slices.Concat(details...)
	subject, _, _ := strings.Cut(answers[0], ": ")
	_, remark, _ := strings.Cut(answers[0], "; ")
	isPath := strings.HasPrefix(subject, `"/`)
	if isPath && cutFromAll(answers, strings.CutPrefix, subject+": ") {
		lines = []string{subject + ":"}
		if cutFromAll(answers, strings.CutSuffix, "; "+remark) {
			lines[0] += " " + remark
		}
	}
	for i, h := range hosts {
		lines = append(lines, "  "+h.Name+": "+answers[i])
	}
	return lines, true
}

// cutFromAll cuts part from the texts if each of them has it, and reports whether it did.
func cutFromAll(texts []string, cut func(text, part string) (string, bool), part string) bool {
	var rests []string
	for _, text := range texts {
		rest, found := cut(text, part)
		if !found {
			return false
		}
		rests = append(rests, rest)
	}
	copy(texts, rests)
	return true
}

// mergeHostDetails returns one detail in place of the same value for each member.
func mergeHostDetails(program *engine.Program, details []engine.Detail) []engine.Detail {
	names := lists.Map(details, func(d engine.Detail) string { return d.Name })
	values := lists.Map(details, func(d engine.Detail) string { return d.Value })
	if len(names) == 0 || !slices.Equal(names, program.Cluster.Members) || !areEqual(values) {
		return details
	}
	return []engine.Detail{{Name: nameHosts(program, names), Value: values[0]}}
}

// asOneTask returns the first of the rounds of a task, with the hosts of all.
func asOneTask(program *engine.Program, rounds []*runs.Entry) *runs.Entry {
	e := *rounds[0]
	if len(rounds) > 1 {
		e.Name = taskOfRound(e.Name, e.Host)
		e.Host = nameHosts(program, lists.Map(rounds, func(round *runs.Entry) string { return round.Host }))
	}
	return &e
}

// nameHosts lists hosts. It only counts them if they are the inventory's members, in its order.
func nameHosts(program *engine.Program, hosts []string) string {
	if len(hosts) > 2 && slices.Equal(hosts, program.Cluster.Members) {
		return fmt.Sprintf("all %d members", len(hosts))
	}
	return strings.Join(hosts, ", ")
}

func hasMark(line string) bool {
	return strings.Contains(line, hostMark) || strings.Contains(line, addressMark)
}

func replaceWord(text, word, mark string) string {
	if word == "" {
		return text
	}
	return regexp.MustCompile(`\b`+regexp.QuoteMeta(word)+`\b`).ReplaceAllString(text, mark)
}

func areEqual[E comparable](all []E) bool { return len(lists.Without(all, all[0])) == 0 }
