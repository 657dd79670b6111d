package playbookcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// listedCode is a safety rule (Q9), a diagnostic code (EP4003), an alert (etcdNoLeader), a
// finding of etcdplay check (member-down) or a trap of an update (members-return), as users
// see them in messages.
type listedCode struct {
	id, meaning string
	commands    []string // that help; may be empty
	source      string   // the address of a page that says so; may be empty
}

func safetyRules() []listedCode {
	return lists.Map(world.Rules(), func(r world.Rule) listedCode { return listedCode{id: r.ID, meaning: r.Meaning} })
}

func diagnosticCodes() []listedCode {
	var all []listedCode
	for _, c := range diag.Codes() {
		text := eval.Sentence(c.Meaning) + " " + eval.Sentence(c.Remedy)
		all = append(all, listedCode{id: string(c.Code), meaning: strings.TrimSpace(text)})
	}
	return all
}

func findingCodes() []listedCode {
	var all []listedCode
	for _, c := range check.Codes() {
		text := c.Meaning
		if c.Alert != "" {
			text += " It can explain the alert " + c.Alert + "."
		}
		all = append(all, listedCode{id: c.Code, meaning: text})
	}
	return all
}

// codeTopics are the lists that explain prints as a whole.
var codeTopics = map[string]func() []listedCode{
	"rules": safetyRules, "codes": diagnosticCodes, "alerts": alertCodes, "findings": findingCodes,
	upgradeTopic: trapCodes,
}

var codePattern = lazyregexp.New(`(?i)^(Q[0-9]+|EP[0-9]+)$`)

// explainCode describes a rule, a code, an alert, a finding, a trap, or a list of them. known
// is false if the topic is none of these.
func explainCode(topic string) (text string, known bool, err error) {
	if strings.EqualFold(topic, upgradeTopic) {
		return explainUpgrade(), true, nil
	}
	list, whole := codeTopics[strings.ToLower(topic)]
	if name := findAlert(topic); name != "" {
		topic, list = name, alertCodes
	}
	if slices.Contains([]string{world.NoSpace, world.Corrupt}, strings.ToUpper(topic)) {
		topic = "alarm-" + topic // as etcdctl names it
	}
	isTopic := func(c listedCode) bool { return strings.EqualFold(c.id, topic) }
	switch {
	case list != nil:
	case slices.ContainsFunc(findingCodes(), isTopic):
		list = findingCodes
	case slices.ContainsFunc(trapCodes(), isTopic):
		list = trapCodes
	case codePattern.MatchString(topic):
		list = func() []listedCode { return append(safetyRules(), diagnosticCodes()...) }
	default:
		return "", false, nil
	}
	var b strings.Builder
	for _, c := range list() {
		if whole || isTopic(c) {
			b.WriteString(c.text())
		}
	}
	if b.Len() == 0 {
		return "", true, exit.Usagef("", "There is no %s. etcdplay explain rules lists the safety rules (Q0 …), etcdplay explain codes the diagnostic codes (EP1001 …).", strings.ToUpper(topic))
	}
	return b.String(), true, nil
}

// text returns the code with its meaning beside it, and its commands and source below. A long name has
// a line of its own.
func (c listedCode) text() string {
	const margin = "        "
	label := fmt.Sprintf("%-6s  ", c.id)
	if len(label) > len(margin) {
		label = c.id + "\n" + margin
	}
	var lines strings.Builder
	lines.WriteString(label + strings.ReplaceAll(wordwrap.WrapString(c.meaning, 70), "\n", "\n"+margin) + "\n")
	for _, command := range c.commands {
		lines.WriteString(margin + "  " + command + "\n")
	}
	if c.source != "" {
		lines.WriteString(margin + c.source + "\n")
	}
	return lines.String()
}
