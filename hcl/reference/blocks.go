package reference

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// Block is one kind of block of a playbook or an inventory.
type Block struct {
	Name      string     `json:"name"` // as it is written, with its labels
	In        string     `json:"in"`   // the kind of file: "playbook" or "inventory"
	Doc       string     `json:"doc"`
	Arguments []Argument `json:"arguments,omitempty"`
	Blocks    []string   `json:"blocks,omitempty"` // that it can contain
	Example   string     `json:"example,omitempty"`
}

// Argument is one argument of a block or of a task type.
type Argument struct {
	Name       string   `json:"name"`
	Type       string   `json:"type"` // in the syntax of a playbook
	Required   bool     `json:"required,omitempty"`
	Kind       string   `json:"kind,omitempty"`
	Enum       []string `json:"enum,omitempty"`
	Default    string   `json:"default,omitempty"`
	NoSecret   bool     `json:"no_secret,omitempty"`
	Deprecated string   `json:"deprecated,omitempty"`
	Doc        string   `json:"doc"`
}

// TaskArguments lists the arguments that a task of any type takes.
func TaskArguments() []Argument {
	return []Argument{
		{Name: "description", Type: "string", Doc: "What the task is for. Must be literal text."},
		{Name: "on", Type: "host", Doc: "The host that the task runs on."},
		{Name: "on_each", Type: "list(host)", Doc: "The hosts that the task runs on, one after the other in this order. The results are a map with the host names as keys."},
		{Name: "on_all", Type: "list(host)", Doc: "Like on_each, but on all hosts at the same time, up to 100."},
		{Name: "parallel", Type: "number", Default: "1", Doc: "With on_each, on how many hosts the task runs at the same time. After a failure it is not started on further hosts."},
		{Name: "become", Type: "bool", Default: "as set in the connection", Doc: "Whether the task runs as root."},
		{Name: "for_each", Type: "list(string), list(object) or map", Doc: "Runs the task once for each element, in order. The elements are strings, objects with an attribute name, or the values of a map. The results are a map with the string, the name or the key of the map as keys."},
		{Name: "keep_going", Type: "bool", Default: "false", Doc: "With for_each or on_each, whether the task also runs for the other elements after one has failed. The run then stops at the end of the task. Must be a literal value."},
		{Name: "when", Type: "bool", Default: "true", Doc: "Whether the task runs. If false, the task is skipped and its results are null."},
		{Name: "timeout", Type: "string", Kind: string(engine.Duration), Default: "the timeout of the task type", Doc: "How long the task may take, including all retries."},
		{Name: "locked", Type: "bool", Default: "false", Doc: "If true, a site playbook can neither override nor drop the task. Must be a literal value."},
		{Name: "before", Type: "task", Doc: "In a site playbook: the task of the base playbook before which this task is inserted."},
		{Name: "after", Type: "task", Doc: "In a site playbook: the task of the base playbook after which this task is inserted."},
	}
}

// Blocks lists all blocks of the language, those of a playbook first.
func Blocks() []Block {
	list := append(playbookBlocks(), siteBlocks()...)
	for i := range list {
		list[i].In = "playbook"
	}
	return append(list, inventoryBlocks()...)
}

func playbookBlocks() []Block {
	text := func(name, doc string) Argument { return Argument{Name: name, Type: "string", Doc: doc} }
	return []Block{
		{Name: `playbook "NAME"`, Doc: "Marks the file as a playbook and names the version of the language. All values in it must be literal.", Arguments: []Argument{
			{Name: "language", Type: "number", Required: true, Doc: "The version of the language: 1."},
			text("required_version", "The versions of etcdplay that can run the playbook, for example \">= 1.2\"."),
			text("version", "The version of the playbook itself."),
			text("description", "What the playbook is for."),
		}, Blocks: []string{"extends"}, Example: "playbook \"scale\" {\n  language = 1\n  version  = \"1.0.0\"\n}"},
		{Name: `variable "NAME"`, Doc: "An input of the playbook. Its value comes from --var, --vars-file or the environment variable ETCDPLAY_VAR_NAME. If a task calls the playbook, the value comes from the argument with of that task.", Arguments: []Argument{
			{Name: "type", Type: "TYPE", Default: "the type of the default, if that is a literal string, number or bool", Doc: "string, number, bool, host, list(...), set(...), map(...), tuple([...]) or object({ ... })."},
			{Name: "default", Type: "of the type", Doc: "The value if none is given. Without a default, a value is required."},
			text("description", "What the variable is for."),
			{Name: "sensitive", Type: "bool", Default: "false", Doc: "If true, the value is never shown or stored."},
			{Name: "nullable", Type: "bool", Default: "true if the default is null", Doc: "Whether the value may be null."},
			{Name: "needs_elements", Type: "bool", Default: "false", Doc: "If true, a person cannot give an empty list or map, which usually comes from an unset shell variable. A calling playbook can."},
			text("source", "Says that the value names a source of data: snapshot for a backup, a moment or a file, moment for a moment alone, or keys for any source of keys. A relative path or an age is then fixed when the command starts, and a rehearsal fetches that backup. A snapshot stays as it is if the variable snapshot_on names its host."),
			text("deprecated", "Marks the variable as deprecated; says what to use instead."),
		}, Blocks: []string{"validation"}, Example: "variable \"failed\" {\n  type        = host\n  description = \"The host whose member failed.\"\n}"},
		{Name: "validation", Doc: "In a variable block: a condition that the value must meet. It is checked before the run starts.", Arguments: conditionArguments(), Example: "validation {\n  condition     = length(var.ticket) > 0\n  error_message = \"A change needs a ticket.\"\n}"},
		{Name: "locals", Doc: "Named values, used as local.NAME. A local can use the results of tasks that come before the place where the local is used.", Example: "locals {\n  endpoints = cluster.endpoints\n}"},
		{Name: `phase "NAME"`, Doc: "A named group of tasks, with rescue and always tasks of its own. The plan shows the tasks by phase. If a phase that has a rescue fails, resume starts it again from its first task.", Arguments: []Argument{
			text("description", "What the phase is for."),
			{Name: "when", Type: "bool", Default: "true", Doc: "Whether the phase runs. If false, its rescue and always tasks are skipped too."},
			{Name: "on", Type: "host", Default: "none", Doc: "The default host for the tasks in this block that require a host. Types that can also run on this machine, such as exec, do not take it."},
			{Name: "on_each", Type: "list(host)", Default: "none", Doc: "Like on, for several hosts. A task finishes on all hosts before the next task starts."},
			{Name: "on_all", Type: "list(host)", Default: "none", Doc: "Like on_each, but on all hosts at the same time."},
			{Name: "before", Type: "phase", Default: "none", Doc: "In a site playbook: the phase of the base that this new phase precedes, as phase.NAME. A block with the name of a phase of the base has neither before nor after, and adds its rescue and always tasks to that phase."},
			{Name: "after", Type: "phase", Default: "none", Doc: "In a site playbook: the phase of the base that this new phase follows."},
		}, Blocks: []string{"task", "rescue", "always"}, Example: "phase \"join\" {\n  task \"etcd_members\" \"before\" {}\n}"},
		{Name: "rescue", Doc: "In a phase: tasks that run, in order, if a task of the phase fails. The run still counts as failed, and ends after them.", Blocks: []string{"task"}},
		{Name: "always", Doc: "In a phase: tasks that run at the end of the phase, whether it failed or not.", Blocks: []string{"task"}},
		{
			Name: `task "TYPE" "NAME"`, Doc: "One step of a playbook. Later tasks can use its results as task.NAME.RESULT. It takes these arguments and those of its type: see etcdplay explain TYPE.",
			Arguments: TaskArguments(), Blocks: []string{"precondition", "postcondition", "retry"}, Example: "task \"systemd_unit\" \"stop\" {\n  on    = var.failed\n  unit  = cluster.unit\n  state = \"stopped\"\n}",
		},
		{Name: "precondition", Doc: "In a task: a condition that must be true before the task runs.", Arguments: conditionArguments()},
		{Name: "postcondition", Doc: "In a task: a condition that must be true after the task; self contains its results. If it is false, the task fails, but its changes remain.", Arguments: conditionArguments()},
		{Name: "retry", Doc: "In a task: repeats the task after an error, or until a condition is true. A block with nothing but until makes 8 attempts in about 7 s; any other needs attempts and interval. Some task types cannot be retried.", Arguments: []Argument{
			{Name: "attempts", Type: "number", Doc: "The maximum number of attempts."},
			{Name: "interval", Type: "string", Kind: string(engine.Duration), Doc: "How long to wait between two attempts."},
			{Name: "backoff", Type: "number", Default: "1", Doc: "The factor by which the wait grows after each attempt."},
			{Name: "max_interval", Type: "string", Kind: string(engine.Duration), Default: "no limit", Doc: "The longest wait between two attempts."},
			{Name: "until", Type: "bool", Default: "true", Doc: "The condition that ends the attempts; self contains the results of the last one."},
		}, Example: "retry {\n  attempts = 30\n  interval = \"5s\"\n  until    = self.ok\n}"},
		{Name: `output "NAME"`, Doc: "A value that is shown at the end of the run. If a task calls the playbook, the value is a result of that task.", Arguments: []Argument{
			{Name: "value", Type: "any value", Required: true, Doc: "The value."},
			text("description", "What the value is."),
			{Name: "sensitive", Type: "bool", Default: "false", Doc: "Must be true if the value is sensitive. The value is then not shown."},
		}, Example: "output \"member_id\" {\n  value = task.add.id\n}"},
		{Name: "headline", Doc: "The summary that the playbook shows in a plan. " +
			"Its arguments can use variables, the results of tasks as the plan knows them, plan.versions (of etcd on the members now) and plan.hosts (on which a task changes something). " +
			"A site playbook without a headline uses the headline of its base.", Arguments: []Argument{
			{Name: "text", Type: "string", Required: true, Doc: "What a run does. The plan adds the number of restarts, and whether the cluster serves meanwhile."},
			text("way_back", "How to undo a run that has succeeded."),
			text("nothing_to_do", "Why nothing is changed. A plan without changes shows this instead of the other arguments."),
		}, Example: "headline {\n  text     = \"restart ${var.member.name}\"\n  way_back = \"none is needed\"\n}"},
		{Name: `include "NAME"`, Doc: "Takes the blocks of the file fragments/NAME.hcl beside the playbook, or else of the shipped fragment of that name, as if they were written here: at the top level, in a phase, or in its rescue or always. A fragment has no parameters, and its tasks keep their names.", Example: "include \"health-timeout\" {}"},
	}
}

// siteBlocks lists the blocks that only a site playbook can contain.
func siteBlocks() []Block {
	return []Block{
		{Name: `extends "PLAYBOOK"`, Doc: "In a playbook block: makes the file a site playbook, which contains only its differences from another playbook, the base. PLAYBOOK is the path of the base, relative to the file, or the name of a playbook that comes with etcdplay. The base can be a site playbook itself.", Arguments: []Argument{
			{Name: "version", Type: "string", Required: true, Doc: "The versions of the base that the site playbook works with. Must be literal text."},
		}, Example: "extends \"replace-member\" {\n  version = \"~> 1.0\"\n}"},
		{Name: "presets", Doc: "In a site playbook: new defaults for variables of the base. --vars-file, environment variables and --var take precedence over them.", Example: "presets {\n  health_timeout = \"10m\"\n}"},
		{Name: `override "TASK"`, Doc: "In a site playbook: changes a task of the base. Each argument given here replaces that of the task, and so does a retry block. Preconditions and postconditions are added to those of the task. The type and the position of the task cannot change. A locked task cannot be overridden.", Blocks: []string{"precondition", "postcondition", "retry"}, Example: "override \"start\" {\n  timeout = \"15m\"\n}"},
		{Name: `drop "TASK"`, Doc: "In a site playbook: removes a task of the base. This is an error if its results are used or if the task is locked.", Arguments: []Argument{
			{Name: "reason", Type: "string", Required: true, Doc: "Why the task is removed. Must be literal text. The plan shows it, and the run journal records it."},
		}, Example: "# The base has a task named \"why\", which reads etcd's log after a failure.\ndrop \"why\" {\n  reason = \"The logs are in the log store.\"\n}"},
	}
}

func conditionArguments() []Argument {
	return []Argument{
		{Name: "condition", Type: "bool", Required: true, Doc: "The condition that must be true."},
		{Name: "error_message", Type: "string", Required: true, Doc: "The message if the condition is false. It must not be sensitive."},
	}
}

func inventoryBlocks() []Block {
	var out []Block
	for _, b := range inventory.Blocks() {
		block := Block{Name: b.Name, In: "inventory", Doc: b.Doc, Blocks: b.Blocks, Example: b.Example}
		for _, a := range b.Arguments {
			block.Arguments = append(block.Arguments, Argument{
				Name: a.Name, Type: eval.TypeText(a.Type), Required: a.Required, Kind: string(a.Kind), Enum: a.Enum, Default: a.Default, Doc: a.Doc,
			})
		}
		out = append(out, block)
	}
	return out
}

// typeArguments lists the arguments of a task type.
func typeArguments(t *engine.Type) []Argument {
	var out []Argument
	for _, a := range t.Args {
		out = append(out, Argument{
			Name: a.Name, Type: eval.TypeText(a.Type), Required: a.Required, Kind: string(a.Kind), Enum: a.Enum,
			Default: a.Default, NoSecret: a.NoSecret, Deprecated: a.Deprecated, Doc: a.Doc,
		})
	}
	return out
}
