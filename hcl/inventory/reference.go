package inventory

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// Block describes one kind of block, for package reference.
type Block struct {
	Name      string // with its label, as in `connection "ssh"`
	Doc       string
	Arguments []Argument
	Blocks    []string // that it can contain
	Example   string
}

// Argument describes one argument of a block, for package reference.
type Argument struct {
	Name     string
	Type     cty.Type
	Required bool
	Kind     engine.Kind
	Enum     []string
	Default  string // in words
	Doc      string
}

func headerFields() []field {
	return []field{{name: "language", ty: cty.Number, required: true, doc: "The version of the language: 1."}}
}

// Blocks lists the blocks of an inventory with their arguments, in the usual
// order.
func Blocks() []Block {
	return []Block{
		{Name: "inventory", Doc: "Marks the file as an inventory and names the version of the language.", Arguments: argumentsOf(headerFields())},
		{Name: `connection "ssh"`, Doc: "Connects to hosts by SSH. At the top level, the block applies to all hosts; in a host block, to that host. Arguments that are missing in the block of a host are taken from the block for all hosts, if it has the same kind.", Arguments: argumentsOf(connectionFields("ssh"))},
		{Name: `connection "local"`, Doc: "Uses the machine that runs etcdplay as the host.", Arguments: argumentsOf(connectionFields("local"))},
		{Name: `connection "sandbox"`, Doc: "Uses a directory on the machine that runs etcdplay as the host. etcdplay sandbox creates these directories.", Arguments: argumentsOf(connectionFields("sandbox"))},
		{Name: `connection "none"`, Doc: "Never logs in to the host. Its member is reached at its client URLs, for playbooks that need no more, such as backup."},
		{Name: `cluster "NAME"`, Doc: "An etcd cluster. If the inventory has several, choose one with --cluster.", Arguments: argumentsOf(clusterFields()), Blocks: []string{"tls", "auth", "server_tls", "install", "certificates"}},
		{Name: "install", Doc: "In a cluster block: allows playbooks to install etcd's user, binary and unit on a host that lacks them. Paths are relative to the inventory.", Arguments: argumentsOf(installFields())},
		{Name: "certificates", Doc: "In a cluster block: where the members' certificates come from. Paths are relative to the inventory.", Arguments: argumentsOf(certificatesFields())},
		{Name: "tls", Doc: "In a cluster block: the certificate files that etcdplay uses as a client of etcd. Paths are relative to the inventory.", Arguments: argumentsOf(tlsFields())},
		{Name: "auth", Doc: "In a cluster block: the etcd user that etcdplay authenticates as. The inventory only says where the password is.", Arguments: argumentsOf(authFields())},
		{Name: "server_tls", Doc: "In a cluster block: the certificate files that the members use. A server_tls block in the member block of a host replaces it for that host. Paths are paths on the hosts, as etcd sees them.", Arguments: argumentsOf(serverTLSFields())},
		{Name: `host "NAME"`, Doc: "A machine that runs a member of a cluster, or that can run one later.", Arguments: argumentsOf(hostFields()), Blocks: []string{"connection", "member"}},
		{Name: "member", Doc: "In a host block: settings of the member on this host that differ from the defaults.", Arguments: argumentsOf(memberFields()), Blocks: []string{"server_tls"}},
		{Name: `group "NAME"`, Doc: "A list of hosts. Playbooks use it as group.NAME.", Arguments: argumentsOf(groupFields())},
		{Name: `backup "NAME"`, Doc: "A backup destination for the clusters of the inventory: a directory or an S3-compatible storage. There can be several.", Arguments: argumentsOf(backupFields()), Blocks: []string{"s3"}, Example: "backup \"offsite\" {\n  host      = \"nas\"\n  directory = \"/srv/etcd-backups\"\n}"},
		{Name: "s3", Doc: "In a backup block: a bucket of an S3-compatible storage. The inventory only says where the access keys are.", Arguments: argumentsOf(s3Fields())},
		{Name: `notify "NAME"`, Doc: "Sends notifications about runs to a URL, with POST. A notification that cannot be delivered changes nothing in the run, and causes a warning. " +
			"There can be several blocks.", Arguments: argumentsOf(notifyFields()), Example: "notify \"ops\" {\n  url_file = \"~/.config/etcdplay/slack-url\"\n  template = \"slack\"\n}"},
		{Name: "approval", Doc: "Requires approval of the plan before a run changes the cluster: see etcdplay approve. It applies to all clusters of the inventory.", Arguments: argumentsOf(approvalFields()), Example: "approval {\n  required        = 2\n  allowed_signers = \"approvers\"\n}"},
		{Name: `hook "KIND" "NAME"`, Doc: hookDoc, Blocks: []string{"variable", "before", "after"}, Example: hookExample},
		{Name: "playbooks", Doc: "Files that replace shipped playbooks. " +
			"The name of each argument is the name of a shipped playbook, and its value is a path, relative to the inventory. " +
			"Commands that name that playbook, and repair, then use the file.", Example: "playbooks {\n  replace-member = \"replace-fra1.hcl\"\n}"},
		{Name: "locals", Doc: "Named values, used as local.NAME in the inventory."},
	}
}

func argumentsOf(fields []field) []Argument {
	var out []Argument
	for _, f := range fields {
		out = append(out, Argument{Name: f.name, Type: f.ty, Required: f.required, Kind: f.kind, Enum: f.enum, Default: f.def, Doc: f.doc})
	}
	return out
}
