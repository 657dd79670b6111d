// Package keyscmd has the commands keys, which looks into the live cluster, backups, snapshots and data directories,
// and salvage. They change no source. It must not know how a source is read. Begin reading at command.run.
package keyscmd

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

// Keys returns the command with its subcommands.
func Keys(ui *console.Console) *cobra.Command {
	c := &command{ui: ui}
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "look into the keys of the cluster, a backup or a snapshot",
		Long: `Lists, prints, compares and measures keys. Nothing is changed.

` + sourcesHelp + "\n\n" + patternHelp,
		Example: `  etcdplay keys ls /service/ --from latest
  etcdplay keys get /service/pg/config --from 2026-12-24
  etcdplay keys diff /service/ --from latest
  etcdplay keys diff /service/ --at 2026-12-24T14:05:00Z
  etcdplay keys top
  etcdplay keys deleted /service/
  etcdplay keys log /service/ --since 2h`,
		Args: cobra.ArbitraryArgs,
		RunE: console.RefuseWithoutCommand,
	}
	flags := cmd.PersistentFlags()
	flags.StringVarP(&c.target.Inventory, "inventory", "i", "", "inventory `FILE` (default: $ETCDPLAY_INVENTORY, then inventory.hcl in this directory)")
	flags.StringVar(&c.target.Cluster, "cluster", "", "`NAME` of the cluster, if the inventory has several")
	flags.StringVar(&c.from, "from", "", "the `SOURCE` to read (default: live)")
	flags.StringVar(&c.at, "at", "", "read the continuous backup at `MOMENT`: latest, a revision or a time; short for --from at:MOMENT")
	flags.BoolVar(&c.exact, "exact", false, "take the pattern as the whole name of a key, and not as a prefix")
	cmd.AddCommand(c.listCommand(), c.getCommand(), c.diffCommand(), c.topCommand(), c.deletedCommand(), c.logCommand())
	return cmd
}

const sourcesHelp = `A SOURCE is one of:

  live           the live cluster
  4711           a revision of the live cluster
  deletion@4711  the keys that were deleted at that revision
  latest         the newest verified backup; also a backup's name, or a time
  at:MOMENT      the continuous backup at a time or a revision, or at:latest
  PATH           a snapshot, a data directory or an export; it needs no inventory
  HOST:/PATH     the same on a host of the inventory

Add @REVISION to a backup or a path for an earlier state in it.`

const patternHelp = `A PATTERN is a prefix, in which * stands for any text. '/registry/*/shop/' selects
a whole Kubernetes namespace. Without a pattern, all keys are selected. With
--exact, it is the name of one key.`

// command has the flags of all subcommands, and the output of the one that runs.
type command struct {
	ui       *console.Console
	target   site.Target // only inventory and cluster
	from, to string
	at       string
	exact    bool
	values   bool

	out *output
}

// query is what a subcommand reads, and what it does with it.
type query struct {
	newReader func(engine.Look, string) *keyspace.Reader
	selected  string   // the pattern, or the key
	sources   []string // as typed
	print     func(ctx context.Context, states []*keyspace.State) error
}

// queryPattern returns the query for the optional pattern in args, and the source of --from.
func (c *command) queryPattern(args []string, print func(ctx context.Context, s *keyspace.State, pattern string) error) query {
	q := query{newReader: keyspace.NewReader, selected: findPattern(args), sources: []string{c.spellFrom()}}
	q.print = func(ctx context.Context, states []*keyspace.State) error { return print(ctx, states[0], q.selected) }
	return q
}

// spellFrom returns the source of --from or --at.
func (c *command) spellFrom() string {
	if c.at != "" {
		return keyspace.SpellMoment(c.at)
	}
	return c.from
}

// findPattern returns the optional argument of a subcommand.
func findPattern(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

// run opens the sources of a query, and prints its answer.
func (c *command) run(q query) error {
	if c.exact {
		if q.selected == "" || q.selected == `""` {
			return exit.Usagef("", "--exact needs the name of a key.")
		}
		q.newReader = keyspace.NewExactReader
	}
	if c.at != "" && c.from != "" {
		return exit.Usagef("", "Pass either --from or --at, not both.")
	}
	var sources []keyspace.Source
	for _, text := range q.sources {
		source, err := keyspace.ParseSource(text)
		if err != nil {
			return exit.Usagef("", "%s", exit.Sentence(err))
		}
		sources = append(sources, source)
	}
	in := c.ui.CatchSignals()
	defer in.Stop()
	c.out = newOutput(in.Ctx, c.ui)
	err := c.answer(in.Ctx, q, sources)
	unwritten := c.out.flush()
	switch {
	case in.Ctx.Err() != nil:
		return runs.ErrInterrupted
	case errors.Is(unwritten, syscall.EPIPE): // a program such as head has read enough
		return nil
	case unwritten != nil:
		return fmt.Errorf("the output is incomplete: %w", unwritten)
	}
	return err
}

func (c *command) answer(ctx context.Context, q query, sources []keyspace.Source) error {
	look, closeLook, err := c.connect(ctx, sources)
	if err != nil {
		return err
	}
	defer closeLook()
	reader := q.newReader(c.ui.WithProgress(look), q.selected)
	defer reader.Close()
	states, err := reader.Open(ctx, sources...)
	if err != nil {
		return err
	}
	return q.print(ctx, states)
}

// announce says which state is read, and what the operator has to know about it. lead begins the sentence.
func (c *command) announce(lead string, s *keyspace.State) {
	text := lead + " " + s.Title + "."
	data := map[string]any{"source": s.Source.String(), "revision": s.Revision}
	c.out.remark(render.Record{Type: "source", Message: text, Data: data})
	c.warn(s.Notes)
}

// announceHistory is announce for a subcommand that reads all revisions.
func (c *command) announceHistory(s *keyspace.State, oldest, newest int64, notes []string) {
	text := fmt.Sprintf("Reading %s. Its history has revisions %d to %d.", s.Title, oldest, newest)
	data := map[string]any{"source": s.Source.String(), "revision": newest, "oldest_revision": oldest}
	c.out.remark(render.Record{Type: "source", Message: text, Data: data})
	c.warn(s.Notes)
	c.warn(notes)
}

func (c *command) warn(notes []string) {
	for _, note := range notes {
		c.out.remark(render.Record{Level: "warn", Type: "note", Message: "Note: " + note + "."})
	}
}

// describeNoMatch is the sentence for a pattern that selects no key.
func describeNoMatch(pattern string) string {
	if pattern == "" {
		return "There are no keys."
	}
	return fmt.Sprintf("No key matches %s.", pattern)
}

// addLimitFlag adds the flag that limits a list, and refuses a negative number.
func addLimitFlag(cmd *cobra.Command, limit *int, usual int, what string) {
	cmd.Flags().IntVar(limit, "limit", usual, "show at most `N` "+what+"; 0 shows all")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *limit < 0 {
			return exit.Usagef("", "--limit is %d. Pass a positive number, or 0 to show all.", *limit)
		}
		return nil
	}
}
