package eval

// decisionFunctions count and decide for playbooks, from the results of tasks.
func decisionFunctions() []Function {
	return []Function{
		{
			Name: "etcd::without", Group: "etcd::", Signature: "etcd::without(members list of objects, ids list(string)) object",
			Doc:     "What a cluster tolerates without the members with these IDs. members is that result of etcd_health. voters and serving count those that stay, silent names those that do not serve, and spare is how many more may fail after the removal; below 0, there is no quorum. may_stop says that a quorum serves if the members are only stopped, and stop_first that this tolerates as much as their removal.",
			Example: `etcd::without([for id in ["a", "b", "c"] : { id = id, name = id, learner = false, serves = true }], ["c"]).spare`,
			Yields:  `0`, Impl: typedFunction(countWithout, "members", "ids"),
		},
		{
			Name: "etcd::why_remove_first", Group: "etcd::", Signature: "etcd::why_remove_first(health object, old string, new string) list(string)",
			Doc:     "Why a new member cannot join before the one that it replaces has left; empty if it can. health is the results of etcd_health, old and new are the names of the members.",
			Example: `etcd::why_remove_first({ ok = true, learners = [], versions = ["3.6.16"] }, "a", "a")`,
			Yields:  `["both members have the same name"]`, Impl: typedFunction(listObstacles, "health", "old", "new"),
		},
		{
			Name: "etcd::inventory_members", Group: "etcd::", Signature: "etcd::inventory_members(listed list(string), present list(string)) list(string)",
			Doc:     "The value for the output inventory_members: the names of the hosts in present, each once and without empty ones. Those that the inventory has listed come first, in its order.",
			Example: `etcd::inventory_members(["b", "a", "c"], ["a", "b", "", "d"])`,
			Yields:  `["b", "a", "d"]`, Impl: typedFunction(listHosts, "listed", "present"),
		},
		{
			Name: "etcd::reach", Group: "etcd::", Signature: "etcd::reach(data list or map of objects, running object) object",
			Doc:     "How far the writes of a cluster can have come. data is the results of etcd_data_dir on its hosts, and running those of etcd_remains. revision and applied are those of the best database, beyond says for each log how many writes it can have after that, and highest is the highest possible revision, or 0 if no database shows one.",
			Example: `etcd::reach([{ whole = true, revision = 40, applied = 50, ahead = 2, last_write = 52 }], { revision = 0, applied = 0 }).highest`,
			Yields:  `42`, Impl: typedFunction(findReach, "data", "running"),
		},
		{
			Name: "etcd::longer_logs", Group: "etcd::", Signature: "etcd::longer_logs(logs map of objects, than object) list(string)",
			Doc:     "The hosts whose log goes further than another one, by raft's order (Q13). logs is the results of etcd2_data or etcd_data_dir by host, and than those on one host.",
			Example: `etcd::longer_logs({ a = { exists = true, term = 3, index = 9 }, b = { exists = true, term = 2, index = 30 } }, { term = 2, index = 30 })`,
			Yields:  `["a"]`, Impl: typedFunction(findLongerLogs, "logs", "than"),
		},
		{
			Name: "etcd::loss", Group: "etcd::", Signature: "etcd::loss(data map of objects, remains object, members list(string), snapshot object) object",
			Doc:     "What the restore of a snapshot loses. data is the results of etcd_data_dir by host, remains those of etcd_remains, and members the names of all hosts of members. snapshot has revision, member_ids and checksum as from etcd_snapshot_status, and taken; it or they may be null. revisions is the loss: from saved, the last revision that the snapshot covers, to highest. counted says that this is known; doubt says why it may be more, because of other_history or the hosts in no_log. message and answer are for a task of type confirm. cluster_id is that of all data, or empty.",
			Example: `etcd::loss({}, { quorum = false, other = [], revision = 42, applied = 50 }, ["a"], { revision = 40, member_ids = [], checksum = null, taken = null }).answer`,
			Yields:  `"lose 2 revisions or more"`, Impl: typedFunction(countLoss, "data", "remains", "members", "snapshot"),
		},
		{
			Name: "etcd::final_loss", Group: "etcd::", Signature: "etcd::final_loss(data list or map of objects, loss object) object",
			Doc:     "Counts a result of etcd::loss again, from the results of etcd_data_dir once all members are stopped. revisions is the loss now, and grew says that the old cluster has taken writes that were not counted.",
			Example: `etcd::final_loss([{ revision = 45, ahead = 0 }], { highest = 42, saved = 40 })`,
			Yields:  `{ grew = true, revisions = 5 }`, Impl: typedFunction(recountLoss, "data", "loss"),
		},
		{
			Name: "etcd::raise_revision", Group: "etcd::", Signature: "etcd::raise_revision(snapshot number, highest number, time string) object",
			Doc:     "The revision at which a restored cluster has to begin for clients that continue to watch, and the bump that leads there from the revision of the snapshot. It follows from the time, has 14 digits, and is above the highest revision that was found. behind is how far the snapshot is below that.",
			Example: `etcd::raise_revision(40, 42, "2026-12-24T00:00:00Z").revision`,
			Yields:  `17980704000000`, Impl: typedFunction(raiseRevision, "snapshot", "highest", "time"),
		},
	}
}
