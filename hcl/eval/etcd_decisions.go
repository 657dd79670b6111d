package eval

// decisionFunctions count and decide for playbooks, from the results of tasks.
func decisionFunctions() []Function {
	return []Function{
		{
			Name: "etcd::without", Group: "etcd::", Signature: "etcd::without(members list of objects, ids list(string)) object",
			Doc: "The failure tolerance of a cluster without the members that have these IDs. members is the members result of etcd_health. " +
				"In the result, voters counts the remaining voters, serving counts those that serve, and silent names those that do not. " +
				"spare is how many more voters may fail after the removal; below 0, there is no quorum. " +
				"may_stop is true if the cluster keeps its quorum when the members are stopped but not yet removed. " +
				"stop_first is true if stopping them also leaves the same failure tolerance as removing them.",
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
			Name: "etcd::new_token", Group: "etcd::", Signature: "etcd::new_token(token string, run string) string",
			Doc:     "An initial cluster token that no earlier cluster had: token with the ID of this run at its end. The IDs of earlier runs are removed, so the token does not grow with each restore.",
			Example: `etcd::new_token("prod-20261224T020000Z-1a2b", "20261231T120000Z-3c4d")`,
			Yields:  `"prod-20261231T120000Z-3c4d"`, Impl: typedFunction(renewToken, "token", "run"),
		},
		{
			Name: "etcd::longer_logs", Group: "etcd::", Signature: "etcd::longer_logs(logs map of objects, than object) list(string)",
			Doc: "The hosts whose WAL is newer than a given WAL, by raft term and index (safety rule Q13). " +
				"logs is the results of etcd2_data or etcd_data_dir by host. than is the results for the host to compare with.",
			Example: `etcd::longer_logs({ a = { exists = true, term = 3, index = 9 }, b = { exists = true, term = 2, index = 30 } }, { term = 2, index = 30 })`,
			Yields:  `["a"]`, Impl: typedFunction(findLongerLogs, "logs", "than"),
		},
		{
			Name: "etcd::raise_revision", Group: "etcd::", Signature: "etcd::raise_revision(snapshot number, highest number, time string) object",
			Doc: "The revision at which a restored cluster must start for clients that continue to watch, and the bump to add to the snapshot's revision to reach it. " +
				"The revision is derived from the time, has 14 digits, and is above the highest revision that was found. " +
				"behind is how far the snapshot is below the highest revision found.",
			Example: `etcd::raise_revision(40, 42, "2026-12-24T00:00:00Z").revision`,
			Yields:  `17980704000000`, Impl: typedFunction(raiseRevision, "snapshot", "highest", "time"),
		},
		{
			Name: "etcd::quota", Group: "etcd::", Signature: "etcd::quota(size number, hosts list(string), settings map of objects, inventory map of maps) object",
			Doc: "Whether a snapshot of this size fits the lowest quota of the hosts; if not, message says what to do. " +
				"settings is the results of etcd_settings by host, and inventory is cluster.settings. " +
				"The hosts in not_known are assumed to have a large enough quota.",
			Example: `etcd::quota(50, ["a"], { a = { quota = 80, member = true } }, {}).quota`,
			Yields:  `80`, Impl: typedFunction(compareQuota, "size", "hosts", "settings", "inventory"),
		},
		{
			Name: "etcd::with_hosts", Group: "etcd::", Signature: "etcd::with_hosts(members list of objects, hosts map(host)) list of objects",
			Doc: "The members result of etcd_members, with the name of each member's host added as the attribute host. " +
				"The attribute is empty if no host has the member's peer URL.",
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
			Doc: "Which members join, leave and stay when a cluster moves to other hosts. members comes from etcd::with_hosts; " +
				"the lists contain host names. " +
				"In the result, old is the hosts in from, or else all hosts that are listed or run a member, except those in to. " +
				"reached is the old hosts that are not lost, and vacated is the reached hosts without a member. " +
				"present is the hosts that run a member now, and joining is the hosts that get a member. " +
				"leaving, staying and hostless are lists of members. size and endpoints describe the cluster after the move.",
			Example: `etcd::move(local.members, host, cluster.members[*].name, [], var.to[*].name, []).joining`,
			Impl:    typedFunction(divideMove, "members", "hosts", "listed", "from", "to", "lost"),
		},
		{
			Name: "etcd::learner_commands", Group: "etcd::", Signature: "etcd::learner_commands(members list of objects) list(string)",
			Doc:     "For each learner, the command that promotes it if it serves, or else removes it. members is the members result of etcd_health.",
			Example: `etcd::learner_commands(task.health.members)`,
			Impl:    typedFunction(adviseOnLearners, "members"),
		},
		{
			Name: "etcd::kubeadm_advice", Group: "etcd::", Signature: "etcd::kubeadm_advice(settings map(string)) string",
			Doc: "Instructions for keeping the settings in the extra_args result of etcd_configure across kubeadm upgrade. " +
				"The result is empty if there are no settings.",
			Example: `etcd::kubeadm_advice(task.configure.extra_args)`,
			Impl:    typedFunction(adviseExtraArgs, "settings"),
		},
		{
			Name: "etcd::with_https", Group: "etcd::", Signature: "etcd::with_https(member object, keep_http bool) object",
			Doc: "The four URL lists of a host's member, changed to https. " +
				"With keep_http, the member still advertises its current client URLs, and listens on its current URLs for clients too.",
			Example: `etcd::with_https({ peer_urls = [], listen_peer_urls = [], client_urls = [], listen_client_urls = ["http://a:1"] }, true).listen_client_urls`,
			Yields:  `["http://a:1", "https://a:1"]`, Impl: typedFunction(secureMember, "member", "keep_http"),
		},
		{
			Name: "etcd::missing_https", Group: "etcd::", Signature: "etcd::missing_https(members map of objects, scheme string, installs bool, client_cert_auth bool) object",
			Doc: "Finds the URLs of a new cluster that would use http although the cluster should use TLS. If certificates are installed, each side (clients or peers) that has a certificate needs https. " +
				"Otherwise https on one side is enough; the hosts in all_plain have it on neither side. " +
				"A client listener on loopback may use http, unless clients need certificates. " +
				"In the result, plain has the http URLs by host and argument, lines has the corrected inventory lines, and advice has a sentence for each host.",
			Example: `etcd::missing_https({ for h in cluster.members : h.name => h.member }, cluster.scheme, true, false).advice`,
			Impl:    typedFunction(findMissingHTTPS, "members", "scheme", "installs", "client_cert_auth"),
		},
		{
			Name: "etcd::require_client_certs", Group: "etcd::", Signature: "etcd::require_client_certs(members map of objects, required bool, ca_file string) map of objects",
			Doc: "The members with a server_tls that requires client certificates, if required is true. " +
				"Each verifies clients with its own ca_file, or else with its peer_ca_file, or else with the given ca_file, which may be null. " +
				"A member without a server certificate or without any of these files stays as it is.",
			Example: `etcd::require_client_certs({ for h in cluster.members : h.name => h.member }, true, null)`,
			Impl:    typedFunction(requireClientCerts, "members", "required", "ca_file"),
		},
		{
			Name: "etcd::add_tls", Group: "etcd::", Signature: "etcd::add_tls(hosts list(host), files object, has_server list(string), has_peer list(string), as_listed list(string)) object",
			Doc: "The server_tls of each host after TLS is enabled. " +
				"Each side (clients or peers) gets the paths in files, unless it already uses https: has_server and has_peer name those hosts. " +
				"The hosts in as_listed get the files that the inventory names. " +
				"In the result, new has the added files by host, and all has the added and the existing files. " +
				"lacking is the hosts that get any file, with the added files as their server_tls.",
			Example: `etcd::add_tls(cluster.members, local.files, [], [], []).lacking`,
			Impl:    typedFunction(addTLSFiles, "hosts", "files", "has_server", "has_peer", "as_listed"),
		},
		{
			Name: "etcd::first_certificates", Group: "etcd::", Signature: "etcd::first_certificates(host host, names list(string), side string, signs bool) object",
			Doc: "The certificates that a host needs for the files in its server_tls: one for clients, and one for peers. " +
				"In the result, wanted has the certificates of the given side, for certificate_stage. " +
				"names are additional subject alternative names. With signs, the certificates also cover the address of the host and loopback.",
			Example: `etcd::first_certificates(target, [], "both", true).wanted`,
			Impl:    typedFunction(listFirstCertificates, "host", "names", "side", "signs"),
		},
		{
			Name: "etcd::passes", Group: "etcd::", Signature: "etcd::passes(next list(number), stop_after number, at_once bool) object",
			Doc: "The passes of a CA rotation to run now, from first to last, and how many passes are done afterwards. " +
				"next has the pass result of certificate_files for each host. Without stop_after, one pass runs. " +
				"With at_once, no separate pass runs, and the rotation ends in the same state as after the third pass.",
			Example: `etcd::passes([3, 2], 3, false).passes`,
			Yields:  `[2, 3]`, Impl: typedFunction(choosePasses, "next", "stop_after", "at_once"),
		},
	}
}
