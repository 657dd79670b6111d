package check

import "slices"

// Code is a kind of finding.
type Code struct {
	Code    string
	Meaning string // what it means for the cluster, in one or two sentences
	Alert   string // the alert of etcd's own rules for Prometheus that it explains; "" if none
}

// Codes lists every kind of finding, the most urgent first. Among findings of the same
// level, this is their order in a report.
func Codes() []Code {
	return slices.Clone(codes)
}

func indexOfCode(code string) int {
	return slices.IndexFunc(codes, func(c Code) bool { return c.Code == code })
}

var codes = []Code{
	{"unreachable", "No member answers at the endpoints, so the state of the cluster is unknown.", "etcdInsufficientMembers"},
	{"wrong-cluster", "The members that answer belong to a different cluster than the one in the inventory.", ""},
	{"several-clusters", "The endpoints belong to members of different clusters, which have different data.", ""},
	{"no-quorum", "Half of the voters or more do not serve. The cluster accepts no writes.", "etcdInsufficientMembers"},
	{"no-leader", "Enough voters run, but they have no leader, or are too slow to answer. The cluster accepts no writes.", "etcdNoLeader"},
	{"data-went-back", "The cluster serves, but has lost writes that a backup, the continuous backup or the database of a stopped member still has. " +
		"Its members were started with old data, or without data. The finding stays until the data is restored or comes back, or you accept the loss.", ""},
	{"database-damaged", "The leader serves a database that lacks revisions above its compaction, or whose pages do not fit together. It has probably lost keys.", ""},
	{"data-differs", "Members have different data, so clients read different answers.", ""},
	{"log-incomplete", "The leader was started with a WAL that had lost entries. Its database is intact, but it may drop new writes, and a new member would receive only part of the data.", ""},
	{"alarm-corrupt", "etcd has found members with different data. The cluster refuses writes until the alarm is disarmed.", ""},
	{"alarm-nospace", "A database has reached its quota. The cluster refuses writes until space is free and the alarm is disarmed.", "etcdDatabaseQuotaLowSpace"},
	{"alarm-unknown", "A member has raised an alarm of a kind that this version of etcdplay does not know.", ""},
	{"force-new-cluster", "The next start of etcd on this host would remove all other members from the cluster.", ""},
	{"wrong-unit", "The inventory names the unit or the data directory of another cluster on the same host. Jobs that change that host are refused.", ""},
	{"host-outside-cluster", "The host of an ssh:// address has an etcd, but no member of the cluster that was found from there. Its data may be a copy.", ""},
	{"stray-etcd", "etcd runs on a host of the inventory that has no member, such as a removed machine that came back. Clients that connect to it get different data.", ""},
	{"peers-apart", "Members run, but have no connection to each other. The cluster may tolerate fewer failures than its size suggests.", ""},
	{"member-down", "A member does not serve, for example because it is stopped or its machine was reinstalled. The cluster tolerates one failure less.", "etcdMembersDown"},
	{"member-in-other-cluster", "A member runs on the data of another cluster.", "etcdMembersDown"},
	{"member-not-started", "A member was added to the cluster and has never served. A voter counts toward the quorum as soon as it is added.", "etcdMembersDown"},
	{"credentials-refused", "A member and etcdplay do not accept each other's certificate or credentials, so the state of the member is unknown.", ""},
	{"data-ephemeral", "A stop or a reboot would delete the database or the WAL of a member: it is in a container without a bind mount or named volume, " +
		"in a temporary directory of the unit, in /tmp, or on a file system in memory such as tmpfs.", ""},
	{"data-unused", "The cluster has never had a key, and a member's host has other etcd data that is not in use, as after a manual restore into the wrong directory.", ""},
	{"certificate-unusable", "A certificate, key or CA file on a host keeps its member from starting, from reaching its peers or from serving clients. " +
		"Open connections keep working, so the problem may show only after a restart.", ""},
	{"authority-not-loaded", "A member has not been restarted since its trusted CA certificates were changed, so it may refuse new connections.", ""},
	{"disk-not-mounted", "A member serves, but the disk that is configured for its data is not mounted. " +
		"It may have started without its data, and mounting the disk hides what it has written.", ""},
	{"disk-full", "The disk with the data of a member is nearly full. etcd stops when it cannot write its WAL.", ""},
	{"address-changed", "A member's peer URL in the member list differs from the peer URL of its host in the inventory or in its settings, or other hosts cannot reach it.", ""},
	{"data-dir-differs", "The settings of a member name a different data directory than the inventory. " +
		"The member may run on the wrong data, and no playbook replaces or restores it.", ""},
	{"second-manifest", "kubelet's manifest directory has a second manifest for the pod of etcd or of the API server, such as etcd.yaml.bak. " +
		"An edit may have no effect, and a stopped etcd comes back.", ""},
	{"manifest-parked", "The member serves, but its manifest, or that of the API server on its node, is not where kubelet reads it.", ""},
	{"run-at-work", "A run of etcdplay is working on the cluster. Members that are down may be part of its plan.", ""},
	{"run-elsewhere", "A run of etcdplay that was started on another machine has not finished, and no longer holds the run lock.", ""},
	{"change-left", "An unfinished run of another machine has replaced settings or the binary on a host, and still keeps the old files.", ""},
	{"run-open", "A run of etcdplay on the cluster was interrupted, and was neither resumed nor closed.", ""},
	{"hooks-left", "A run of etcdplay has not finished the after tasks of a hook. A member may still be drained, or alerts silenced.", ""},
	{"certificate-expires", "The certificate of a member expires soon, or has expired. Clients and other members refuse an expired certificate.", ""},
	{"authority-expires", "The CA that issued the members' certificates expires soon, or has expired. After that date, all of these certificates are refused.", ""},
	{"certificate-name", "The certificate of a member is not valid for the address at which clients or other members reach it.", ""},
	{"client-certificate-expires", "etcdplay's client certificate expires soon, or has expired.", ""},
	{"advertises-localhost", "A member advertises a client URL that only its own host can use, so the member could not be checked.", ""},
	{"downgrade-enabled", "A downgrade was enabled, and neither finished nor cancelled. No member can be added, replaced or upgraded meanwhile.", ""},
	{"member-behind", "A member is far behind the leader. It answers late, and may need a full snapshot from the leader.", ""},
	{"no-tolerance", "All members serve, but they are too few: the failure of a single one stops all writes.", ""},
	{"version-loses-data", "This etcd version has a known bug that can lose or corrupt data.", ""},
	{"version-ended", "This etcd version has reached its end of life, and gets no more fixes, not even for security.", ""},
	{"version-insecure", "This etcd version has known vulnerabilities that a later version fixes.", ""},
	{"versions-differ", "Members run different etcd versions, as during an upgrade. Features of the newer version are off until all members run it.", ""},
	{"backup-small", "The newest backup is empty, or has less than half of the keys of the one before it.", ""},
	{"backup-unverified", "The newest backup has had no test restore. It is a warning if no verified backup is within the destination's max_age.", ""},
	{"timer-missing", "A timer that was installed from this machine is no longer on its host, as after a reinstallation. Its playbook is not run.", ""},
	{"timer-outdated", "A timer's copy of the inventory differs from yours in the members, the cluster ID, the backup destinations or the notifications. Either of the two may be outdated. " +
		"It is a note if only the members differ, and the timer finds them by itself.", ""},
	{"timer-certificate", "The client certificate that schedule has issued for a timer expires soon, or is from a CA that a member no longer trusts.", ""},
	{"timer-off", "A timer of etcdplay is installed, but not active. Its playbook is not run.", ""},
	{"timer-failed", "The last scheduled run has failed.", ""},
	{"backup-old", "The newest good backup of the cluster is older than max_age in the inventory, or is from before a downgrade, or there is none.", ""},
	{"data-returned", "The cluster ran on old or empty data for a time, and has its earlier data again. " +
		"This is a warning if clients wrote in between, until you accept the loss of those writes.", ""},
	{"history-changed", "A continuous backup records that one member did not continue the recorded history, so writes may be lost.", ""},
	{"recording-stopped", "A continuous backup has stored nothing for three minutes: its recorder has stopped or lags, or cannot reach the destination.", ""},
	{"recording-unusable", "The newest segments of a continuous backup cannot be restored, because they have no backup to begin with.", ""},
	{"backups-unread", "A backup destination could not be read, so its backups could not be checked.", ""},
	{"database-near-quota", "A database is near its quota. When it reaches it, the cluster refuses writes.", "etcdDatabaseQuotaLowSpace"},
	{"no-compaction", "The history of the keys grows, and neither etcd nor a client is seen to compact it. It will fill the database, and then the cluster refuses writes.", ""},
	{"tls-unfinished", "Some members use https and others http, or the inventory has not been updated. The cluster serves, but not all of its traffic is protected.", ""},
	{"learner-left", "A member is a learner. It has no vote, so it does not help to tolerate a failure.", ""},
	{"initial-cluster-state-new", "A member still has --initial-cluster-state=new. If the data of this member is lost, it may start another, empty cluster.", ""},
	{"next-start-fails", "The etcd binary, the settings or the open files on a host were changed, and its member would not come back after a restart or a reboot.", ""},
	{"next-start-differs", "The etcd binary or the settings on a host differ from what its member is running. The next restart or reboot applies them.", ""},
	{"member-differs", "A member serves, but not as its unit, the member list or the inventory says: the unit has not started it, or other machines do not reach one of its URLs.", ""},
	{"not-at-boot", "The host does not start etcd when it boots.", ""},
	{"clocks-differ", "The clocks of members differ, which confuses logs and can make a valid certificate invalid.", ""},
	{"load-heavy", "Clients ask so much of a member that requests are slow: large ranges, very many requests, or watchers that fall behind.", "etcdGRPCRequestsSlow"},
	{"disk-busy", "The disk of a member is slow, and another process of its host writes more to it than etcd does.", "etcdHighFsyncDurations"},
	{"fsync-slow", "The disk of a member is slow to fsync the WAL. Every write waits for that.", "etcdHighFsyncDurations"},
	{"commit-slow", "The disk of a member is slow to commit to the database.", "etcdHighCommitDurations"},
	{"cpu-short", "A member waits for CPU time, because of a quota, other processes or the hypervisor. Its requests and heartbeats are late.", ""},
	{"memory-short", "A member waits for memory, or reads its database from the disk again and again.", ""},
	{"packets-lost", "The network between members loses packets. Each loss can delay writes by 200 ms or more.", "etcdMemberCommunicationSlow"},
	{"peers-slow", "The round-trip time between two members is high, which slows down every write.", "etcdMemberCommunicationSlow"},
	{"leader-changes", "The leader changes often. Writes pause during each election.", "etcdHighNumberOfLeaderChanges"},
	{"requests-slow", "Requests are slow, and no figure that was measured explains why.", "etcdGRPCRequestsSlow"},
	{"version-blocks-upgrade", "This etcd version has a known bug that affects the upgrade to the next minor version. A later patch version fixes it.", ""},
	{"database-fragmented", "Most of a database file is unused. Only a defragmentation frees that disk space.", "etcdDatabaseHighFragmentationRatio"},
	{"many-watchers", "A member has very many watchers, or far more than the others. A client may be leaking them, and each takes memory.", ""},
	{"many-leases", "The cluster has very many leases. A client may be leaking them, and each takes memory on all members.", ""},
	{"memory-high", "A member uses far more memory than its database explains, or than the other members use.", ""},
	{"v2-keys", "The cluster has keys of the v2 API. No snapshot or backup contains them, and etcd 3.6 has no v2 API.", ""},
	{"simple-tokens", "Authentication is on, with etcd's default tokens. A member forgets them when it restarts, and its clients have to authenticate again.", ""},
	{"open-to-network", "A member listens for clients at an address other than loopback, and asks for neither a password nor a client certificate. Only a firewall keeps others from writing.", ""},
	{"ca-key-usage", "The CA of the members' certificates has no key usage extension. etcd accepts that, but strict clients such as Python 3.13 do not.", ""},
	{"auth-off", "The inventory has credentials, but authentication is off. Every client can read and write everything.", ""},
	{"client-certs-off", "The inventory requires client certificates, but a member serves http, or does not ask for a certificate with https.", ""},
	{"http-open", "The members serve clients with http and https on the same port. Whoever reaches it needs no certificate.", ""},
	{"even-voters", "With an even number of voters, the cluster tolerates no more failures than with one voter less.", ""},
	{"other-cluster-on-host", "A host also has a member of another cluster, with its own peer URLs. Nothing has to be done.", ""},
	{"not-in-inventory", "A member belongs to no host that the inventory lists as a member, so playbooks do not manage it.", ""},
	{"not-a-member", "The inventory lists a host as a member, but the cluster has no member there, as after a manual removal. Playbooks may expect a member there.", ""},
	{"settings-differ", "A member does not have the value that settings in the inventory states. Either the inventory is out of date, or configure has not applied it yet.", ""},
	{"setting-ignored", "A setting is written on a host, but has no effect, such as a flag beside --config-file, a misspelled variable, or a line that a later file overrides. It is a warning if the cluster has a fault.", ""},
	{"data-not-compared", "The data of a voter could not be compared with that of the others.", ""},
	{"figures-unread", "The metrics of a member could not be read, or it wrote nothing while it was measured, so its disk could not be checked.", ""},
	{"host-unread", "A host of the inventory could not be read, or only in part, for example because its host key has changed. Faults of its disk, its certificates and its next start may be missed.", ""},
	{"repair-refused", "The members serve, but a member replacement or a restore would be refused. Typical causes are how etcd is installed, a wrong data directory in the inventory, or the lack of an etcdplay binary for the operating system and architecture of a host.", ""},
}
