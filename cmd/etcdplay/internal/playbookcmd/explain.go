package playbookcmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/hcl/reference"
)

func explainCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "explain [TOPIC]",
		Short: "describe a task type, a function, a safety rule, a code or an alert",
		Long: `Describes a task type, a function or a block of the language, a safety rule (Q9),
the code of a message (EP4003), a finding of etcdplay check (member-down), one of etcd's
alerts for Prometheus (etcdNoLeader), or the way to a newer release of etcd (upgrade).
Without a topic it lists them.`,
		Args: console.Takes(0, 1, "one topic"),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			topics := reference.Topics(ui.Site.Types())
			for name, list := range codeTopics {
				topics = append(topics, name)
				for _, c := range list() {
					topics = append(topics, c.id)
				}
			}
			return topics, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			topic := strings.Join(args, "")
			if text, known, err := explainCode(topic); known {
				if err == nil {
					ui.PrintText("explanation", topic, text)
				}
				return err
			}
			if slices.Contains(site.ShippedPlaybooks(), topic+".hcl") {
				return exit.Usagef("", "%s is a playbook. %s lists its variables, %s prints it.", topic, advice.Command("vars", topic), advice.Command("show", topic))
			}
			var b strings.Builder
			if err := reference.Explain(&b, topic, ui.Site.Types()); err != nil {
				return exit.Usagef("", "%s", exit.Sentence(err)+suggestAlert(topic))
			}
			if topic == "" {
				b.WriteString("\nSafety rules, codes of messages, findings of etcdplay check, and etcd's alerts:\n" +
					"  etcdplay explain Q9, explain EP4003, explain member-down, explain etcdNoLeader\n" +
					"  etcdplay explain rules, explain codes, explain findings, explain alerts\n" +
					"\nThe way to a newer release of etcd, and what can go wrong on it:\n  " + advice.Command("explain", upgradeTopic) + "\n")
			}
			ui.PrintText("explanation", topic, b.String())
			return nil
		},
	}
}

func schemaCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "print the language as JSON, for editors and generators",
		Long:  "Prints all blocks, arguments, task types and functions as one JSON object on one\nline, with or without --json.",
		Args:  console.Takes(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			ui.Screen.Print(string(report.JSON(reference.Schema(ui.Site.Types()))) + "\n")
			return nil
		},
	}
}
