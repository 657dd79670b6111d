package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// The deletion is one transaction, which holds only if no key below the prefix is newer than the listing. So it deletes
// nothing that was not counted, and a request that arrives twice or late does no harm.

func deleteType() *engine.Type {
	return engine.Define(engine.Spec[deleteArgs, listing, deleteResults]{
		Name: "etcd_keys_delete",
		Doc: "Deletes all keys that begin with a prefix, with the inventory's TLS settings and credentials. The plan shows their number, " +
			"and the run stops if it finds another number, or if a client writes below the prefix meanwhile. " +
			`The operator has to type "delete PREFIX" in an earlier task of type confirm.`,
		Example: `task "confirm" "retire" {
  message = "This deletes the Patroni scope shop."
  typed   = "delete /service/shop/"
}

task "etcd_keys_delete" "scope" {
  prefix       = "/service/shop/"
  confirmation = task.retire.confirmation
}`,
		Effect: engine.Destroy, Where: engine.Controller, KeepsMembers: true, Timeout: 10 * time.Minute, Declares: []string{"prefix"},
		Usual: engine.Usual{Seconds: 0.1, Unsure: true},
		Check: checkDelete,
		Observe: func(ctx context.Context, l engine.Look, a deleteArgs) (listing, error) {
			return readListing(ctx, l, a.Prefix)
		},
		Plan: planDelete, Guard: guardDelete, Precheck: precheckDelete, Apply: applyDelete, Settle: settleDelete, Verify: verifyDelete,
	})
}

type deleteArgs struct {
	Prefix       string  `play:"prefix,required,nosecret" doc:"The text with which the keys begin, such as /service/shop/. It has no wildcards, and must end with a separator such as a slash."`
	Confirmation *string `play:"confirmation,nosecret" doc:"The result confirmation of the task in which the operator has typed \"delete PREFIX\". Without it, the task is refused unless there are no such keys." default:"none"`
	EvenIfLeased bool    `play:"even_if_leased" doc:"Also delete keys that have a lease, although their client is probably still running." default:"false"`
}

type deleteResults struct {
	Changed  bool   `play:"changed" doc:"Whether there were such keys."`
	Deleted  int    `play:"deleted" doc:"The number of keys that were deleted."`
	Revision int64  `play:"revision" doc:"A revision that still has the deleted keys; 0 if there were none."`
	Undo     string `play:"undo" doc:"The command that brings the keys back until the next compaction; empty if there were none."`
}

func checkDelete(a deleteArgs) error {
	last, _ := utf8.DecodeLastRuneInString(a.Prefix)
	switch {
	case strings.Trim(a.Prefix, "/") == "":
		return &engine.ArgError{Arg: "prefix", Text: fmt.Sprintf("The prefix %q would delete practically all keys. Check whether a variable in it is empty.", a.Prefix)}
	case unicode.IsLetter(last) || unicode.IsDigit(last):
		return &engine.ArgError{Arg: "prefix", Text: fmt.Sprintf(
			"The prefix %q also selects keys such as %q. End it with a slash or another separator. To delete one key, use etcd_key.", a.Prefix, a.Prefix+"2/x")}
	}
	return checkNoWildcard(a.Prefix)
}

func (a deleteArgs) results(s listing) deleteResults {
	if s.Count == 0 {
		return deleteResults{}
	}
	undo := advice.Run("restore-keys", "prefix="+keyset.Below([]byte(a.Prefix)).String(), fmt.Sprint("from=", s.Revision))
	return deleteResults{Changed: true, Deleted: s.Count, Revision: s.Revision, Undo: undo}
}

// shownNames is how many names the plan has without --verbose.
const shownNames = 3

func planDelete(p engine.Planning, a deleteArgs, s listing) (engine.Planned, deleteResults) {
	if !p.Observed {
		return engine.Planned{
			Needed: true, Summary: "the keys are known only during the run", Action: engine.Action{Do: "delete", Whom: "an unknown number of keys"},
			Unknown: []string{"changed", "deleted", "revision", "undo"},
		}, deleteResults{}
	}
	keys := describeKeys(s.Count, a.Prefix)
	if s.Count == 0 {
		return engine.Planned{Summary: keys}, deleteResults{}
	}
	examples := strings.Join(s.names[:min(shownNames, len(s.names))], ", ")
	if s.Count > shownNames {
		examples += fmt.Sprintf(" and %d more", s.Count-shownNames)
	}
	return engine.Planned{
		Needed: true, Summary: "delete " + keys, Action: engine.Action{Do: "delete", Whom: keys},
		Details: []engine.Detail{{Name: "keys", Value: examples}}, Lists: map[string][]string{"deleted": s.names},
		Unknown: []string{"revision", "undo"},
	}, a.results(s)
}

func guardDelete(_ string, a deleteArgs, s listing, _ *world.World) (v world.Verdict) {
	if s.Leased > 0 && !a.EvenIfLeased {
		v.Checks = append(v.Checks, world.Check{
			ID:   "no-lease",
			Text: fmt.Sprintf("a client is still using this prefix: it has %s with a lease, such as %s", prose.Count(s.Leased, "key"), s.firstLeased),
			Help: "check the prefix. Stop that client and wait until its leases have expired, or set even_if_leased = true",
		})
	}
	text := "delete " + a.Prefix
	isConfirmed := a.Confirmation != nil && *a.Confirmation == engine.Confirmation(text)
	if s.Count > 0 && !isConfirmed {
		v.Checks = append(v.Checks, world.Check{
			ID: "typed-confirmation", Text: fmt.Sprintf("the operator has to confirm the deletion of %s", describeKeys(s.Count, a.Prefix)),
			Help: fmt.Sprintf("add a task of type confirm with typed = %q before this task, and set confirmation = task.NAME.confirmation", text),
		})
	}
	return v
}

// buildDeletion returns the transaction that deletes the keys below a prefix if none is newer than a revision.
// With a negative revision, it needs the same permissions and never deletes.
func buildDeletion(prefix string, revision int64) *pb.TxnRequest {
	first, end := []byte(prefix), []byte(clientv3.GetPrefixRangeEnd(prefix))
	return &pb.TxnRequest{
		Compare: []*pb.Compare{{
			Key: first, RangeEnd: end, Target: pb.Compare_MOD, Result: pb.Compare_LESS, TargetUnion: &pb.Compare_ModRevision{ModRevision: revision + 1},
		}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: first, RangeEnd: end}}}},
	}
}

func (a deleteArgs) explainDenial(err error) error {
	return keysource.ExplainDenial(err, "delete the keys below "+keyset.Show([]byte(a.Prefix)))
}

// precheckDelete lets etcd judge the permissions, which it does before it looks at a transaction's condition.
func precheckDelete(ctx context.Context, l engine.Look, a deleteArgs, _ *world.World) error {
	if a.Prefix == "" || !hasIdentity(l.Cluster) {
		return nil
	}
	live, err := openPrefix(ctx, l, a.Prefix)
	if err != nil {
		return err
	}
	_, err = sendTxn(ctx, live.Session, buildDeletion(a.Prefix, -1))
	return a.explainDenial(err)
}

func applyDelete(ctx context.Context, h engine.Hands, a deleteArgs, s listing) (deleteResults, error) {
	if s.Count == 0 {
		return deleteResults{}, nil
	}
	live, err := openPrefix(ctx, h.Look, a.Prefix)
	if err != nil {
		return deleteResults{}, engine.Definite(err)
	}
	answer, err := sendTxn(ctx, live.Session, buildDeletion(a.Prefix, s.Revision))
	if err != nil {
		return deleteResults{}, a.explainDenial(err)
	}
	if !answer.Succeeded { // an earlier try may have deleted the keys, which Settle finds out
		return deleteResults{}, errors.New("a client has written below the prefix since its keys were counted. Stop that client first")
	}
	return a.results(s), nil
}

// findSurvivor returns a key below the prefix that already existed at a revision; nil if there is none.
func findSurvivor(ctx context.Context, l engine.Look, prefix string, revision int64) ([]byte, error) {
	live, err := openPrefix(ctx, l, prefix)
	if err != nil {
		return nil, err
	}
	for key, err := range live.ReadKeys(ctx, 0) {
		if err != nil || key.Created <= revision {
			return key.Name, err
		}
	}
	return nil, nil
}

func settleDelete(ctx context.Context, l engine.Look, a deleteArgs, s listing) (engine.Settlement, deleteResults, error) {
	survivor, err := findSurvivor(ctx, l, a.Prefix, s.Revision)
	return plans.Settlement(survivor == nil, false), a.results(s), err
}

func verifyDelete(ctx context.Context, l engine.Look, a deleteArgs, r deleteResults) error {
	if !r.Changed {
		return nil
	}
	survivor, err := findSurvivor(ctx, l, a.Prefix, cmp.Or(r.Revision, math.MaxInt64))
	if err == nil && survivor != nil {
		return fmt.Errorf("the key %s is still there", keyset.Show(survivor))
	}
	return err
}
