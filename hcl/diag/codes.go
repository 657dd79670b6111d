package diag

import "slices"

// Code is the stable number of one kind of finding. Texts can change, codes cannot: a
// number keeps its meaning and is never used for anything else.
type Code string

// Files: encoding, size and syntax.
const (
	FileUnreadable Code = "EP1001"
	FileTooBig     Code = "EP1002"
	FileEncoding   Code = "EP1003"
	FileNesting    Code = "EP1004"
	FileJSON       Code = "EP1005"
	Syntax         Code = "EP1010"
	NotAnOperator  Code = "EP1011"
	SplitSequence  Code = "EP1012"
	FormatMeaning  Code = "EP1020"
)

// Structure: blocks, arguments and names.
const (
	NotAPlaybook        Code = "EP1101"
	EmptyPlaybook       Code = "EP1102"
	UnsupportedLanguage Code = "EP1103"
	ToolVersion         Code = "EP1104"
	NotLiteral          Code = "EP1105"
	UnsupportedBlock    Code = "EP1106"
	UnsupportedArgument Code = "EP1107"
	MissingArgument     Code = "EP1108"
	BlockLabels         Code = "EP1109"
	DuplicateBlock      Code = "EP1110"
	DuplicateName       Code = "EP1111"
	DuplicateTask       Code = "EP1112"
	BadName             Code = "EP1113"
	UnknownTaskType     Code = "EP1114"
	SitePlaybook        Code = "EP1115"
	EmptyPhase          Code = "EP1116"
	BadVersion          Code = "EP1117"
	DeprecatedArgument  Code = "EP1118"
)

// References: names that do not exist, or cannot be used in this place.
const (
	UnknownName        Code = "EP1201"
	UndeclaredVariable Code = "EP1202"
	LaterTask          Code = "EP1203"
	UnknownTask        Code = "EP1204"
	UnknownOutput      Code = "EP1205"
	LoopingTask        Code = "EP1206"
	OwnResults         Code = "EP1207"
	NameNotHere        Code = "EP1208"
	LocalCycle         Code = "EP1209"
	UnknownLocal       Code = "EP1210"
	UnknownAttribute   Code = "EP1211"
	UnknownFunction    Code = "EP1212"
	UnknownHost        Code = "EP1213"
	UnknownGroup       Code = "EP1214"
	NoReference        Code = "EP1215"
	NotLooping         Code = "EP1216"
)

// Values: wrong types, and values that are not allowed.
const (
	UnsuitableValue  Code = "EP1301"
	NullValue        Code = "EP1302"
	NotABool         Code = "EP1303"
	NotAHost         Code = "EP1304"
	UnlikeComparison Code = "EP1305"
	FunctionArgument Code = "EP1306"
	Evaluation       Code = "EP1307"
	BadType          Code = "EP1308"
	NoAnyType        Code = "EP1309"
	UnlikeBranches   Code = "EP1314"
	BadLoop          Code = "EP1311"
	EmptyLoop        Code = "EP1315"
)

// Tasks: arguments and blocks that do not fit the task.
const (
	NotRetryable    Code = "EP1401"
	NeedsHost       Code = "EP1402"
	TakesNoHost     Code = "EP1403"
	TwoTargets      Code = "EP1404"
	UnquotedInShell Code = "EP1405"
	NoConnection    Code = "EP1406"
	WrittenTwice    Code = "EP1407"
	RunsLocally     Code = "EP1408"
)

// Secrets.
const (
	SecretOnCommandLine Code = "EP1501"
	SecretShown         Code = "EP1502"
	SecretUncovered     Code = "EP1503"
)

// Variables, and the values given to them.
const (
	VariableValue     Code = "EP1601"
	MissingValue      Code = "EP1602"
	ValidationFailed  Code = "EP1603"
	UndeclaredValue   Code = "EP1604"
	BadAssignment     Code = "EP1605"
	ValuesFile        Code = "EP1606"
	WhichCluster      Code = "EP1607"
	DeprecatedInput   Code = "EP1608"
	UnusedDeclaration Code = "EP1609"
)

// Called playbooks, and fragments.
const (
	CallCycle      Code = "EP1701"
	CallDepth      Code = "EP1702"
	CallUnknown    Code = "EP1703"
	CallMissing    Code = "EP1704"
	CallUnreadable Code = "EP1705"
	BadFragment    Code = "EP1706"
	// EP1707 must not be used again.
)

// Site playbooks.
const (
	BaseUnreadable Code = "EP1801"
	BaseVersion    Code = "EP1802"
	BaseCycle      Code = "EP1803"
	BaseDepth      Code = "EP1804"
	NoBaseTask     Code = "EP1805"
	TaskLocked     Code = "EP1806"
	MisplacedTask  Code = "EP1807"
	DroppedUsed    Code = "EP1808"
	NoChange       Code = "EP1809"
	SitePhase      Code = "EP1810"
	InternalLocal  Code = "EP1811"
)

// Inventories.
const (
	NotAnInventory    Code = "EP5001"
	NoCluster         Code = "EP5002"
	UnknownConnection Code = "EP5003"
	BadAddress        Code = "EP5004"
	SameAddress       Code = "EP5005"
	SameMember        Code = "EP5006"
	BadMemberURL      Code = "EP5007"
	MixedSchemes      Code = "EP5008"
	SuspectURL        Code = "EP5009"
	BadDataDir        Code = "EP5010"
	ClusterSize       Code = "EP5011"
	BadTLS            Code = "EP5012"
	BadAuth           Code = "EP5013"
	TwoClusters       Code = "EP5014"
	BadBackup         Code = "EP5015"
	BadNotice         Code = "EP5016"
)

// Container Linux Configs: first errors of the transpilers, then mistakes that they do
// not find.
const (
	ConfigSyntax     Code = "EP6001"
	ConfigValue      Code = "EP6002"
	ConfigKey        Code = "EP6003"
	ConfigVersion    Code = "EP6004"
	ConfigTemplating Code = "EP6005"
	ConfigEmpty      Code = "EP6006"

	ConfigCluster   Code = "EP6101"
	ConfigExpanded  Code = "EP6102"
	ConfigShadowed  Code = "EP6103"
	ConfigURL       Code = "EP6104"
	ConfigFlag      Code = "EP6105"
	ConfigContainer Code = "EP6106"
	ConfigDuplicate Code = "EP6107"
	ConfigWord      Code = "EP6108"
)

// Entry explains a code to authors and operators. Both texts are phrases that start with a
// lower-case letter and have no full stop.
type Entry struct {
	Code    Code
	Meaning string // what is wrong
	Remedy  string // what to do; "" if the meaning says it, or it depends on the finding
}

// Codes lists every code that etcdplay reports, in order.
func Codes() []Entry {
	return slices.Concat(fileCodes(), playbookCodes(), runCodes(), inventoryCodes(), configCodes())
}

func fileCodes() []Entry {
	return []Entry{
		{FileUnreadable, "a file cannot be read", "check its path and permissions"},
		{FileTooBig, "a file is larger than the limit", "move long strings to template files"},
		{FileEncoding, "a file is not UTF-8 text", "save it as UTF-8"},
		{FileNesting, "an expression is too long, or brackets, blocks or templates are nested too deeply", "move parts of it to locals"},
		{FileJSON, "a file is written in the JSON form of HCL", "write it in the native syntax of HCL"},
		{Syntax, "a syntax error: the text is not valid HCL", ""},
		{NotAnOperator, "a word is used as an operator, such as and", "write the operator of HCL, such as &&"},
		{SplitSequence, "a template expression ${ } or %{ } spans several lines", "write it on one line, or move parts of it to locals"},
		{FormatMeaning, "formatting would change the meaning of a file, so fmt left it unchanged", "write expressions in a heredoc on one line"},
	}
}

func playbookCodes() []Entry {
	return []Entry{
		{NotAPlaybook, "a file is not a playbook: it has no playbook block", "start it with playbook \"NAME\" { language = 1 }"},
		{EmptyPlaybook, "a playbook has no tasks", ""},
		{UnsupportedLanguage, "a file is written in a version of the language that this etcdplay does not read", "write language = 1, or install a newer etcdplay"},
		{ToolVersion, "a playbook requires another version of etcdplay", "install a version that required_version allows"},
		{NotLiteral, "a value must be written as a literal, without references", "write the value itself"},
		{UnsupportedBlock, "a block does not exist, or not in this place", ""},
		{UnsupportedArgument, "an argument does not exist, or not in this place", "check its spelling; etcdplay explain lists the arguments of a block or task type"},
		{MissingArgument, "a required argument is missing", ""},
		{BlockLabels, "a block has too few or too many labels", ""},
		{DuplicateBlock, "a block that can be written only once is written twice", "merge the two"},
		{DuplicateName, "a name or key is used twice", "rename or remove one of the two"},
		{DuplicateTask, "two tasks of a playbook have the same name", "rename one of them"},
		{BadName, "a name has characters that are not allowed", "for most names, write lower-case letters, digits and underscores"},
		{UnknownTaskType, "a task type does not exist", "check its spelling; etcdplay explain types lists them"},
		{SitePlaybook, "something that only site playbooks have is in another playbook, or in the wrong block", "write an extends block in the playbook block"},
		{EmptyPhase, "a phase has no tasks", "write its tasks, or remove it"},
		{BadVersion, "a version or version constraint is not valid", "write for example \"1.0.0\" or \"~> 1.0\""},
		{DeprecatedArgument, "an argument is deprecated", "write what the finding names instead"},

		{UnknownName, "a name does not exist", "put strings in quotes; references start with var, local, task and other fixed names"},
		{UndeclaredVariable, "a variable is not declared", "declare it in a variable block"},
		{LaterTask, "a task uses the results of a later task", "change the order of the two"},
		{UnknownTask, "a task of that name does not exist", ""},
		{UnknownOutput, "a task does not have a result of that name", "list the results of its type with etcdplay explain TYPE"},
		{LoopingTask, "the results of a task with for_each or on_each are used without a key", "write task.NAME[KEY].RESULT"},
		{OwnResults, "a task uses its own results before it has run", "write self in its postcondition and retry blocks"},
		{NameNotHere, "a name or the results of a task are not available in this place", ""},
		{LocalCycle, "a local depends on itself", "remove one of the references"},
		{UnknownLocal, "a local does not exist", "declare it in locals"},
		{UnknownAttribute, "a value does not have an attribute of that name", ""},
		{UnknownFunction, "a function does not exist", "check its spelling; etcdplay explain functions lists them"},
		{UnknownHost, "the inventory does not have a host of that name", "add it to the inventory, or check its spelling"},
		{UnknownGroup, "the inventory does not have a group of that name", "add it to the inventory, or check its spelling"},
		{NoReference, "a value that must be constant refers to a name", "write the value itself"},
		{NotLooping, "the results of a task that runs once are used with a key", "write task.NAME.RESULT"},

		{UnsuitableValue, "a value has the wrong type or form", ""},
		{NullValue, "a value must not be null", "give it a value, for example with coalesce()"},
		{NotABool, "a condition is not true or false", ""},
		{NotAHost, "the value of on or on_each is not a host or a list of hosts", "write host[\"NAME\"], or a list of hosts"},
		{UnlikeComparison, "values of different types are compared, which are never equal", "convert one of them"},
		{FunctionArgument, "an argument of a function is wrong", "see what the function takes with etcdplay explain FUNCTION"},
		{Evaluation, "an expression cannot be evaluated", ""},
		{BadType, "a type is not valid", "write for example string, list(string) or host"},
		{NoAnyType, "a variable has the type any", "write the full type"},
		{BadLoop, "for_each or on_each has a value that it cannot loop over, or a key twice", "write a list of strings, a list of objects with a name, or a map"},
		{UnlikeBranches, "the two results of a conditional have different types", "convert one of them"},
		{EmptyLoop, "the list of for_each or on_each is empty, so the task never runs", "add values, or remove the task"},

		{NotRetryable, "a task has a retry block, but cannot be retried", "remove the retry block"},
		{NeedsHost, "a task needs a host to run on", "write on or on_each"},
		{TakesNoHost, "a task has on or on_each, but does not run on a host", "remove the argument"},
		{TwoTargets, "a task has two of on, on_each and for_each that exclude each other", "remove one of them"},
		{UnquotedInShell, "a shell script contains a value without quoting", "write ${shellquote(...)}"},
		{NoConnection, "parallel is written without on_each, or become without a host", "remove the argument, or write on_each or on"},
		{WrittenTwice, "two tasks of a phase write the same file on the same host", "write the file once"},
		{RunsLocally, "a task runs on this machine, although its phase names hosts", "name the hosts in the task, or write on = localhost"},

		{SecretOnCommandLine, "a sensitive value is on a command line, where every user of the host can see it", "pass it in env or stdin"},
		{SecretShown, "a sensitive value would be shown", "use another value there"},
		{SecretUncovered, "nonsensitive() makes a sensitive value visible", "check that it may be shown"},

		{VariableValue, "a value is wrong for its variable", "see the types of the variables with etcdplay vars PLAYBOOK"},
		{MissingValue, "a required variable has no value", "pass --var NAME=VALUE"},
		{ValidationFailed, "the value of a variable does not pass its validation", "give it another value"},
		{UndeclaredValue, "a value is given to a variable that the playbook does not declare", "check its spelling; etcdplay vars lists the variables"},
		{BadAssignment, "a --var is wrong, or given twice", "pass --var NAME=VALUE"},
		{ValuesFile, "a file for --vars-file contains blocks", "write only NAME = VALUE in it"},
		{WhichCluster, "there is no inventory, or the cluster to use in it is not known", "pass --inventory FILE, and --cluster NAME if it has several clusters"},
		{DeprecatedInput, "a value is given to a deprecated variable", "use what the finding names instead"},
		{UnusedDeclaration, "a variable, preset or local is not used", "remove it"},

		{CallCycle, "a playbook calls itself, directly or through others", "remove one of the calls"},
		{CallDepth, "too many playbooks call each other in a row", "call fewer levels of playbooks"},
		{CallUnknown, "a call gives a value to a variable that the called playbook does not declare", "check its spelling; etcdplay vars lists the variables"},
		{CallMissing, "a call does not give a value to a required variable", "add it to with"},
		{CallUnreadable, "a called playbook cannot be read", "check the path in source"},
		{BadFragment, "a fragment cannot be read, or is included twice", "check the name in include, and the fragments directory next to the playbook"},

		{BaseUnreadable, "the playbook that a site playbook extends cannot be read", "check the path in extends"},
		{BaseVersion, "the base has another version than the site playbook was written for", "compare the two, then change the version in extends"},
		{BaseCycle, "a playbook extends itself, directly or through others", "remove one of the extends blocks"},
		{BaseDepth, "too many playbooks extend each other in a row", "extend fewer levels of playbooks"},
		{NoBaseTask, "a site playbook refers to a task that its base does not have", "check its spelling"},
		{TaskLocked, "a site playbook changes or drops a locked task", "remove the change"},
		{MisplacedTask, "a site playbook does not say where to add a task, or says it wrongly", "write before = task.NAME or after = task.NAME"},
		{DroppedUsed, "a site playbook drops a task whose results are still used", "change the tasks that use them, or keep the task"},
		{NoChange, "a part of a site playbook has no effect", "remove it"},
		{SitePhase, "a phase of a site playbook has no valid position, or changes a phase of the base", "write after = phase.NAME in a new phase; add only rescue and always to one of the base"},
		{InternalLocal, "an extension reads a local of a shipped playbook that a later release may change or remove", "compute the value in a local of your own"},
	}
}

// runCodes are the codes of package engine/runs, which declares them itself.
func runCodes() []Entry {
	return []Entry{
		{"EP4001", "an assertion of the playbook failed", ""},
		{"EP4002", "a precondition or postcondition of a task failed", ""},
		{"EP4003", "a safety check refused a change to the cluster", "do what the finding says, then run the playbook again"},
		{"EP4004", "a host or the cluster cannot be reached", "check the network, the credentials and the addresses in the inventory"},
		{"EP4005", "a task failed", ""},
		{"EP4006", "the cluster or a host has changed since the plan was made", "check the change, then make a new plan"},
		{"EP4007", "the value of an argument is wrong, which only the run could find", "correct the value"},
		{"EP4008", "the value of for_each or on_each cannot be used, or is empty", "correct the value"},
		{"EP4009", "a task was interrupted, and its effect is not known", "continue with etcdplay resume, which checks the effect if it can"},
		{"EP4010", "an aborted run leaves changes", "check the listed changes; a new run continues from there"},
		{"EP4011", "the run journal cannot be written", "check the free space and permissions of the state directory"},
		{"EP4012", "the members of the cluster have changed since the run stopped", "undo the membership change, or continue with --accept-drift"},
		{"EP4013", "a run has ended and left the manifest of a static pod parked (renamed with a leading dot)", "start the member with etcdplay repair, or reset a node that has left"},
		{"EP4014", "the API server of a node is not ready, although its etcd runs again", "read its log on the node"},
	}
}

func inventoryCodes() []Entry {
	return []Entry{
		{NotAnInventory, "a file is not an inventory: it has no inventory block", "start it with inventory { language = 1 }"},
		{NoCluster, "an inventory has no cluster", "write a cluster block"},
		{UnknownConnection, "a type of connection does not exist", ""},
		{BadAddress, "the address of a host is not valid", "write an IP address or a host name"},
		{SameAddress, "two hosts of the inventory are the same machine", "remove one of them, or correct its address"},
		{SameMember, "two members have the same name or URL", "give each member its own"},
		{BadMemberURL, "a URL of a member is not valid", ""},
		{MixedSchemes, "a cluster has peer URLs with http and with https", "use the same scheme for all"},
		{SuspectURL, "a peer URL has the usual port of clients, or the reverse", "check the port"},
		{BadDataDir, "a path cannot be a data directory of etcd", ""},
		{ClusterSize, "the number of members is zero, even, or very large", "use 3 or 5 members"},
		{BadTLS, "TLS settings are incomplete or contradict each other", ""},
		{BadAuth, "a password is missing, given twice, or not used", ""},
		{TwoClusters, "a host is a member of two clusters", "remove it from one of them"},
		{BadBackup, "a backup destination is missing, ambiguous or unsafe", ""},
		{BadNotice, "a notify block does not have exactly one valid URL", ""},
	}
}

func configCodes() []Entry {
	return []Entry{
		{ConfigSyntax, "a Container Linux Config is not valid YAML", ""},
		{ConfigValue, "a value in a Container Linux Config has the wrong type", ""},
		{ConfigKey, "a key does not exist in this version of etcd", ""},
		{ConfigVersion, "the etcd version is not valid, or cannot be configured in this way", ""},
		{ConfigTemplating, "a placeholder in braces is not known on the platform", "name the platform with --platform"},
		{ConfigEmpty, "a Container Linux Config has no etcd section", "write an etcd section"},

		{ConfigCluster, "etcd does not start with this initial cluster", ""},
		{ConfigExpanded, "systemd replaces % or $ in a value", "write the character twice"},
		{ConfigShadowed, "an etcd flag is set both as a flag and as a variable", "keep one of the two"},
		{ConfigURL, "etcd does not start with this URL, or cannot be reached at it", ""},
		{ConfigFlag, "this version of etcd does not have this flag", ""},
		{ConfigContainer, "a path is not available in the container that etcd runs in", "use a path in a directory that the container has"},
		{ConfigDuplicate, "a key is written twice", "keep one of the two"},
		{ConfigWord, "etcd does not accept this word as a value", ""},
	}
}
