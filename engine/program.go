// Package engine is the contract between playbooks, task types and runs: what a
// program is (phases of tasks in their written order), and what a task type promises.
// It does not know in which language a playbook is written, what any task type does,
// how a host is connected to, or how a program is planned and run; package runs does
// that.
//
// To write a task type, begin with Spec in spec.go, and read one type of the same
// folder in tasks.
package engine

import (
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"
)

// Program is a checked playbook bound to an inventory and to values of its
// variables. Its structure is final; what its expressions yield may depend on
// results of its tasks.
type Program struct {
	Name     string // of the playbook block
	Version  string // of the playbook, "" if it has none
	Language int
	File     string // path of the playbook as given
	// Digest is over the tokens of the playbook and of all it calls, without
	// comments and white space: a reworded comment does not change it.
	Digest    string
	Inventory string            // digest of the inventory
	Templates map[string]string // path to digest, of every template file read
	Inputs    []Input
	Changes   []SiteChange // those that site playbooks make, of called playbooks too
	Warnings  Diagnostics  // about its text and that of called playbooks, which each plan repeats

	Cluster Cluster
	// Read says in a few words what was read from the hosts because the inventory does
	// not state it, as far as it differs from the defaults.
	Read    string
	Hosts   []HostSpec // the whole inventory, in its written order
	Notices []Notice
	// Approval is what the inventory demands before a plan is carried out.
	Approval ApprovalRule
	Hooks    []*Hook  // of the inventory, in their written order; none in a called playbook
	Phases   []*Phase // tasks written outside any phase are in a phase without a name
	Outputs  []*Output
	Headline *Headline // nil if the playbook states none
}

// Headline is a playbook's own words for the summary of its plans. Each expression yields a string.
type Headline struct {
	Text        Expr // what a run does
	WayBack     Expr // how to undo it; may be nil
	NothingToDo Expr // why a run changes nothing; may be nil
}

// ApprovalRule is how many people have to approve a plan, and who may.
type ApprovalRule struct {
	Required int    // zero: none
	Signers  string // path of a file as ssh-keygen's ALLOWED SIGNERS has it
	Range    Range  // of the block in the inventory
}

// Input is the value of one variable, with where it came from.
type Input struct {
	Name      string
	Value     cty.Value // marked where sensitive
	Source    string    // "default", "--var", "ETCDPLAY_VAR_x", "values.hcl line 3", …
	Sensitive bool
	// Undeclared says that a value has a secret without being declared sensitive, such as the password in a
	// URL. It is then Sensitive, and so not recorded, but has no marks.
	Undeclared bool
	// IsTimeout says that the variable only sets timeouts of tasks, so that a resumed run may get another value.
	// It is not set in a called playbook.
	IsTimeout bool
}

// SiteChange is one thing in which a site playbook deviates from the one it extends.
type SiteChange struct {
	Kind string `json:"kind"`           // "preset", "added", "changed", "dropped"; of the inventory "hook", "skipped"
	Task string `json:"task,omitempty"` // address without keys; "" of a preset
	What string `json:"what"`           // one line: `exec "silence" before old`
	Why  string `json:"why,omitempty"`  // of a dropped task, the author's reason
	File string `json:"file"`           // where the site playbook says so
	Line int    `json:"line"`
}

// Cluster is what the inventory says of the cluster that a run works on.
type Cluster struct {
	Name      string
	Token     string
	API       int    // 2 or 3
	Scheme    string // http or https
	Layout    string // where the settings of a member are: "etcd-member", "debian" or "other"
	Unit      string // systemd unit of a member
	Dropin    string // file name of the drop-in that configures a member
	EnvFile   string // the file of variables that configures a member in Debian's layout
	DataDir   string
	User      string // owner of the data directory
	Group     string
	ID        string   // expected cluster ID, hex; "" if the inventory does not pin it
	Members   []string // host names, in their written order
	Endpoints []string // client URLs of the members, in that order
	// PeerURLs holds those of every host of the inventory, member or not, by the
	// host's name. A member of the running cluster is found on its host by them.
	// Nil means those of Program.Hosts.
	PeerURLs     map[string][]string
	RemoveRoots  []string // the only directories below which a task may remove
	TLS          TLS
	Auth         Auth
	Backups      []BackupPlace // in the order of the inventory
	Install      *Install      // nil unless etcd may be installed on its hosts
	Certificates *Certificates // nil if the inventory names no source of them
	// ClientCerts is what the inventory states, and never what was read from the hosts.
	ClientCerts ClientCertRule `json:",omitempty"`
	// ReadFrom names the host from which a value was read that the inventory does not
	// state, by the name of the inventory's argument, such as "data_dir".
	ReadFrom map[string]string
	// DataDirAssumed says that DataDir is a default, since neither the inventory nor a host has one.
	DataDirAssumed bool
	// Setups has the unit, user and folders of each host, member or not, by the host's name; nil if the
	// hosts are alike. See On.
	Setups map[string]Setup
}

// TLS names the files of the client's side; all empty means plain HTTP or the
// system's roots.
type TLS struct {
	CAFile, CertFile, KeyFile string
	// ServerName is what the members' certificates are for; "" means the name or
	// the address in the URL of each.
	ServerName string
	// OnHosts says that certificate and authority are on the members' hosts, and that the key stays there.
	// The files above are then "", and Host has their paths there; if it is zero, they are looked for.
	OnHosts bool
	Host    TLSFiles
}

// TLSFiles are the files of a client.
type TLSFiles struct {
	CAFile, CertFile, KeyFile string
}

// Files returns the files that are named, on this machine or on the hosts.
func (t TLS) Files() TLSFiles {
	if t.OnHosts {
		return t.Host
	}
	return TLSFiles{t.CAFile, t.CertFile, t.KeyFile}
}

// HasCertificate reports whether the client logs in with a certificate, if the members ask for one.
func (t TLS) HasCertificate() bool {
	return t.Files().CertFile != "" || t.OnHosts && t.Host == TLSFiles{}
}

// Replaces reports whether a run that needs t cannot do with the stated settings: there are none, or they lack the
// client certificate that t has.
func (t TLS) Replaces(stated TLS) bool {
	return stated == TLS{} || (t.HasCertificate() && !stated.HasCertificate())
}

// Auth is etcd's user; the password is in an environment variable or in a file,
// never in an inventory.
type Auth struct {
	Username, PasswordEnv, PasswordFile string
}

// HostSpec is one host of the inventory.
type HostSpec struct {
	Name       string
	Address    string
	Labels     map[string]string
	Member     MemberSpec
	Settings   map[string]string // of its member: flags without dashes, and their values
	Connection Connection
	Range      Range
	Unit       string // that the host's own block states; "" if it states none
}

// MemberSpec is how a host's member is configured.
type MemberSpec struct {
	Name             string     `json:"name,omitempty"`
	PeerURLs         []string   `json:"peer_urls,omitempty"`
	ClientURLs       []string   `json:"client_urls,omitempty"`
	ListenPeerURLs   []string   `json:"listen_peer_urls,omitempty"`
	ListenClientURLs []string   `json:"listen_client_urls,omitempty"`
	ServerTLS        *ServerTLS `json:"server_tls,omitempty"` // nil if its configuration names no certificates
}

// ServerTLS names the files of a member's own side of TLS, as the member sees
// them on its host; what is "" is not configured.
type ServerTLS struct {
	CertFile           string `json:"cert_file,omitempty"`
	KeyFile            string `json:"key_file,omitempty"`
	CAFile             string `json:"ca_file,omitempty"`
	ClientCertAuth     bool   `json:"client_cert_auth,omitempty"`
	PeerCertFile       string `json:"peer_cert_file,omitempty"`
	PeerKeyFile        string `json:"peer_key_file,omitempty"`
	PeerCAFile         string `json:"peer_ca_file,omitempty"`
	PeerClientCertAuth bool   `json:"peer_client_cert_auth,omitempty"`
}

// Connection is how a host is reached. Which fields count depends on Kind.
type Connection struct {
	Kind string // "ssh", "local", "sandbox", or "none" for a host that is never logged in to
	Dir  string // sandbox: its folder, absolute

	User, HostKeyPolicy, KnownHosts, ProxyJump string
	Port                                       int
	IdentityFiles                              []string
	Become                                     string // "none" or "sudo"
	BecomePasswordEnv                          string
	ConnectTimeout                             time.Duration
	Keepalive, Reconnect                       time.Duration // ssh; zero means its own default
	Transport                                  string        // ssh: "native" or "openssh", the system's own program
}

// Phase is a named group of tasks: a heading in the plan, and the scope of rescue and
// always. A failed phase that has either begins again from its first task.
type Phase struct {
	Name        string
	Description string
	When        Expr // nil means always
	Tasks       []*Task
	Rescue      []*Task
	Always      []*Task
	Range       Range
}

// Task is one task of a playbook.
type Task struct {
	Name        string // unique in its playbook
	Type        *Type
	Description string
	Locked      bool
	KeepGoing   bool // a failed round does not keep further ones from being started
	// StaysDone says that the task is not run again if its phase begins again. It was written for a phase
	// without rescue and always, and a site has added them.
	StaysDone bool
	// TimeoutIsDefault says that Timeout is the shipped default of a variable. Like the default of the type, it then
	// begins again whenever a Watcher sees progress. Any other Timeout limits the whole task.
	TimeoutIsDefault bool

	On       Expr // nil, or yields one host
	OnEach   Expr // nil, or yields a list of hosts
	Parallel Expr // nil means 1
	ForEach  Expr // nil, or yields what the rounds are
	When     Expr // nil means true
	Become   Expr // nil means as the connection says
	Timeout  Expr // nil means the type's default
	Args     Args
	Pre      []Condition
	Post     []Condition
	Retry    *Retry

	Call *Call // for the type playbook; else nil

	// Chosen is the same task of a called playbook, bound with the values that a resumed caller has kept; nil if they
	// are the present ones.
	Chosen *Task

	Templates []OwnTemplate
	// Withheld names the results from which the playbook makes secrets. They are neither shown nor recorded.
	Withheld []string

	Range Range // of the block's header
}

// OwnTemplate is a template that a site has written for an argument of a task.
type OwnTemplate struct {
	Arg  string
	Path string
	// PassedOverBy is the file of the shipped playbook that reads the shipped template of that name instead;
	// "" if the argument comes from the site's.
	PassedOverBy string
}

// Looping reports whether the task's results are a map by key.
func (t *Task) Looping() bool { return t.OnEach != nil || t.ForEach != nil }

// Retry is a task's retry block.
type Retry struct {
	Attempts    Expr // number
	Interval    Expr // duration
	Backoff     Expr // nil means 1
	MaxInterval Expr // nil means no bound
	Until       Expr // nil; else bool over self
}

// Condition is a precondition or a postcondition.
type Condition struct {
	Condition Expr
	Message   Expr
	// Staged is set if it is not the author's, but stages a failure. A task that is left out keeps it.
	Staged bool
}

// Output is one output of the playbook.
type Output struct {
	Name        string
	Description string
	Value       Expr
	Sensitive   bool
	Range       Range
}

// Call is the playbook that a task of type playbook calls. The structure of
// what it yields is the same for every with; only values differ.
type Call struct {
	Source string // as written
	// Outputs is what the called playbook yields, with the types as far as they
	// are known without its values.
	Outputs map[string]cty.Type
	// Choices has, for each variable that may choose a host, rounds or an argument in the called playbook, the
	// expressions that may give its value. The other variables only decide conditions. With nil, each one may choose.
	Choices map[string][]Expr
	// Branches has the variables on which a when of the called playbook depends.
	Branches []string
	// Bind makes the called program with these values of its variables, some of
	// which may be unknown in a plan.
	Bind func(with cty.Value, s *Scope) (*Program, Diagnostics)
}

// Args is the arguments of one task, not yet evaluated.
type Args interface {
	// Bind evaluates all arguments and returns an object of the type's argument
	// type: every argument present, null where not written, unknown where the
	// scope does not know it yet. It has checked types, kinds (durations, modes,
	// paths), requiredness, and that nothing sensitive is where it may not be.
	Bind(s *Scope) (cty.Value, Diagnostics)

	// Expr is the expression of one argument, nil if it is not written.
	Expr(name string) Expr
}

// Expr is one expression of a playbook, with the names it can see.
type Expr interface {
	// Eval yields the value, of the type that its place requires.
	Eval(s *Scope) (cty.Value, Diagnostics)

	// Tasks names the tasks whose results the value depends on, also through
	// locals, in the order of their first mention.
	Tasks() []string

	// UsesAny reports whether the value depends on one of these results of a task, also through locals.
	UsesAny(task string, results []string) bool

	// Values lists what the expression refers to and what that was, for a
	// failed condition. Sensitive values are left out.
	Values(s *Scope) []NamedValue

	Range() Range
}

// Scope is what is only known as a run proceeds. An Expr has the rest (variables,
// hosts, the cluster) itself.
type Scope struct {
	Run    cty.Value            // object({id, started_at, user, rehearsal})
	Tasks  map[string]cty.Value // results by task name, status included; a looping task's by key
	Each   cty.Value            // object({key, value}); cty.NilVal outside a loop
	Target cty.Value            // a host object; cty.NilVal where there is none
	Self   cty.Value            // this task's results; cty.NilVal but in postconditions and until
	Error  cty.Value            // object({task, message}); cty.NilVal but in rescue
	Plan   cty.Value            // object({versions, hosts}); cty.NilVal but in a headline
	// Chosen has, for a resumed run, the values with which tasks have begun, and that have changed since. Named has
	// those of them that name a host or a member. The engine lays them over the scope, so an Expr ignores them.
	Chosen, Named Overlay
	// Kept is where an Expr keeps values that depend on Tasks alone, for the rounds of one loop:
	// Tasks does not change meanwhile. Nil keeps none.
	Kept *sync.Map
}

// With returns a copy of s that f has changed; the map of tasks is shared.
func (s *Scope) With(f func(*Scope)) *Scope {
	c := *s
	f(&c)
	return &c
}

// Place is the part of a phase that a task is written in.
type Place string

const (
	InPhase  Place = "phase"
	InRescue Place = "rescue"
	InAlways Place = "always"
)

// Overlay has other values for some of those in a Scope.
type Overlay struct {
	Tasks map[string]cty.Value
	Each  cty.Value // cty.NilVal if it is the same
}
