package world

import "strconv"

// Rule is one safety rule. A change that breaks it is refused, and the refusal names
// its ID.
type Rule struct {
	ID      string // "Q9"
	Meaning string // what is checked and why, in one to three sentences for an operator
}

// Rules lists every safety rule in the order of the IDs. There is no Q19. A task type
// can have checks beside these, whose IDs are words ("unit-exists").
func Rules() []Rule {
	return []Rule{
		{"Q0", "The state of the cluster must be known, and at least one of its voters must belong to a host of the inventory. " +
			"Otherwise the change could hit the wrong cluster, or its effect could not be computed."},
		{"Q1", "The cluster must have a quorum: more than half of its voters serve. " +
			"Without a quorum, etcd accepts no writes and no change of its members. Start the members that are down; where that is impossible, restore the cluster."},
		{"Q2", "Only one change of membership at a time: every member that was added must have started, and no learner may still wait for its promotion. " +
			"A second change on top of an unfinished one can cost the quorum."},
		{"Q3", "A voter is added only if the voters that serve are already a quorum of the enlarged cluster. " +
			"The new voter counts from the moment of its addition but cannot vote until it runs. Until then the cluster could accept no writes."},
		{"Q4", "A cluster has at most one learner, which is the default limit of etcd. " +
			"Promote or remove the existing learner before another one is added."},
		{"Q5", "A learner is promoted only if it serves, is at most " + strconv.Itoa(MaxLag) + " entries behind the leader, and the cluster has a quorum with the additional vote. " +
			"Otherwise the promotion could cost the quorum."},
		{"Q6", "A voter is removed only if the remaining voters that serve are still a quorum. " +
			"Otherwise the cluster would accept no more writes. The only voter is never removed."},
		{"Q7", "A voter that still serves is removed only if that is confirmed (even_if_healthy). " +
			"A voter that still serves is probably not the member that failed."},
		{"Q8", "A voter is stopped, restarted, defragmented or given new peer URLs only if the other voters are a quorum without it. " +
			"Otherwise the cluster could accept no writes until it is back. For a stop, a restart or a defragmentation, allow_downtime accepts that interruption."},
		{"Q9", "A member is added only to a healthy cluster: remove a failed member before you add its replacement. " +
			"etcd refuses to add a member while too few voters are connected; versions before 3.5.30 and 3.6.11 require all voters to be connected."},
		{"Q10", "After the removal of a voter that serves, the cluster must still tolerate the failure of one more member. " +
			"So add the replacement first, or confirm the removal (even_if_healthy)."},
		{"Q11", "No member is started or added while a setting would force a new cluster (force-new-cluster). " +
			"That setting removes every other member at the next start. Only the task etcd2_force_new_cluster uses it on purpose."},
		{"Q12", "Members are stopped for a recovery, and their data is replaced, only if the cluster has no quorum or its loss is confirmed. " +
			"Before the data is replaced, etcd must be stopped and masked on every host that is not named as lost. " +
			"Otherwise the old cluster could keep running alongside the new one, with different data (split brain)."},
		{"Q13", "If a cluster is recovered from the data of one member, that data must be intact, and no other member may have newer data. " +
			"With the v3 API, the revisions of the databases are compared; with the v2 API, the WALs. " +
			"Recovering from older data would lose more writes; even_if_behind accepts that loss, but never damaged data."},
		{"Q14", "A data directory is replaced only if the new data is complete and the old data can be kept, by a rename on the same file system. " +
			"Nothing is overwritten, so the old data can be put back."},
		{"Q15", "All members of a restored cluster are restored from the same snapshot, with the same initial cluster and the same token, which was never used before. " +
			"Otherwise they would not form one cluster, or could mix with members of the old one. Hosts that can run etcdplay also compute a checksum of restored data that was edited or is above 32 MiB, and these checksums must be equal."},
		{"Q16", "Every member has a name and peer URLs of its own, and its initial cluster matches the member list. " +
			"Otherwise etcd exits at the start, or the member starts a separate cluster."},
		{"Q17", "A member of a running cluster is not configured with initial-cluster-state=new, and no new cluster is created where one exists. " +
			"Otherwise a member that loses its data would start a second, empty cluster."},
		{"Q18", "The member to be stopped, removed or defragmented is the leader. " +
			"This is only a note and never refuses a change: writes pause for a moment, until a new leader is elected, and during a defragmentation leases may not be renewed. " +
			"Move the leadership to another member first (etcd_move_leader)."},
		{"Q20", "etcd is started only with the data of the member that the cluster expects on that host. " +
			"With the data of a removed member or of another cluster, etcd exits or contacts the wrong peers. A member that has lost its data must be replaced."},
		{"Q21", "If members have different data, a member is added only while the leader has the correct data, because the new member copies the leader's data. " +
			"A member with a lower revision at the same applied index has lost writes. " +
			"That member is not made the leader while another member has to catch up, and the last voter with all data is neither stopped nor removed."},
	}
}
