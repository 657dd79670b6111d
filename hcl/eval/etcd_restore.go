package eval

// restoreFunctions describe the source of a restore.
func restoreFunctions() []Function {
	return []Function{
		{
			Name: "etcd::restore_source", Group: "etcd::", Signature: "etcd::restore_source(choice object, hosts map of objects, rehearsal bool) object",
			Doc: "Where a restore gets its data. choice has the variables snapshot, at, salvage, snapshot_on and snapshot_from_data_dir of restore-v3. " +
				"hosts is cluster.on, and rehearsal is run.rehearsal. " +
				"In the result, kind is new, backup, moment, file or salvage, and text is the snapshot as it was written. " +
				"is_new says that a snapshot has to be saved, and is_fetched that etcd_backup_fetch gets it, with backup as name and moment as at. " +
				"A file is at path on host, which is null for this machine; is_member_data says that the file is the database of that host's member. " +
				"salvaged_host is empty without salvage. problem says why the variables contradict each other, and is empty if they do not.",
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
	}
}
