package history

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// TaskTime is how long a task took in an earlier run.
type TaskTime struct {
	Run     string
	Cluster string
	Remote  bool   // the run's hosts were connected to by SSH, so they were not a sandbox's
	Task    string // without its key, and without the playbooks that call it
	Type    string
	State   string // the argument state, such as "started"; "" for a task without one
	Host    string
	Changed bool
	Elapsed time.Duration
}

// TaskTimes reads how long tasks took, from the newest runs on. However many runs there are, it
// opens no more than the newest 500, and reads no more than 40 of them and 32 MiB: five of each
// playbook on each cluster, so that hourly backups do not hide the replacement of a member.
// It leaves out what it cannot read.
func TaskTimes(stateDir string) []TaskTime {
	const mostOpened, mostRead, mostOfEach, mostBytes = 500, 40, 5, 32 << 20
	ids, err := runIDs(stateDir)
	if err != nil {
		return nil
	}
	var times []TaskTime
	read, size, ofEach := 0, int64(0), map[[2]string]int{}
	for _, id := range ids[:min(len(ids), mostOpened)] {
		dir := Folder(stateDir, id)
		head, length := readHead(dir)
		each := [2]string{head.Playbook.Name, head.Cluster}
		if head.ID == "" || ofEach[each] == mostOfEach || size+length > mostBytes {
			continue
		}
		payloads, err := journal.Read(dir)
		if err != nil {
			continue
		}
		times = append(times, taskTimesOf(head, payloads)...)
		ofEach[each]++
		size += length
		if read++; read == mostRead {
			break
		}
	}
	return times
}

// taskTimesOf returns the tasks of one run that were carried out, without those that a resumed run
// only found done.
func taskTimesOf(head runLine, payloads []json.RawMessage) []TaskTime {
	var times []TaskTime
	states := map[string]string{}
	remote := false
	for _, p := range payloads {
		switch KindOf(p) {
		case "contacts":
			_ = DecodeLine(p, func(l ContactsLine) { // a damaged line says nothing
				remote = remote || slices.ContainsFunc(l.Contacts, func(c Contact) bool { return c.Key != "" })
			})
		case "intent":
			var l struct {
				Task string `json:"task"`
				Args struct {
					Value struct {
						State any `json:"state"`
					} `json:"value"`
				} `json:"args"`
			}
			if json.Unmarshal(p, &l) == nil {
				states[l.Task], _ = l.Args.Value.State.(string)
			}
		case "done":
			var l struct {
				Task, Type, Host string
				Status           outcome.Status
				How              outcome.How
				Changed          bool
				Elapsed          time.Duration `json:"elapsed_ns"`
			}
			if json.Unmarshal(p, &l) != nil || l.Status != outcome.OK || l.How == outcome.Reconciled || l.How == outcome.Recorded {
				continue
			}
			times = append(times, TaskTime{
				Run: head.ID, Cluster: head.Cluster, Task: evaluate.TaskName(l.Task), Type: l.Type, State: states[l.Task], Host: l.Host, Changed: l.Changed, Elapsed: l.Elapsed,
			})
		}
	}
	for i := range times {
		times[i].Remote = remote
	}
	return times
}
