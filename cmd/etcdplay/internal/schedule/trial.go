package schedule

import (
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// Trial is a command for the host that plans the playbook with the user and the limits of the service.
// With the further argument run, it runs the playbook so.
func (j Job) Trial() []string { return []string{"/bin/sh", "/opt/" + j.Name() + "/trial.sh"} }

// TrialScript returns the content of the script of Trial. It takes the output from the journal, since
// systemd-run --pipe needs D-Bus.
func (j Job) TrialScript() string {
	var b strings.Builder
	fmt.Fprintf(&b, `# Written by etcdplay schedule. It plans the playbook with the settings of %[1]s.service.
# With the argument run, it runs the playbook, and records the result as the service does.
unit=%[1]s-trial-$$ result=success
`, j.Name())
	for _, command := range j.copyCommands() {
		b.WriteString(advice.Shell(command...) + " || exit\n")
	}
	b.WriteString("has_policy=$(systemctl show --value -p DefaultOOMPolicy)\n")
	b.WriteString(`systemd-run --quiet --collect --unit="$unit" -p SyslogIdentifier="$unit" ${has_policy:+-p ` + survivesKill + `} \` + "\n")
	for _, setting := range j.settings(InTrial) {
		fmt.Fprintf(&b, "  -p %s \\\n", advice.Shell(setting))
	}
	arguments := advice.Shell(append(append([]string{j.Source}, j.inventory()...), j.Arguments...)...)
	fmt.Fprintf(&b, `  %s "${1:-plan}" ${1:+--yes} %s || result=exit-code
[ -z "$1" ] || runuser -u %s -- sh -c "echo $result >%s"
if [ "$result" != success ]; then
  journalctl --sync
  error=$(journalctl --quiet --output=cat --identifier="$unit" | sed -n '/^Error/,$p' |
    sed -E '/^ +on .* line |^ *[0-9]* [|]/d; /^ +(The ([0-9]+ )?changes? |Nothing (else )?was changed|Fix the cause)/,$d' | head -n 12)
  set -f
  echo $error "(journalctl -u $unit)" >&2
  exit 1
fi
[ -z "$1" ] || systemctl reset-failed %s.service 2>/dev/null
exit 0
`, j.Program(), strings.ReplaceAll(arguments, "$", "$$"), advice.Shell(j.user()), path.Join(j.State(), LastResult), j.Name())
	return b.String()
}
