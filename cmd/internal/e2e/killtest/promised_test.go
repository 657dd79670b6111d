package killtest

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/world"
)

// checkPromise compares what the plan of the last run says for the case that the run ends at this
// point with the cluster and its hosts as they are now.
func (s *scenario) checkPromise(point string) {
	s.t.Helper()
	moment, address, ofTask := strings.Cut(point, " ")
	journals := s.runs()
	if !ofTask || !strings.HasPrefix(address, "task.") || len(journals) == 0 {
		return
	}
	data, err := os.ReadFile(filepath.Join(filepath.Dir(s.findNewest(journals)), "plan.json"))
	if err != nil {
		s.t.Fatal(err)
	}
	f, err := planfile.Read(data)
	if err != nil {
		s.t.Fatal(err)
	}
	text := ""
	at := slices.IndexFunc(f.Plan.Steps, func(step planfile.Step) bool { return step.Address == address })
	if task, _, _ := strings.Cut(address, "["); at < 0 { // the plan has one step for a list that only the run knows
		at = slices.IndexFunc(f.Plan.Steps, func(step planfile.Step) bool { return step.Address == task+"[*]" })
	}
	if at < 0 {
		s.t.Errorf("point %s: the plan has no such step", point)
		return
	}
	isInCall := func(i int) bool {
		return i < len(f.Plan.Steps) && strings.HasPrefix(f.Plan.Steps[i].Address, address+"/")
	}
	for moment >= "P6" && isInCall(at+1) { // a call ends after all tasks of its playbook
		at++
	}
	for _, step := range f.Plan.Steps[:at+1] {
		text = cmp.Or(step.IfStopped, text)
	}
	wrong := func(what string) { s.t.Errorf("point %s: the plan says %q, but %s", point, text, what) }
	facts := factsByHost(text)
	for _, h := range s.box.Hosts() {
		host, err := s.box.Host(s.context(), h.Name)
		if err != nil {
			continue // it is powered off
		}
		unit, err := host.Unit(s.context(), s.box.Unit())
		if err != nil {
			s.t.Fatal(err)
		}
		stopped := unit.ActiveState == "inactive"
		switch said := facts[h.Name]; {
		case said["etcd stopped"] && !stopped && unit.ActiveState != "failed":
			wrong("etcd on " + h.Name + " is " + unit.ActiveState)
		case h.Name == s.idle:
		case stopped && slices.Contains(s.voters(), h.Name) && s.client != nil && !said["etcd stopped"] && !said["etcd perhaps stopped"]: // else the test has stopped it
			wrong("etcd is stopped on " + h.Name)
		}
		aside, err := filepath.Glob(filepath.Join(s.box.Dir, "hosts", h.Name, s.box.DataDir()+".*"))
		if err != nil {
			s.t.Fatal(err)
		}
		if facts[h.Name]["old data moved aside"] && len(aside) == 0 {
			wrong("no data of " + h.Name + " was moved aside")
		}
	}
	if s.client != nil && strings.Contains(text, "may fail: ") {
		s.checkPromisedMembers(text, facts, wrong)
	}
}

// findNewest returns the file that was written last. The IDs of two runs that begin in one second have no order.
func (s *scenario) findNewest(files []string) string {
	writtenAt := func(file string) time.Time {
		info, err := os.Stat(file)
		if err != nil {
			s.t.Fatal(err)
		}
		return info.ModTime()
	}
	return slices.MaxFunc(files, func(a, b string) int { return writtenAt(a).Compare(writtenAt(b)) })
}

// checkPromisedMembers compares the votes and the quorum of a cluster that should serve.
func (s *scenario) checkPromisedMembers(text string, facts map[string]map[string]bool, wrong func(string)) {
	s.t.Helper()
	if _, err := s.client.Get(s.context(), "any"); err != nil {
		wrong("the cluster does not serve: " + err.Error())
		return
	}
	list, err := s.client.MemberList(s.context())
	if err != nil {
		s.t.Fatal(err)
	}
	voters, learner := 0, map[string]bool{}
	present := map[string]bool{}
	for _, m := range list.Members {
		for _, h := range s.box.Hosts() {
			if slices.Contains(m.PeerURLs, h.PeerURL()) {
				present[h.Name], learner[h.Name] = true, m.IsLearner
			}
		}
		if !m.IsLearner {
			voters++
		}
	}
	for _, h := range s.box.Hosts() {
		said := facts[h.Name]
		mentioned := strings.Contains(strings.Join(keysOf(said), ", "), "learner")
		switch {
		case said["a learner without a vote"] && !learner[h.Name]:
			wrong(h.Name + " is no learner")
		case learner[h.Name] && !mentioned:
			wrong(h.Name + " is a learner")
		case said["no longer a member"] && present[h.Name]:
			wrong(h.Name + " is a member")
		}
	}
	if needed := " " + string(rune('0'+world.Quorum(voters))) + " are needed"; !strings.HasPrefix(text, "At worst") && !strings.Contains(text, needed) {
		wrong("of the voters" + needed)
	}
}

// factsByHost splits a text such as "a and b: etcd stopped, no longer a member." into its facts.
func factsByHost(text string) map[string]map[string]bool {
	facts := map[string]map[string]bool{}
	for sentence := range strings.SplitSeq(strings.TrimSuffix(text, "."), ". ") {
		names, what, ok := strings.Cut(sentence, ": ")
		if !ok {
			continue
		}
		for _, name := range strings.FieldsFunc(strings.ReplaceAll(names, " and ", ", "), func(r rune) bool { return r == ',' || r == ' ' }) {
			if facts[name] == nil {
				facts[name] = map[string]bool{}
			}
			for fact := range strings.SplitSeq(what, ", ") {
				facts[name][fact] = true
			}
		}
	}
	return facts
}

func keysOf(m map[string]bool) (keys []string) {
	for k := range m {
		keys = append(keys, k)
	}
	return keys
}
