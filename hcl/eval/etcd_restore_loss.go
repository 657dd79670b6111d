package eval

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// replacedCluster is what a restore has found of the cluster that it replaces.
type replacedCluster struct {
	Data         map[string]oldData `cty:"data"`
	Remains      oldCluster         `cty:"remains"`
	Members      []string           `cty:"members"`
	SalvagedHost string             `cty:"salvaged_host"`
	Salvage      salvageReport      `cty:"salvage"`
}

// salvageReport is results of etcd_salvage.
type salvageReport struct {
	Highest  int64    `cty:"highest_revision"`
	Index    uint64   `cty:"index"`
	MemberID string   `cty:"member_id"`
	Verdict  string   `cty:"verdict"`
	Unproven []string `cty:"unproven"`
}

// otherSources is results of etcd_sources.
type otherSources struct {
	Diverged    bool     `cty:"diverged"`
	CrossesLoss bool     `cty:"crosses_loss"` // revisions from before and after a data loss cannot be subtracted
	Uncounted   []string `cty:"uncounted"`
}

// salvagedData replaces the results of etcd_data_dir on a salvaged host, whose damaged database says too little.
type salvagedData struct {
	Revision  int64    `cty:"revision"`
	Applied   uint64   `cty:"applied"`
	Ahead     int64    `cty:"ahead"`
	MemberIDs []string `cty:"member_ids"`
}

// countUnseen returns how many WAL entries up to lastWrite the salvage has not seen. Only those can be further writes.
func (s salvagedData) countUnseen(lastWrite uint64) int64 {
	return int64(max(lastWrite, s.Applied) - s.Applied)
}

type salvagedMember struct {
	Host    string       `cty:"host"` // empty without a salvage
	Data    salvagedData `cty:"data"`
	Warning string       `cty:"warning"`
	Answer  string       `cty:"answer"`
}

// restoreLoss is all that a restore gives up, and how the operator is asked about it.
type restoreLoss struct {
	unknowns
	Count            loss           `cty:"count"`
	Highest          int64          `cty:"highest"` // as in Count, but known before the snapshot is
	OtherHosts       []string       `cty:"other_hosts"`
	IsCounted        bool           `cty:"is_counted"`
	Uncounted        []string       `cty:"uncounted"`
	NotCounted       *string        `cty:"not_counted"`
	Warning          string         `cty:"warning"`
	Discarding       string         `cty:"discarding"`
	UncountedWarning string         `cty:"uncounted_warning"`
	Answer           string         `cty:"answer"`
	Salvage          salvagedMember `cty:"salvage"`
	SalvagesAll      bool           `cty:"salvages_all"`
}

func assessLoss(old replacedCluster, s late[snapshot], sources late[otherSources]) restoreLoss {
	l := restoreLoss{Salvage: old.applySalvage(), OtherHosts: old.Remains.Other}
	l.Count = countLoss(old.Data, old.Remains, old.Members, s.value)
	l.Highest = l.Count.Highest
	l.addUncounted(old, sources.value)

	// If no host is known to have more than was salvaged, one confirmation is enough.
	maySalvageAll := old.SalvagedHost != "" && !old.Remains.Quorum
	l.SalvagesAll = maySalvageAll && l.Count.Revisions == 0 && l.Count.Doubt == ""
	l.Warning = l.Count.Message
	l.Answer = l.Count.Answer
	switch {
	case l.SalvagesAll:
		l.Warning = l.Salvage.Warning
		l.Answer = l.Salvage.Answer
	case sources.value.Diverged:
		l.Warning = "The members' data has diverged: all writes that the snapshot lacks will be lost, whatever their revision."
	}

	// A plan does not know a snapshot that the run will save, but it shows the answer if that has no number in it.
	answerHasNumber := !old.Remains.Quorum && l.Highest > 0
	l.unknownIf(s.isUnknown, "count")
	l.unknownIf(s.isUnknown && answerHasNumber, "answer")
	l.unknownIf(s.isUnknown && maySalvageAll, "salvages_all", "answer", "warning")
	l.unknownIf(s.isUnknown && !sources.value.Diverged, "warning")
	l.unknownIf(s.isUnknown && sources.value.allowCounting(), "is_counted")
	l.unknownIf(sources.isUnknown, "is_counted", "uncounted", "warning", "discarding", "uncounted_warning")
	l.unknownOrNullIf(sources.isUnknown || (s.isUnknown && len(l.Uncounted) == 0), "not_counted")
	return l
}

func (s otherSources) allowCounting() bool { return !s.CrossesLoss && !s.Diverged }

// applySalvage corrects old.Data by what the salvage has found on its host.
func (old replacedCluster) applySalvage() salvagedMember {
	report := old.Salvage
	d, isSalvaged := old.Data[old.SalvagedHost]
	found := salvagedData{Revision: report.Highest, Applied: report.Index, MemberIDs: d.MemberIDs}
	found.Ahead = found.countUnseen(d.LastWrite)
	if report.MemberID != "" {
		found.MemberIDs = append(found.MemberIDs, report.MemberID)
	}
	if isSalvaged {
		d.Whole = true
		d.LogReadable = true
		d.position = position{found.Revision, found.Applied}
		d.Ahead = found.Ahead
		d.MemberIDs = found.MemberIDs
		old.Data[old.SalvagedHost] = d
	}
	verdict := cmp.Or(report.Verdict, "unused")
	return salvagedMember{
		Host:    old.SalvagedHost,
		Data:    found,
		Warning: fmt.Sprintf("The salvaged data of %s is %s. Unproven: %s.", old.SalvagedHost, verdict, strings.Join(report.Unproven, "; ")),
		Answer:  "use the salvaged data",
	}
}

// addUncounted notes the writes that may be lost besides the counted revisions.
func (l *restoreLoss) addUncounted(old replacedCluster, sources otherSources) {
	l.IsCounted = l.Count.Counted && sources.allowCounting()
	l.Uncounted = slices.Clone(sources.Uncounted)
	if len(sources.Uncounted) > 0 {
		l.UncountedWarning = "Not counted: " + strings.Join(sources.Uncounted, "; ") + "."
	}
	lacksQuorumOfWALs := !old.Remains.Quorum && len(l.Count.NoLog) >= world.Quorum(len(old.Members))
	if lacksQuorumOfWALs {
		l.Uncounted = append(l.Uncounted, "writes that only "+strings.Join(l.Count.NoLog, ", ")+" had, where no WAL can be read")
	}
	if sources.CrossesLoss {
		l.Uncounted = append(l.Uncounted, "writes since the cluster's data loss")
		l.Discarding = "So is everything that the cluster has written since its data loss, whatever its revision."
	}
	switch {
	case len(l.Uncounted) > 0:
		l.NotCounted = new("The full loss is not known. Not counted: " + strings.Join(l.Uncounted, "; ") + ".")
	case !l.Count.Counted:
		l.NotCounted = new("The loss is not known, because the revisions of the old data could not be compared with those of the snapshot.")
	}
}

// confirmedLoss is the part of a restoreLoss that a later count is compared with.
type confirmedLoss struct {
	Count      countedLoss    `cty:"count"`
	OtherHosts []string       `cty:"other_hosts"`
	Salvage    salvagedMember `cty:"salvage"`
}

// lastReading is results of etcd_data_dir for a stopped member, or a recount by etcd_data_swap.
type lastReading struct {
	stoppedData
	Host      string `cty:"host" optional:"true"`
	LastWrite uint64 `cty:"last_write"`
}

type countedHost struct {
	Revision int64 `cty:"revision"`
	Ahead    int64 `cty:"ahead"`
}

type lossAfterStop struct {
	Revisions int64                  `cty:"revisions"`
	Grew      bool                   `cty:"grew"`
	Hosts     map[string]countedHost `cty:"hosts"`
}

func countAfterStop(before confirmedLoss, data map[string]lastReading, recounted [][]lastReading) lossAfterStop {
	var readings []lastReading
	for host, r := range data {
		r.Host = host
		readings = append(readings, r)
	}
	for _, r := range slices.Concat(recounted...) {
		r.LossConfirmed = true // a swap counts again only after that confirmation
		readings = append(readings, r)
	}
	isOwn := func(r lastReading) bool { return !slices.Contains(before.OtherHosts, r.Host) }
	hosts := map[string]countedHost{}
	var counted []stoppedData
	for _, r := range lists.Filter(readings, isOwn) {
		if r.Host == before.Salvage.Host {
			r.Revision = before.Salvage.Data.Revision + before.Salvage.Data.countUnseen(r.LastWrite)
			r.Ahead = 0
		}
		hosts[r.Host] = countedHost{r.Revision, r.Ahead}
		counted = append(counted, r.stoppedData)
	}
	final := recountLoss(counted, before.Count)
	return lossAfterStop{final.Revisions, final.Grew, hosts}
}
