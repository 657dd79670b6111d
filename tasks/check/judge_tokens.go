package check

import (
	"slices"
	"strings"
)

// judgeTokens is for authentication that is off against the inventory, or has etcd's default tokens.
func (j *judge) judgeTokens() {
	if j.LoginUnused {
		j.add(Note, "auth-off", wholeCluster, "The inventory has credentials, but authentication is off. Every client can read and write everything.",
			"If that is intended, remove the auth block. Otherwise enable authentication once all clients have credentials.", j.newRemedy(costsNothing, "enable-auth").Command)
	}
	if !j.SimpleTokens {
		return
	}
	const cause = "etcd uses simple auth tokens, so each restart of a member invalidates its clients' tokens. Patroni may then demote PostgreSQL."
	if i := slices.IndexFunc(j.Hosts, func(h HostFacts) bool { return h.Manager != "" }); i >= 0 {
		j.add(Note, "simple-tokens", wholeCluster, cause, "Switch to JWTs, which stay valid: set etcd's auth-token in the configuration of "+j.Hosts[i].Manager+".")
		return
	}
	// The playbook needs an absolute path, which the shell has to make.
	enable := strings.Replace(j.upkeep("enable-jwt", "key=jwt.key", "ttl=87600h").Command, "key=jwt.key", `key="$PWD"/jwt.key`, 1)
	commands := j.afterInit(command("openssl", "genrsa", "-out", "jwt.key", "2048"), enable)
	j.add(Note, "simple-tokens", wholeCluster, cause, "Switch to JWTs, which stay valid. That restarts each member once."+j.pause()+
		" From then on, a change of users or roles invalidates the clients' tokens, and Patroni before 3.2 needs a restart after it.", commands...)
}
