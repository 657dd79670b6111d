package reference

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
)

// subjects sorts the list of task types, and decides nothing else. The types that most playbooks
// need come first, and the steps of single shipped playbooks last.
var subjects = []struct{ title, names string }{
	{"Control", "assert confirm playbook wait clock debug"},
	{"Commands, requests", "exec http"},
	{"Files", "file directory stat upload download move remove chown"},
	{"Units, hosts", "systemd_unit systemd_dropin systemd_timer systemd_journal reboot"},
	{"Members", "etcd_health etcd_members etcd_member_add etcd_member_promote etcd_member_remove etcd_member_update etcd_move_leader etcd_clients etcd_stray"},
	{"Settings", "etcd_configure etcd_settings etcd_flags etcd_service etcd_outdated etcd_certificates"},
	{"Keys, users", "etcd_key etcd_key_value etcd_keys etcd_keys_delete etcd_keys_compare etcd_keys_restore etcd_user etcd_role etcd_auth"},
	{"Space", "etcd_space etcd_compact etcd_defragment etcd_disarm"},
	{"Snapshots", "etcd_snapshot_save etcd_snapshot_status etcd_snapshot_trial etcd_snapshot_member etcd_wal_replay"},
	{"Steps of backups", "etcd_backup_begin etcd_backup_store etcd_backup_prune etcd_backup_done etcd_backup_remove etcd_backup_recorded etcd_backup_fetch etcd_sources etcd_best_source"},
	{"Steps of restores", "etcd_remains etcd_data_dir etcd_survivor etcd_salvage etcd_restore_access etcd_snapshot_restore etcd_loss_check etcd_data_swap etcd_restore_point etcd_restore_check etcd_restore_undo etcd_old_cluster_check etcd_old_data_export etcd_old_data_import etcd_restore_loss etcd_final_loss upload_link"},
	{"Preparing hosts", "etcd_needs etcd_install"},
	{"Steps of upgrades", "etcd_installed etcd_upgrade_check etcd_program_send etcd_program etcd_program_undo etcd_program_done etcd_downgrade"},
	{"Steps of configure", "etcd_configure_undo etcd_configure_done"},
	{"Steps of defrag", "etcd_defragment_check etcd_defragment_file etcd_defragment_done"},
	{"Steps of move-data", "etcd_data_prepare etcd_data_move"},
	{"Steps of renewals", "certificate_files certificate_trust certificate_stage certificate_handshakes certificate_switch certificate_authority"},
	{"Steps of bootstrap", "etcd_host etcd_package etcd_peers etcd_peer_ports etcd_attempt etcd_srv etcd_discovery etcd_review"},
	{"v2 API", "etcd2_health etcd2_members etcd2_member_add etcd2_member_update etcd2_member_remove etcd2_data etcd2_backup etcd2_force_new_cluster etcd2_proxies"},
}

// subject is a section of the list of task types.
type subject struct {
	title string
	types []*engine.Type
}

// sortBySubject returns the sections that have types. Those of a site's own build come first.
func sortBySubject(types []*engine.Type) []subject {
	left := slices.Clone(types)
	var sections []subject
	for _, s := range subjects {
		section := subject{title: s.title}
		for name := range strings.FieldsSeq(s.names) {
			if i := slices.IndexFunc(left, func(t *engine.Type) bool { return t.Name == name }); i >= 0 {
				section.types = append(section.types, left[i])
				left = slices.Delete(left, i, i+1)
			}
		}
		sections = append(sections, section)
	}
	sections = slices.Insert(sections, 0, subject{"Your own", left})
	return slices.DeleteFunc(sections, func(s subject) bool { return len(s.types) == 0 })
}
