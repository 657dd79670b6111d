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
		{
			Name: "etcd::quota", Group: "etcd::", Signature: "etcd::quota(size number, hosts list(string), settings map of objects, inventory map of maps) object",
			Doc:     "Whether a snapshot of this size fits the lowest quota of the hosts; if not, message says what to do. settings is the results of etcd_settings by host, and inventory is cluster.settings. The hosts in not_known count as having room.",
			Example: `etcd::quota(50, ["a"], { a = { quota = 80, member = true } }, {}).quota`,
			Yields:  `80`, Impl: typedFunction(compareQuota, "size", "hosts", "settings", "inventory"),
		},
		{
			Name: "etcd::with_hosts", Group: "etcd::", Signature: "etcd::with_hosts(members list of objects, hosts map(host)) list of objects",
			Doc:     "The result members of etcd_members, each with the name of its host as host. That is empty if no host has its peer URL.",
			Example: `etcd::with_hosts(task.before.members, host)`,
			Impl:    typedFunction(placeMembers, "members", "hosts"),
		},
		{
			Name: "etcd::removal_order", Group: "etcd::", Signature: "etcd::removal_order(members list of objects, health object) list of objects",
			Doc:     "Members from etcd::with_hosts in the order of their removal: those that are down first, the leader last. health is the results of etcd_health.",
			Example: `etcd::removal_order(local.leaving, task.health)`,
			Impl:    typedFunction(orderRemovals, "members", "health"),
		},
		{
			Name: "etcd::move", Group: "etcd::", Signature: "etcd::move(members list of objects, hosts map(host), listed list(string), from list(string), to list(string), lost list(string)) object",
			Doc:     "Who joins, leaves and stays in a move. members is from etcd::with_hosts; the lists have names of hosts. old is from, or else all that are listed or have a member, except those in to. Of these, reached are not lost, and vacated also have no member. present has a member now, and joining gets one. leaving, staying and hostless are members. size and endpoints are those after the move.",
			Example: `etcd::move(local.members, host, cluster.members[*].name, [], var.to[*].name, []).joining`,
			Impl:    typedFunction(divideMove, "members", "hosts", "listed", "from", "to", "lost"),
		},
		{
			Name: "etcd::learner_commands", Group: "etcd::", Signature: "etcd::learner_commands(members list of objects) list(string)",
			Doc:     "For each learner, the command that promotes it if it serves, or else removes it. members is that result of etcd_health.",
			Example: `etcd::learner_commands(task.health.members)`,
			Impl:    typedFunction(adviseOnLearners, "members"),
		},
		{
			Name: "etcd::kubeadm_advice", Group: "etcd::", Signature: "etcd::kubeadm_advice(settings map(string)) string",
			Doc:     "What makes the result extra_args of etcd_configure outlast kubeadm upgrade; empty without settings.",
			Example: `etcd::kubeadm_advice(task.configure.extra_args)`,
			Impl:    typedFunction(adviseExtraArgs, "settings"),
		},
		{
			Name: "etcd::with_https", Group: "etcd::", Signature: "etcd::with_https(member object, keep_http bool) object",
			Doc:     "The four lists of URLs of the member of a host, with https. With keep_http, it advertises its present client URLs, and listens on these too.",
			Example: `etcd::with_https({ peer_urls = [], listen_peer_urls = [], client_urls = [], listen_client_urls = ["http://a:1"] }, true).listen_client_urls`,
			Yields:  `["http://a:1", "https://a:1"]`, Impl: typedFunction(secureMember, "member", "keep_http"),
		},
		{
			Name: "etcd::missing_https", Group: "etcd::", Signature: "etcd::missing_https(members map of objects, scheme string, installs bool, client_cert_auth bool) object",
			Doc:     "Where a new cluster would have http although it is to have TLS. If certificates are installed, each side with one needs https; else one side is enough, which the hosts in all_plain lack. A listener on loopback may have http, unless clients need certificates. plain has the URLs by host and argument, lines their corrections, and advice a sentence for each host.",
			Example: `etcd::missing_https({ for h in cluster.members : h.name => h.member }, cluster.scheme, true, false).advice`,
			Impl:    typedFunction(findMissingHTTPS, "members", "scheme", "installs", "client_cert_auth"),
		},
		{
			Name: "etcd::add_tls", Group: "etcd::", Signature: "etcd::add_tls(hosts list(host), files object, has_server list(string), has_peer list(string), as_listed list(string)) object",
			Doc:     "The server_tls of hosts when TLS is turned on. A side gets files unless it has https; the lists name hosts. Those in as_listed get the files of the inventory. By host, new has the added files, and all the present ones too. lacking is the hosts that get any, with these as their server_tls.",
			Example: `etcd::add_tls(cluster.members, local.files, [], [], []).lacking`,
			Impl:    typedFunction(addTLSFiles, "hosts", "files", "has_server", "has_peer", "as_listed"),
		},
		{
			Name: "etcd::first_certificates", Group: "etcd::", Signature: "etcd::first_certificates(host host, names list(string), side string, signs bool) object",
			Doc:     "The certificates that a host needs for its files, which are its server_tls: one for clients, and one for peers. wanted has those of the side, for certificate_stage. names are further names. With signs, they also cover the address of the host and loopback.",
			Example: `etcd::first_certificates(target, [], "both", true).wanted`,
			Impl:    typedFunction(listFirstCertificates, "host", "names", "side", "signs"),
		},
		{
			Name: "etcd::passes", Group: "etcd::", Signature: "etcd::passes(next list(number), stop_after number, at_once bool) object",
			Doc:     "The passes, from first to last, that a change of the authority makes now, and how many are done afterwards. next has the result pass of certificate_files for each host. Without stop_after it makes one; with at_once it makes none of them, and ends as after the third.",
			Example: `etcd::passes([3, 2], 3, false).passes`,
			Yields:  `[2, 3]`, Impl: typedFunction(choosePasses, "next", "stop_after", "at_once"),
		},
	}
}
