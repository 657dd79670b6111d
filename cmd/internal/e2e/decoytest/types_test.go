package decoytest

import (
	"context"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
)

// withoutRequests are the task types that send no request to the API of the inventory's cluster. TestTypesSpareDecoy tries
// every other type, also a new one.
var withoutRequests = strings.Fields(`
	assert confirm playbook wait clock debug exec http
	file directory stat upload download move remove chown systemd_dropin systemd_timer systemd_journal
	certificate_files certificate_trust certificate_stage certificate_handshakes certificate_switch certificate_authority
	etcd_certificates etcd_host etcd_peers etcd_peer_ports etcd_attempt etcd_srv etcd_discovery
	etcd_needs etcd_install etcd_installed etcd_upgrade_check etcd_program_send etcd_program
	etcd_backup_begin etcd_backup_store etcd_backup_prune etcd_backup_done etcd_backup_remove
	etcd_snapshot_status etcd_snapshot_trial etcd_snapshot_restore etcd_survivor etcd_salvage
	etcd_best_source etcd_wal_replay etcd_restore_access etcd_old_data_export etcd_old_data_import`)

type arguments = map[string]cty.Value

const (
	applied = "[applied]"
	runID   = "20270102-030405-abcd"
)

// typeCase is what a task type gets beside the usual arguments, and what it has to show.
type typeCase struct {
	args arguments
	want string
}

func (s *site) listTypeCases() map[string]typeCase {
	text := cty.StringVal
	return map[string]typeCase{
		"etcd_members":          {want: s.right.memberID},
		"etcd_backup_fetch":     {args: arguments{"name": text("latest")}},
		"etcd2_members":         {want: s.right.id},
		"etcd_key":              {arguments{"key": text("/app/new"), "value": text("1")}, applied},
		"etcd_key_value":        {want: rightMark},
		"etcd_keys":             {want: rightMark},
		"etcd_keys_compare":     {args: arguments{"prefix": text("/app/deleted/"), "from": text("4")}},
		"etcd_keys_restore":     {want: applied},
		"etcd_user":             {arguments{"password": text("Zq9-password")}, applied},
		"etcd_role":             {want: applied},
		"etcd_auth":             {args: arguments{"enabled": cty.True}},
		"etcd_defragment_check": {args: arguments{"id": text(s.right.memberID)}},
		"etcd_defragment_file":  {args: arguments{"path": text(s.box.DataDir() + "/member/snap/db")}},
		"etcd_defragment_done":  {args: arguments{"since": text("2027-01-02T03:04:05Z"), "size_before": cty.Zero}},
		"etcd_disarm":           {want: applied},
		"etcd_compact":          {arguments{"keep": cty.NumberIntVal(2)}, applied},
		"etcd_snapshot_save":    {want: s.right.id},
		"systemd_unit":          {args: arguments{"state": text("started"), "name": text(s.box.Unit())}},
	}
}

// listUsualArguments returns the values of required arguments, by name. Each membership change would succeed in the
// decoy, and cannot harm the right cluster.
func (s *site) listUsualArguments() arguments {
	text, own := cty.StringVal, s.right.hosts[0]
	return arguments{
		"id": text(s.decoy.memberID), "name": text("new"), "peer_urls": cty.ListVal([]cty.Value{text(own.PeerURL())}),
		"key": text(sharedKey), "prefix": text("/app/"), "path": text(filepath.Join(s.dir, "snapshot.db")),
		"cluster_id": text(s.right.id), "run": text(runID), "initial_cluster": text(own.Name + "=" + own.PeerURL()),
		"unit": text(s.box.Unit()), "data_dir": text(s.box.DataDir()), "from": text(s.box.DataDir()), "to": text("/srv/etcd"),
		"restored": text(s.box.DataDir() + ".restored"), "aside": text(s.box.DataDir() + ".aside"), "backup_dir": text("/srv/backup"),
	}
}

// TestTypesSpareDecoy calls the task types directly, so that no safety rule protects the decoy.
func TestTypesSpareDecoy(t *testing.T) {
	s := newSite(t)
	s.decoy.raiseAlarm(t)
	cases, usual := s.listTypeCases(), s.listUsualArguments()
	for _, typ := range tasks.Types() {
		if slices.Contains(withoutRequests, typ.Name) {
			continue
		}
		args, err := chooseArguments(typ, usual, cases[typ.Name].args)
		if err != nil {
			t.Errorf("%s needs arguments in listTypeCases: %v", typ.Name, err)
			continue
		}
		s.checkSpared(t, typ.Name, cases[typ.Name].want, func() string {
			results, outcome := s.try(t, typ, args)
			if results.Type().HasAttribute("comparison") {
				usual["comparison"] = results.GetAttr("comparison")
			}
			return outcome + " " + results.GoString()
		})
	}
}

func chooseArguments(typ *engine.Type, usual, own arguments) (cty.Value, error) {
	given := arguments{}
	maps.Copy(given, own)
	for _, arg := range typ.Args {
		_, isGiven := given[arg.Name]
		isNeeded := arg.Required || arg.OfCluster
		if isGiven || !isNeeded {
			continue
		}
		value, ok := usual[arg.Name]
		if !ok {
			return cty.NilVal, fmt.Errorf("%s is missing", arg.Name)
		}
		given[arg.Name] = value
	}
	args := enginetest.Args(typ, given)
	return args, typ.Check(args)
}

// try takes a task as far as it gets. It applies no change to a host, which would damage the right cluster without the
// safety rules.
func (s *site) try(t *testing.T, typ *engine.Type, args cty.Value) (results cty.Value, outcome string) {
	ctx, l := within(t, 20*time.Second), s.newLook()
	defer l.Kept.Close()
	if typ.Where == engine.OnHost {
		var err error
		l.Host, err = l.At(ctx, s.right.hosts[0].Name)
		must(t, err)
	}
	state, err := typ.Observe(ctx, l, args)
	if err != nil {
		return cty.EmptyObjectVal, err.Error()
	}
	if typ.Prechecks() {
		outcome = fmt.Sprintln(typ.Precheck(ctx, l, args, &world.World{Cluster: tasks.Survey(ctx, l, l.Cluster.Endpoints), Hosts: map[string]*world.Host{}}))
	}
	switch {
	case typ.EffectOf(args) == engine.Read:
		return typ.Report(args, state), outcome
	case typ.Where == engine.OnHost:
		return cty.EmptyObjectVal, outcome
	}
	results, err = typ.Apply(ctx, engine.Hands{Look: l}, args, state)
	if err != nil {
		return cty.EmptyObjectVal, outcome + err.Error()
	}
	return results, fmt.Sprint(outcome, applied, typ.Verify(ctx, l, args, results))
}

func (s *site) newLook() engine.Look {
	c := engine.Cluster{Name: "demo", API: 3, Scheme: "http", ID: s.right.id, Unit: s.box.Unit(), DataDir: s.box.DataDir(), PeerURLs: map[string][]string{}}
	for _, h := range s.box.Hosts() {
		c.Members = append(c.Members, h.Name)
		c.Endpoints = append(c.Endpoints, h.ClientURL())
		c.PeerURLs[h.Name] = []string{h.PeerURL()}
	}
	return engine.Look{
		Cluster: c, RunID: runID, Task: "task.tried", StateDir: s.dir, Kept: &engine.Kept{}, Decisions: &engine.Decisions{}, Dial: s.dial,
		At:  func(ctx context.Context, host string) (conn.Reader, error) { return s.box.Host(ctx, host) },
		Say: func(string, ...any) {}, Progress: func(int64, int64) {}, Warn: func(string, string) {},
	}
}

// dial reaches only the site's hosts, and lets the decoy answer first.
func (s *site) dial(ctx context.Context, addr string) (net.Conn, error) {
	url := "http://" + addr
	if url == s.right.hosts[0].ClientURL() {
		engine.Sleep(ctx, 50*time.Millisecond)
	}
	for _, h := range s.box.Hosts() {
		if url == h.ClientURL() || url == h.PeerURL() {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	return nil, fmt.Errorf("%s is not part of the site", addr)
}
