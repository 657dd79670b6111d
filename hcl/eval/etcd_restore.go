package eval

// restoreFunctions describe the source of a restore, and its loss.
func restoreFunctions() []Function {
	return []Function{
		{
			Name: "etcd::restore_source", Group: "etcd::", Signature: "etcd::restore_source(choice object, hosts map of objects, rehearsal bool) object",
			Doc: "Where a restore gets its data. choice has the variables snapshot, at, salvage, snapshot_on and snapshot_from_data_dir of restore-v3. " +
				"hosts is cluster.on, and rehearsal is run.rehearsal. " +
				"In the result, kind is new, backup, moment, file or salvage, and text is the snapshot as it was written. " +
				"is_new says that a snapshot has to be saved, and is_fetched that etcd_backup_fetch gets it, with backup as name and moment as at. " +
				"A file is at path on host, which is null for this machine; is_member_data says that the file is the database of that host's member. " +
				"names_host says that snapshot is written as HOST:/PATH, and named_host is that host, or empty if the inventory lacks it. " +
				"salvaged_host is empty without salvage.",
			Example: `etcd::restore_source({ snapshot = "at:42", at = null, salvage = null, snapshot_on = null, snapshot_from_data_dir = false }, {}, false).moment`,
			Yields:  `"42"`, Impl: typedFunction(chooseSource, "choice", "hosts", "rehearsal"),
		},
		{
			Name: "etcd::describe_source", Group: "etcd::", Signature: "etcd::describe_source(source object, fetched object, salvaged number) string",
			Doc: "A result of etcd::restore_source in words, for a headline. " +
				"fetched is the results of etcd_backup_fetch, and salvaged is the revision result of etcd_salvage. Both may be null.",
			Example: `etcd::describe_source({ kind = "salvage", text = "", salvaged_host = "a" }, null, 42)`,
			Yields:  `"the salvaged data of a, at revision 42"`, Impl: typedFunction(describeSource, "source", "fetched", "salvaged"),
		},
		{
			Name: "etcd::restore_loss", Group: "etcd::", Signature: "etcd::restore_loss(old object, snapshot object, sources object) object",
			Doc: "All that a restore loses, also after a salvage and in comparison with backups. " +
				"old has data, remains and members as for etcd::loss, salvaged_host, and salvage, the results of etcd_salvage. " +
				"snapshot is as for etcd::loss, and sources is the results of etcd_sources. Both may be null. " +
				"In the result, count is a result of etcd::loss, and highest is the highest possible revision of the old cluster. " +
				"is_counted says that the number of revisions is meaningful. uncounted lists the writes that may be lost besides, and not_counted says so in a sentence, or is null. " +
				"warning, discarding and uncounted_warning are sentences for a task of type confirm, and answer is the text to type. " +
				"salvage has the host, its data as the salvage has found it, and its own warning and answer; with salvages_all, that confirmation is the only one.",
			Example: `etcd::restore_loss(local.old_cluster, task.status, task.sources).answer`,
			Impl:    typedFunction(assessLoss, "old", "snapshot", "sources"),
		},
		{
			Name: "etcd::loss_after_stop", Group: "etcd::", Signature: "etcd::loss_after_stop(loss object, data map of objects, recounted list of lists) object",
			Doc: "Like etcd::final_loss, for a result of etcd::restore_loss. data is the results of etcd_data_dir by host once all members are stopped, " +
				"and recounted has the recounted result of each etcd_data_swap so far. " +
				"The result has revisions and grew, and in hosts the revision and ahead with which each host of the old cluster was counted.",
			Example: `etcd::loss_after_stop(local.data_loss, task.last_data, []).grew`,
			Impl:    typedFunction(countAfterStop, "loss", "data", "recounted"),
		},
	}
}
