package syntax

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// ForeignAdvice returns what to write instead of an argument or block of another
// tool, such as Ansible or Terraform; "" for any other word.
func ForeignAdvice(word string) string {
	switch word {
	case "cmd", "command", "args":
		return "There is no " + word + ". Write argv = [\"PROGRAM\", \"ARGUMENT\"], or shell = \"...\"."
	case "register":
		return "There is no register: the results of every task are available as task.<name>.<result>."
	case "depends_on", "needs", "requires":
		return "There is no " + word + ": tasks run in the order in which they are written."
	case "count":
		return "There is no count. Write for_each = [...] to run once for each value, on_each = [...] to run once on each host, or when = false to skip the task."
	case "notify", "listen", "handlers", "handler":
		return "There is no " + word + ": write a task of type systemd_unit with state = \"reloaded\" or \"restarted\", and when = task.<name>.changed. systemd_dropin reloads systemd itself."
	case "tags":
		return "There are no tags: a playbook always runs as a whole. For an optional task, write when = var.<name>."
	case "delegate_to", "local_action", "run_once":
		return "There is no " + word + ": on sets the host of a task, and on = localhost is the machine that runs etcdplay."
	case "hosts", "host", "on_hosts":
		return "There is no " + word + ": write on for one host, or on_each for several."
	case "ignore_errors":
		return "Only tasks of type exec and http take ignore_errors. Any other failed task ends the run, after the rescue and always tasks of its phase."
	case "continue_on_error", "allow_failure", "ignore_failure", "ignore_unreachable", "on_failure":
		return "There is no " + word + ". In a task of type exec or http, write ignore_errors = true."
	case "check_mode":
		return "There is no check_mode. A plan runs the exec and http tasks that set read_only = true, unless they also set volatile = true."
	case "failed_when":
		return "There is no failed_when. Write a postcondition block, or success_codes for exec."
	case "changed_when":
		return "There is no changed_when. The result changed of exec is true if the command has run: write creates or unless to run it only when needed, or read_only = true if it changes nothing."
	case "until", "retries", "delay":
		return "Write a retry block: retry { attempts = 30  interval = \"5s\"  until = self.ok }."
	case "dynamic":
		return "There are no dynamic blocks: for_each repeats a whole task."
	case "loop", "with_items", "items", "foreach":
		return "There is no " + word + ". Write for_each = [...]; each.value is the current value."
	case "if", "only_if", "condition_when":
		return "There is no " + word + ". Write when = <condition>."
	case "sudo", "become_user", "become_method":
		return "There is no " + word + ". Write become = true or false; the method is set in the inventory."
	case "provisioner", "resource", "module", "data", "terraform", "provider":
		return "There is no " + word + " block. Write task \"TYPE\" \"NAME\" { … }."
	case "import", "include", "import_playbook", "include_tasks":
		return "There is no " + word + ": call another playbook with task \"playbook\" \"NAME\" { source = \"FILE.hcl\" }."
	case "local":
		return "The block is called locals."
	case "var", "variables", "vars":
		return "Each variable is a block of its own: variable \"NAME\" { type = string }."
	case "step", "action", "play":
		return "It is called task: task \"TYPE\" \"NAME\" { … }."
	case "stage", "group_tasks", "block":
		return "It is called phase: phase \"NAME\" { … }."
	}
	return ""
}

// unsupportedDetail is the detail of the finding about an argument or block (what)
// that the outer block does not have.
func unsupportedDetail(outer, what, name string, allowed []string) string {
	if advice := cmp.Or(misplacedAdvice(outer, what, name), ForeignAdvice(name)); advice != "" {
		return advice
	}
	if name == "task" && (outer == "rescue" || outer == "always" || outer == "phase") {
		return "Write task \"TYPE\" \"NAME\" { … }."
	}
	if name == "phase" {
		return "A phase cannot be inside another block. Write it after this one, or call a playbook with task \"playbook\" \"NAME\" { source = \"FILE.hcl\" }."
	}
	if len(allowed) == 0 {
		return fmt.Sprintf("%s takes no %ss, so there is no %q.", outer, what, name)
	}
	meant := diag.DidYouMean(name, allowed)
	if what == "block" && meant == "" {
		meant = fmt.Sprintf(" Its blocks are %s.", strings.Join(allowed, ", "))
		if len(allowed) == 1 {
			meant = fmt.Sprintf(" Its only block is %s.", allowed[0])
		}
	}
	return fmt.Sprintf("%s has no %s %q.%s", outer, what, name, meant)
}

// misplacedAdvice says where a word of this language belongs if it is in the wrong
// block; "" for any other word.
func misplacedAdvice(outer, what, name string) string {
	switch {
	case what == "block" && (name == "rescue" || name == "always"):
		return name + " belongs in a phase, after its tasks."
	case what == "block" && outer != "A task" && (name == "precondition" || name == "postcondition" || name == "retry"):
		return name + " belongs in a task."
	case what == "block" && name == "validation":
		return "validation belongs in a variable block. To check something before a task runs, write a precondition block in the task."
	case what == "block" && outer == "A playbook" && (name == "host" || name == "group" || name == "cluster" || name == "connection"):
		return name + " belongs in an inventory, which is a separate file."
	case outer == "playbook" && name == "extends":
		return "extends is a block: extends \"BASE.hcl\" { version = \"~> 1.0\" }."
	case outer == "variable" && (name == "required" || name == "optional"):
		return "There is no " + name + ": a variable with a default is optional, and any other is required."
	case outer == "phase" && slices.Contains(taskOnlyArguments(), name):
		return name + " belongs in each task; a phase has only description, when, and the hosts of its tasks."
	}
	return ""
}

// taskOnlyArguments are the arguments that every task has and a phase has not.
func taskOnlyArguments() []string {
	return []string{"parallel", "become", "for_each", "keep_going", "timeout", "locked", "before", "after"}
}
